package terminal

import (
	"slices"
	"strings"
)

// Wrap returns prefix and prose, with line breaks between words. Further lines are indented by the width of prefix, and by
// that of the spaces that start their line of prose. Only a word that is wider than a line is split. A command within the prose
// stays on one line, or continues as in Command.
func Wrap(prefix, prose string, width int) string {
	if width == 0 {
		return prefix + prose
	}
	p := page{width: width}
	p.write(prefix)
	for i, line := range strings.Split(printable(prose), "\n") {
		if i > 0 {
			p.breakLine(columns(prefix))
		}
		p.writeProse(strings.TrimRight(line, " "))
	}
	return p.content.String()
}

func (p *page) writeProse(line string) {
	gap, line := cutSpaces(line)
	p.write(gap[:min(len(gap), max(p.width-p.column, 0)/2)])
	indent := p.column
	for gap = ""; line != ""; gap, line = cutSpaces(line) {
		phrase, isCommand := firstPhrase(line)
		line = line[len(phrase):]
		if p.fits(gap + phrase) {
			p.write(gap + phrase)
			continue
		}
		if gap != "" {
			p.breakLine(indent)
		}
		if isCommand {
			p.writeCommand(phrase)
		} else {
			p.writeWord(phrase, indent)
		}
	}
}

func (p *page) writeWord(word string, indent int) {
	for _, r := range word {
		if !p.fits(string(r)) {
			p.breakLine(indent)
		}
		p.write(string(r))
	}
}

func cutSpaces(s string) (gap, rest string) {
	rest = strings.TrimLeft(s, " ")
	return s[:len(s)-len(rest)], rest
}

// Messages do not mark their commands. These lists only select where a line breaks.
var (
	programs   = []string{"kubectl", "nodeagent", "helm", "ssh", "sudo", "systemctl", "journalctl", "nvidia-smi", "amd-smi", "ipmitool", "lspci", "mlxlink"}
	proseWords = []string{"and", "or", "to", "of", "on", "in", "for", "if", "the", "is", "has", "does", "cannot", "shows", "lists"}
)

// firstPhrase returns the command at the start of a line, or else its first word.
func firstPhrase(line string) (phrase string, isCommand bool) {
	phrase, _, _ = strings.Cut(line, " ")
	if !slices.Contains(programs, strings.TrimLeft(phrase, "(`")) {
		return phrase, false
	}
	for !strings.ContainsAny(phrase[len(phrase)-1:], ",;.:)`") {
		gap, rest := cutSpaces(line[len(phrase):])
		word, complete := firstArgument(rest)
		startsProse := strings.HasPrefix(word, "(") || word == "#" || slices.Contains(proseWords, word)
		if word == "" || !complete || startsProse {
			break
		}
		phrase = line[:len(phrase)+len(gap)+len(word)]
	}
	return phrase, true
}
