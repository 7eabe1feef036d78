package identity

import (
	"slices"
	"strings"
	"unicode"

	"github.com/fettle-dev/fettle/internal/text"
)

// MaxText is the length of the longest value in bytes. The CRD enforces it too.
const MaxText = 64

// placeholders are what manufacturers leave in unused fields, in the form that alphanumerics returns.
var placeholders = []string{
	"", "na", "none", "null", "unknown", "empty", "invalid", "undefined", "unspecified", "unavailable", "tbd", "oem", "default",
	"defaultstring", "notspecified", "notavailable", "notapplicable", "notpresent", "notprovided", "notdefined", "notset",
	"notsettable", "notsupported", "systemmanufacturer", "systemproductname", "systemname",
}

// Clean makes a text from firmware one short line of printable ASCII. It returns "" for a placeholder.
func Clean(raw string) string {
	line := strings.Join(strings.FieldsFunc(raw, func(r rune) bool { return r <= ' ' || r > '~' }), " ")
	if key := alphanumerics(line); slices.Contains(placeholders, key) || strings.HasPrefix(key, "tobefilled") {
		return ""
	}
	return text.Truncate(line, MaxText)
}

// sequences are counted up to any length in placeholders, as in 0123456789.
var sequences = []string{"01234567890123456789012345678901234567890", "0123456789abcdefghijklmnopqrstuvwxyz", "01234567890abcdef", "9876543210"}

// CleanID is Clean for a serial number or a GUID. It also returns "" for those that many parts would share.
func CleanID(raw string) string {
	id := Clean(raw)
	key := alphanumerics(strings.TrimPrefix(id, "0x"))
	repeats := key == "" || strings.Trim(key, key[:1]) == ""
	counts := slices.ContainsFunc(sequences, func(s string) bool { return strings.HasPrefix(s, key) || strings.HasPrefix(s[1:], key) })
	namesTheField := strings.Contains(key, "serialn") || strings.HasSuffix(key, "serial") || strings.HasPrefix(key, "sernum")
	if repeats || counts || namesTheField {
		return ""
	}
	return id
}

// alphanumerics returns the letters and digits of a text, in lower case.
func alphanumerics(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, s)
}
