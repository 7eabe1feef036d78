package text

import (
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ToUTF8 removes the byte order mark of a file, and converts the file from UTF-16 if the mark indicates that. It returns
// any other content unchanged, even if it is not valid UTF-8.
func ToUTF8(content []byte) []byte {
	converted, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if err != nil {
		return content
	}
	return converted
}
