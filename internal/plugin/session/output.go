package session

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/internal/plugin/roles"
	"github.com/fettle-dev/fettle/internal/terminal"
	"github.com/fettle-dev/fettle/internal/text"
)

// Format is a value of -o.
type Format string

// The output formats.
const (
	Table Format = "table"
	Wide  Format = "wide"
	JSON  Format = "json"
	YAML  Format = "yaml"
)

var formats = []string{string(Table), string(Wide), string(JSON), string(YAML)}

// String implements pflag.Value.
func (f *Format) String() string { return string(*f) }

// Type implements pflag.Value.
func (*Format) Type() string { return "format" }

// Set implements pflag.Value.
func (f *Format) Set(value string) error {
	if !slices.Contains(formats, value) {
		return errors.New("must be table, wide, json or yaml")
	}
	*f = Format(value)
	return nil
}

// Structured reports whether the output is for programs.
func (s *Session) Structured() bool { return s.Output == JSON || s.Output == YAML }

// Print prints value as JSON or YAML if -o selects that. Otherwise it calls human, which writes to Out.
func (s *Session) Print(value any, human func()) error {
	if !s.Structured() {
		human()
		return nil
	}
	if s.Output == JSON {
		encoder := json.NewEncoder(s.Out)
		encoder.SetIndent("", "  ")
		encoder.SetEscapeHTML(false)
		return encoder.Encode(value)
	}
	encoded, err := yaml.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode the output: %w", err)
	}
	_, err = s.Out.Write(encoded)
	return err
}

// Style is the parameter of a terminal's sequence for color. Color only repeats what the text says.
type Style string

// The styles.
const (
	Plain  Style = ""
	Bold   Style = "1"
	Red    Style = "31"
	Green  Style = "32"
	Yellow Style = "33"
)

// Paint writes content to Out, in the style if Color is true.
func (s *Session) Paint(style Style, content string) {
	fmt.Fprint(text.Unescaped(s.Out), s.styled(style, text.Escape(content)))
}

// Paragraph writes a title in a style and the rest of its text to Out, within the terminal's width. Further lines are indented by
// the width of prefix.
func (s *Session) Paragraph(prefix string, style Style, title, rest string) {
	wrapped := terminal.Wrap(prefix, title+rest, terminal.Width(s.Out))[len(prefix):]
	end := endOfTitle(wrapped, title)
	fmt.Fprint(s.Out, prefix)
	if end > 0 {
		s.Paint(style, wrapped[:end])
	}
	fmt.Fprintln(s.Out, wrapped[end:])
}

// endOfTitle returns the length that a title has at the start of a text in which line breaks have replaced spaces.
func endOfTitle(wrapped, title string) int {
	remaining := utf8.RuneCountInString(strings.Join(strings.Fields(title), ""))
	for i, r := range wrapped {
		if remaining == 0 {
			return i
		}
		if !unicode.IsSpace(r) {
			remaining--
		}
	}
	return len(wrapped)
}

// PrintCommand writes an indented shell command to Out, within the terminal's width and ready to paste. A comment that
// names a role gets its own line, because not every shell accepts one after a command.
func (s *Session) PrintCommand(style Style, command string) {
	const indent = "    "
	command, note := roles.CutNote(command)
	fmt.Fprint(s.Out, indent)
	s.Paint(style, terminal.Command(indent, OneLine(command), terminal.Width(s.Out))[len(indent):])
	fmt.Fprintln(s.Out)
	if note != "" {
		fmt.Fprintln(s.Out, terminal.Command(indent, OneLine(note), terminal.Width(s.Out)))
	}
}

// printNotice writes a warning or an error to ErrOut, within the terminal's width.
func (s *Session) printNotice(label, message string) {
	fmt.Fprintln(s.ErrOut, terminal.Wrap(label+": ", message, terminal.Width(s.ErrOut)))
}

func (s *Session) styled(style Style, escaped string) string {
	if !s.Color || style == Plain {
		return escaped
	}
	return "\x1b[" + string(style) + "m" + escaped + "\x1b[0m"
}

// OneLine joins the lines of s, and replaces tabs.
func OneLine(s string) string {
	if !strings.ContainsAny(s, "\n\r\t") {
		return s
	}
	return strings.Join(strings.Fields(s), " ")
}

// Columns is a table in the style of kubectl.
type Columns struct {
	// Indent starts each line.
	Indent string
	// StyleOf returns the style of a cell. It may be nil.
	StyleOf func(column int, cell string) Style

	rows [][]string
}

// NewColumns returns a table with the given headings.
func NewColumns(headings ...string) *Columns { return &Columns{rows: [][]string{headings}} }

// Add appends a row. Cells beyond the headings are dropped, so a row can always include those of -o wide. An empty cell is
// printed as "-".
func (c *Columns) Add(cells ...any) {
	row := make([]string, len(c.rows[0]))
	for i := range row {
		if i < len(cells) {
			row[i] = text.Escape(OneLine(fmt.Sprint(cells[i])))
		}
		if row[i] == "" {
			row[i] = "-"
		}
	}
	c.rows = append(c.rows, row)
}

// DropIfEmpty removes a column in which no row has a value.
func (c *Columns) DropIfEmpty(title string) {
	at := slices.Index(c.rows[0], title)
	if slices.ContainsFunc(c.rows[1:], func(row []string) bool { return row[at] != "-" }) {
		return
	}
	for i, row := range c.rows {
		c.rows[i] = slices.Delete(row, at, at+1)
	}
}

// PrintColumns writes a table to Out.
func (s *Session) PrintColumns(c *Columns) {
	widths := make([]int, len(c.rows[0]))
	for _, row := range c.rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	var out strings.Builder
	for line, row := range c.rows {
		out.WriteString(c.Indent)
		for i, cell := range row {
			style := Plain
			if line > 0 && c.StyleOf != nil {
				style = c.StyleOf(i, cell)
			}
			out.WriteString(s.styled(style, cell))
			if i < len(row)-1 {
				out.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)+3))
			}
		}
		out.WriteByte('\n')
	}
	_, _ = io.WriteString(text.Unescaped(s.Out), out.String()) // a failure to print cannot be reported anywhere
}

// FitColumns is PrintColumns for a short table without styles. On a terminal, the columns that do not fit continue on the next line.
func (s *Session) FitColumns(c *Columns) {
	width := terminal.Width(s.Out)
	if width == 0 {
		s.PrintColumns(c)
		return
	}
	var rows []string
	for _, row := range c.rows {
		rows = append(rows, strings.Join(row, "\t"))
	}
	for line := range strings.SplitSeq(terminal.Fit(strings.Join(rows, "\n"), width-len(c.Indent)), "\n") {
		fmt.Fprintln(s.Out, c.Indent+line)
	}
}
