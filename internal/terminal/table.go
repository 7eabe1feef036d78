package terminal

import (
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

const (
	columnGap = 2
	// foldIndent starts the further lines of a row.
	foldIndent = 4
	// minLastColumn is the least width within which the last column is wrapped beside the others.
	minLastColumn = 36
)

// Print writes a document to w, as Fit returns it for the width of w.
func Print(w io.Writer, document string) error {
	_, err := io.WriteString(w, Fit(document, Width(w)))
	return err
}

// Fit aligns the tables of a document and wraps its other lines. Tabs separate cells, and an empty line ends a table. The
// columns for which a line has no space continue on the next, in the heading as in each row.
func Fit(document string, width int) string {
	if width == 0 {
		var aligned strings.Builder
		t := tabwriter.NewWriter(&aligned, 0, 8, columnGap, ' ', 0)
		_, _ = io.WriteString(t, document) // writes to a strings.Builder cannot fail
		_ = t.Flush()
		return aligned.String()
	}
	blocks := strings.Split(document, "\n\n")
	for i, block := range blocks {
		blocks[i] = fitBlock(strings.Split(block, "\n"), width)
	}
	return strings.Join(blocks, "\n\n")
}

func fitBlock(lines []string, width int) string {
	rows, widths := splitCells(lines)
	starts := placeColumns(widths, width)
	for i, row := range rows {
		if row == nil {
			lines[i] = Wrap("", lines[i], width)
		} else {
			lines[i] = fitRow(row, starts, width)
		}
	}
	return strings.Join(lines, "\n")
}

// splitCells returns the cells of each line, or nil if it is no row, and the widths of the columns. The first row sets their number.
func splitCells(lines []string) (rows [][]string, widths []int) {
	rows = make([][]string, len(lines))
	for i, line := range lines {
		count := strings.Count(line, "\t") + 1
		if count < max(len(widths), 2) {
			continue
		}
		if widths == nil {
			widths = make([]int, count)
		}
		for column, cell := range strings.SplitN(line, "\t", len(widths)) {
			cell = printable(cell)
			rows[i] = append(rows[i], cell)
			widths[column] = max(widths[column], columns(cell))
		}
	}
	return rows, widths
}

// placeColumns returns where each column starts, or 0 for the first of a line.
func placeColumns(widths []int, width int) (starts []int) {
	at := 0
	for i, needed := range widths {
		if i == len(widths)-1 {
			needed = min(needed, minLastColumn)
		}
		if i > 0 && at+needed > width {
			at = 0
		}
		starts = append(starts, at)
		if i > 0 && at == 0 {
			at = foldIndent
		}
		at += needed + columnGap
	}
	return starts
}

func fitRow(cells []string, starts []int, width int) string {
	lines := []string{Wrap("", cells[0], width)}
	for i := 1; i < len(cells); i++ {
		last := &lines[len(lines)-1]
		switch {
		case starts[i] == 0:
			lines = append(lines, Wrap(spaces(foldIndent), cells[i], width))
		case cells[i] != "":
			*last = Wrap(*last+spaces(starts[i]-columns(*last)), cells[i], width)
		}
	}
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" }), "\n")
}
