// Package terminal fits paragraphs, shell commands and tables to the width of a terminal, without dropping text.
//
// Widths are in columns. A width of 0 stands for a pipe or a file, for which no line is broken.
package terminal

import (
	"io"
	"os"
	"strings"

	"github.com/mattn/go-runewidth"
	"golang.org/x/term"

	"github.com/fettle-dev/fettle/internal/text"
)

// minWidth leaves space for text after the indents.
const minWidth = 30

// Width returns the width of the terminal that w writes to, or 0 if there is none or it has no size.
func Width(w io.Writer) int {
	file, ok := text.Unescaped(w).(*os.File)
	if !ok {
		return 0
	}
	width, _, err := term.GetSize(int(file.Fd()))
	if err != nil || width == 0 {
		return 0
	}
	return max(width, minWidth)
}

// columns returns the width of s. It does not join the parts of an emoji, because many terminals do not.
func columns(s string) (width int) {
	for _, r := range s {
		width += runewidth.RuneWidth(r)
	}
	return width
}

// printable returns s in a form whose width is known.
func printable(s string) string { return strings.ReplaceAll(text.Escape(s), "\t", " ") }

func spaces(n int) string { return strings.Repeat(" ", n) }

// page collects lines.
type page struct {
	content strings.Builder
	width   int
	// column is the width of the last line.
	column int
}

func (p *page) write(s string) {
	p.content.WriteString(s)
	p.column += columns(s)
}

func (p *page) breakLine(indent int) {
	p.content.WriteString("\n" + spaces(indent))
	p.column = indent
}

func (p *page) fits(s string) bool { return p.fitsAt(p.column, s) }

func (p *page) fitsAt(column int, s string) bool { return column+columns(s) <= p.width }
