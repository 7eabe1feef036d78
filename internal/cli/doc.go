// Package cli holds the command line behavior that both programs share: the -f flag, repeated flags, and the reaction to
// Ctrl-C.
package cli
