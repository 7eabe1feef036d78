// Package envfile parses a file of variables as systemd's EnvironmentFile= does, and reports what systemd drops without an
// error. See systemd.exec(5). The package is pure.
package envfile

import (
	"bytes"
	"regexp"
	"strings"
	"unicode/utf8"
)

// Variable is an assignment that systemd accepts.
type Variable struct {
	Name, Value string
	// Line is the line on which the assignment starts.
	Line int
}

// Problem is a part of the file that systemd drops, or reads in another way than it appears.
type Problem struct {
	// Line is 0 for a problem of the whole file.
	Line int
	// Text gives the cause and the fix. It quotes nothing from the file, because values can be secret.
	Text string
}

const (
	blanks   = " \t"
	newlines = "\r\n"
)

var validName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// Parse returns the assignments in file order. Of several with the same name, the last one counts.
func Parse(content []byte) ([]Variable, []Problem) {
	if bytes.IndexByte(content, 0) >= 0 {
		return nil, []Problem{{Text: "systemd ignores this file, because it has NUL bytes, as UTF-16 does; save it as UTF-8"}}
	}
	p := parser{rest: string(content), line: 1}
	var variables []Variable
	for p.skip(blanks + newlines); p.rest != ""; p.skip(blanks + newlines) {
		if p.startsWith("#;") {
			p.comment()
			continue
		}
		v := Variable{Line: p.line}
		first := p.take(1) // part of the name even if it is "="
		v.Name = strings.TrimRight(first+p.until("="+newlines), blanks)
		if !p.startsWith("=") {
			if rest, _ := strings.CutPrefix(v.Name, "\ufeff"); strings.TrimSpace(rest) != "" && rest[0] != '#' && rest[0] != ';' {
				p.report(v.Line, `systemd ignores this line, because it has no "="; write NAME=value`)
			}
			continue
		}
		p.take(1)
		v.Value = p.value()
		switch {
		case !utf8.ValidString(v.Name) || !utf8.ValidString(v.Value):
			return nil, []Problem{{v.Line, "systemd ignores the whole file, because this line is not valid UTF-8; save the file as UTF-8"}}
		case validName.MatchString(v.Name):
			variables = append(variables, v)
		default:
			p.report(v.Line, "systemd ignores this line, because "+whyInvalid(v.Name))
		}
	}
	return variables, p.problems
}

func whyInvalid(name string) string {
	switch words := strings.Fields(name); {
	case strings.HasPrefix(name, "\ufeff"):
		return "it starts with a byte order mark; save the file as UTF-8 without one"
	case len(words) > 1 && words[0] == "export":
		return `it starts with "export"; write NAME=value`
	}
	return "a name can have only letters, digits and underscores, and cannot start with a digit"
}

// parser consumes a file from its start.
type parser struct {
	rest     string
	line     int
	problems []Problem
}

func (p *parser) report(line int, text string) { p.problems = append(p.problems, Problem{line, text}) }

// take consumes at most n bytes.
func (p *parser) take(n int) string {
	taken := p.rest[:min(n, len(p.rest))]
	p.rest, p.line = p.rest[len(taken):], p.line+strings.Count(taken, "\n")
	return taken
}

// until consumes the bytes before the first one of set, or all of them.
func (p *parser) until(set string) string {
	if i := strings.IndexAny(p.rest, set); i >= 0 {
		return p.take(i)
	}
	return p.take(len(p.rest))
}

func (p *parser) skip(set string) { p.take(len(p.rest) - len(strings.TrimLeft(p.rest, set))) }

func (p *parser) startsWith(set string) bool {
	return p.rest != "" && strings.IndexByte(set, p.rest[0]) >= 0
}

// comment consumes a comment as systemd 254 and later do. In earlier versions, a backslash continues it.
func (p *parser) comment() {
	text := p.until(newlines)
	backslashes := len(text) - len(strings.TrimRight(text, `\`))
	if backslashes%2 == 0 || !p.startsWith("\n") {
		return
	}
	next, _, _ := strings.Cut(p.rest[1:], "\n")
	if next = strings.TrimSpace(next); next != "" && next[0] != '#' && next[0] != ';' {
		p.report(p.line+1, "systemd before version 254 ignores this line, because the comment above it ends with a backslash; remove the backslash")
	}
}

// value consumes any number of quoted parts, and then the rest of the line, in which quotes have no meaning.
func (p *parser) value() string {
	var value strings.Builder
	for p.skip(blanks); p.startsWith(`'"`); p.skip(blanks) {
		p.quoted(&value)
	}
	for {
		part := p.until(`\` + newlines)
		if !p.startsWith(`\`) {
			return value.String() + strings.TrimRight(part, blanks)
		}
		value.WriteString(part + strings.Trim(p.take(2)[1:], newlines))
	}
}

func (p *parser) quoted(value *strings.Builder) {
	line, quote := p.line, p.take(1)
	ends := quote
	if quote == `"` {
		ends += `\`
	}
	for value.WriteString(p.until(ends)); p.startsWith(`\`); value.WriteString(p.until(ends)) {
		switch escape := p.take(2); escape[1:] {
		case `"`, `\`, "`", "$":
			value.WriteString(escape[1:])
		case "\n", "":
		default:
			value.WriteString(escape)
		}
	}
	if p.take(1) == "" {
		p.report(line, "the quote is not closed, so systemd takes the rest of the file for this value; add the closing quote")
	}
}
