// Package text converts the encoding of files, escapes output for terminals, joins the optional parts of messages, and
// shortens messages to the size limits of API fields and state files.
package text

import "unicode/utf8"

const ellipsis = "…"

// Truncate returns s if it has at most limit bytes. Otherwise it cuts s at a character boundary and appends an ellipsis, so
// that the result has at most limit bytes. limit must be at least 3.
func Truncate(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	end := limit - len(ellipsis)
	for end > 0 && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end] + ellipsis
}
