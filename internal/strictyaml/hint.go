package strictyaml

import (
	"bytes"
	"fmt"
	"regexp"
)

// commonMistakes are the causes of syntax errors that are hard to see, and that the parsers' messages do not name.
var commonMistakes = []struct {
	pattern  *regexp.Regexp
	advice   string
	onlyYAML bool
}{
	{regexp.MustCompile("^(```|~~~)"), "is a Markdown fence; remove it", false},
	{regexp.MustCompile(`^\s*(//|/\*)`), "is a comment in a style that this format does not have; remove it", false},
	{regexp.MustCompile(`^\s*\x{a0}|[:-]\x{a0}`), "has a no-break space; replace it with a space", false},
	{regexp.MustCompile(`^ *\t`), "is indented with a tab; use spaces", true},
}

// hint returns advice to append to a syntax error at a line, or "". It also searches the lines around it, because a parser
// often fails before or after the cause.
func hint(content []byte, line int, isJSON bool) string {
	number := 0
	for text := range bytes.Lines(content) {
		if number++; number > line+1 {
			break
		}
		for _, m := range commonMistakes {
			if number >= line-3 && (!isJSON || !m.onlyYAML) && m.pattern.Match(text) {
				return fmt.Sprintf("; line %d %s", number, m.advice)
			}
		}
	}
	return ""
}
