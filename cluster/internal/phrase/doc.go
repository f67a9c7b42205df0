// Package phrase has the bits of grammar that messages need.
package phrase
