package kmsg

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// cleanLine removes colors and unprintable characters, and replaces typographic spaces, dashes and quotes.
func cleanLine(raw string) string {
	text := strings.ReplaceAll(raw, "\x00", "") // a host that loses power leaves zeros in its log files
	if strings.ContainsAny(text, "\x1b^#\\") {
		text = textFormats().color.ReplaceAllString(text, "")
	}
	if !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
		return text
	}
	var clean strings.Builder
	for i, r := range text {
		switch {
		case r == '\t':
			clean.WriteRune(r)
		case unicode.IsSpace(r) || text[i] == '\xa0': // the no-break space of Latin-1
			clean.WriteByte(' ')
		case unicode.Is(unicode.Dash, r):
			clean.WriteByte('-')
		case r == '‘' || r == '’':
			clean.WriteByte('\'')
		case r != utf8.RuneError && unicode.IsPrint(r):
			clean.WriteRune(r)
		}
	}
	return clean.String()
}

// hasExtraSpaces is also true for a message of several lines, because an indented line may be the rest of a wrapped one.
func hasExtraSpaces(text string) bool {
	return strings.Contains(text, "  ") || strings.ContainsAny(text, "\t\n") || strings.HasPrefix(text, " ")
}

func collapseSpaces(text string) string { return strings.Join(strings.Fields(text), " ") }
