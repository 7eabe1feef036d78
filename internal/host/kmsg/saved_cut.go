package kmsg

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// minScreen and maxScreen are the plausible widths of a terminal.
	minScreen, maxScreen = 40, 500
	// minMarked lines with a pager's mark in one column were cut, even if the log has longer lines from elsewhere.
	minMarked = 3
	// minSources is how many different drivers must end a line in the last column to show a cut without marks. The lines
	// of one driver often have one length.
	minSources = 4
)

// cutDetector finds the lines whose end a pager or a terminal has removed. Such a line can hide a fault.
type cutDetector struct {
	widest int
	// marked holds the lines with a pager's mark, by width.
	marked [maxScreen + 1]lineSet
	// full are the lines of the greatest width, and sources their distinct first words.
	full    lineSet
	sources []string
	// cutBanner is true if one of full is the kernel's first message without its end.
	cutBanner bool
	// stumps are the messages that end inside their time, or before the code of an Xid does.
	stumps lineSet
}

// lineSet counts lines that are added in order, and keeps the numbers of the first and the last.
type lineSet struct{ count, first, last int }

func (s *lineSet) add(number int) {
	if number == s.last {
		return
	}
	s.last = number
	if s.count++; s.count == 1 {
		s.first = number
	}
}

// observe takes each line of text, and its parsed form.
func (d *cutDetector) observe(number int, text string, l textLine) {
	width := utf8.RuneCountInString(strings.TrimRight(text, " "))
	if width > d.widest {
		d.widest, d.full, d.sources, d.cutBanner = width, lineSet{}, nil, false
	}
	if l.fromProcess {
		return
	}
	message := strings.TrimSpace(l.text)
	_, xid, isXid := strings.Cut(message, "NVRM: X")
	codeIsWhole := strings.Contains(xid, ",")
	endsInTime := strings.HasPrefix(message, "[") && strings.Trim(message, "[ .0123456789") == ""
	if endsInTime || isXid && !codeIsWhole && textFormats().cutXid.MatchString(message) {
		d.stumps.add(number)
	}
	if !isScreenWidth(width) {
		return
	}
	if hasCutMark(message) {
		d.marked[width].add(number)
	}
	if width != d.widest {
		return
	}
	d.full.add(number)
	d.cutBanner = d.cutBanner || isBanner(message) && !textFormats().banner.MatchString(message)
	source := message
	if end := strings.IndexFunc(source, func(r rune) bool { return !unicode.IsLetter(r) }); end >= 0 {
		source = source[:end]
	}
	source = source[:min(len(source), 2)] // the rest may name a device, as in sda and sdb
	isRegister := textFormats().register.MatchString
	if len(d.sources) < minSources && !slices.Contains(d.sources, source) && !isRegister(message) {
		d.sources = append(d.sources, source)
	}
}

// result returns the largest set of lines that were cut in one way.
func (d *cutDetector) result() lineSet {
	found := []lineSet{d.stumps}
	for width, marked := range d.marked {
		if width == d.widest || marked.count >= minMarked {
			found = append(found, marked)
		}
	}
	if len(d.sources) == minSources || d.cutBanner && d.full.count > 1 {
		found = append(found, d.full)
	}
	return slices.MaxFunc(found, func(a, b lineSet) int { return a.count - b.count })
}

func isScreenWidth(width int) bool { return width >= minScreen && width <= maxScreen }

// hasCutMark reports whether a message has the > of less or the ellipsis of systemd's tools. The kernel's own > closes
// a bracket, as in <TASK>, or is part of an arrow.
func hasCutMark(message string) bool {
	rest, marked := strings.CutSuffix(message, ">")
	if !marked {
		return strings.Contains(message, "…") && !strings.HasPrefix(message, "systemd")
	}
	closesBracket := strings.LastIndex(rest, "<") > strings.LastIndex(rest, ">")
	isArrow := strings.TrimRight(rest, "-=>") != rest
	return !closesBracket && !isArrow
}
