// Package advice says what a View means for the admin. Its checks are the preconditions that commands share, and its
// remedies are those that several commands give. It asks no node.
package advice
