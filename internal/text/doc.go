// Package text has what messages need: plurals, lists and durations, suggestions for misspelt words, and a filter that
// makes text from other machines safe for a terminal. It uses only the standard library.
package text
