//go:build !windows

package session

import "io"

// enableSequences has work to do only on Windows.
func enableSequences(io.Writer) bool { return true }
