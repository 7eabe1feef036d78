package terminal

import (
	"strings"

	"github.com/fettle-dev/fettle/internal/text"
)

// Command returns a line for a POSIX shell after an indent. It continues long lines with backslashes, so that the shell reads the
// same arguments. A comment continues as a comment.
func Command(indent, command string, width int) string {
	if width == 0 {
		return indent + command
	}
	if comment, found := strings.CutPrefix(command, "# "); found {
		return strings.ReplaceAll(Wrap(indent+"# ", comment, width), "\n"+indent+"  ", "\n"+indent+"# ")
	}
	p := page{width: width}
	p.write(indent)
	p.writeCommand(strings.TrimLeft(text.Escape(command), " "))
	return p.content.String()
}

const continuation = ` \`

func (p *page) writeCommand(command string) {
	indent := p.column + 2
	for gap := ""; command != ""; gap = " " {
		argument, _ := firstArgument(command)
		_, command = cutSpaces(command[len(argument):])
		needed := argument
		if command != "" {
			needed += continuation
		}
		if gap == "" || p.fits(gap+needed) {
			p.write(gap)
		} else {
			p.write(continuation)
			p.breakLine(p.indentFor(needed, indent))
		}
		if p.fits(needed) {
			p.write(argument)
		} else {
			p.splitArgument(argument)
		}
	}
}

// indentFor reduces an indent if that keeps an argument whole.
func (p *page) indentFor(argument string, indent int) int {
	if p.fitsAt(0, argument) {
		return min(indent, p.width-columns(argument))
	}
	return indent
}

// splitArgument continues an argument at the start of further lines, because an indent would end it. It closes quotes around
// each break.
func (p *page) splitArgument(argument string) {
	const reserved = "xx'" + continuation // an escaped wide character, a quote and the end of the line
	var q quoting
	for _, r := range argument {
		if !q.escaped && !p.fits(string(r)+reserved) {
			p.write(q.open + `\`)
			p.breakLine(0)
			p.write(q.open)
		}
		p.write(string(r))
		q.read(r)
	}
}

// firstArgument returns a command up to its first unquoted space. complete is false if a quote stays open.
func firstArgument(command string) (argument string, complete bool) {
	var q quoting
	for i, r := range command {
		if r == ' ' && q == (quoting{}) {
			return command[:i], true
		}
		q.read(r)
	}
	return command, q == quoting{}
}

// quoting is the state of a shell within an argument.
type quoting struct {
	// open is the quotation mark that is not closed yet, or "".
	open    string
	escaped bool
}

func (q *quoting) read(r rune) {
	switch {
	case q.escaped:
		q.escaped = false
	case r == '\\' && q.open != "'":
		q.escaped = true
	case string(r) == q.open:
		q.open = ""
	case q.open == "" && (r == '\'' || r == '"'):
		q.open = string(r)
	}
}
