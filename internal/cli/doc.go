// Package cli holds the command line behavior that the programs share: the -f flag, durations, repeated flags, and the
// reaction to Ctrl-C.
package cli
