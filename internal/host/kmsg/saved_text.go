package kmsg

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// lookahead is the size in bytes of the largest JSON object that is decoded. A larger one is searched as text.
const lookahead = 64 << 10

// savedParser reads a saved log. It detects the format of each line separately, and drops only the lines that are
// known to come from a process.
type savedParser struct {
	timeline
	in *bufio.Reader
	// number is the number of the current line, and counted that of the last line that was not understood.
	number, counted int
	// midLine is true if the next text is a later part of a long line.
	midLine bool
	// shellHost is the name that a remote shell has put before the lines, and kernelHost the host of the latest line
	// that names the kernel as its sender.
	shellHost, kernelHost string
	// newBoot is true after a line with which journalctl separates boots.
	newBoot bool
	// pending is the latest line, to which indented lines are still added.
	pending    textLine
	hasPending bool
	// pieces are the latest lines that may be one wrapped line, and piecesSince is the time of the first.
	pieces      []string
	piecesSince time.Duration
	// wrapped is true if a piece has no timestamp. stamp is the latest line that has one.
	wrapped     bool
	stamp       entry
	journal     journalEntry
	invalidJSON int
	cuts        cutDetector
}

func (p *savedParser) parse() error {
	for p.spool.err == nil {
		ahead, err := p.in.Peek(lookahead)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if len(ahead) == 0 {
			break
		}
		used, err := p.parseJSON(ahead)
		if used == 0 {
			used, err = p.parseLine(ahead)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", p.number, err)
		}
		p.Lines = p.number
		p.number += bytes.Count(ahead[:used], []byte{'\n'})
		if ahead[used-1] == '\r' {
			p.number++
		}
		_, _ = p.in.Discard(used) // these bytes are buffered
	}
	p.flushJournal()
	p.flushText()
	p.finish()
	cut := p.cuts.result()
	p.CutOff = cut.count
	p.FirstCutOff = cut.first
	return p.spool.err
}

// parseLine parses the first line of ahead, and returns how many bytes it used. It takes a long line in parts that
// overlap, so that each message is whole in one of them.
func (p *savedParser) parseLine(ahead []byte) (used int, _ error) {
	raw := ahead[:min(len(ahead), maxRecord)]
	raw, _, _ = bytes.Cut(raw, []byte{'\n'})
	raw, _, _ = bytes.Cut(raw, []byte{'\r'})
	rest := bytes.TrimPrefix(bytes.TrimLeft(ahead[len(raw):], "\r"), []byte{'\n'})
	used = len(ahead) - len(rest)
	text, err := cleanLine(string(raw))
	if err != nil {
		return 0, err
	}
	if p.midLine {
		text = strings.TrimSpace(text)
	}
	if p.midLine = len(raw) == maxRecord; p.midLine {
		used = maxRecord - maxMessage
	} else if length, ok := p.parseJournalLine(text, rest); ok {
		return used + length, nil
	}
	return used, p.parseText(text)
}

// parseText parses a line of dmesg, journalctl or a syslog file.
func (p *savedParser) parseText(text string) error {
	if p.shellHost != "" {
		text = strings.TrimPrefix(text, p.shellHost+": ")
	}
	for strings.HasPrefix(text, ">") { // quoted in a mail
		text = strings.TrimPrefix(text[1:], " ")
	}
	trimmed := strings.TrimSpace(text)
	if strings.Trim(trimmed, "[]{}, ") == "" || isProperty(trimmed) {
		return nil
	}
	if strings.HasPrefix(trimmed, "-- ") && textFormats().marker.MatchString(trimmed) {
		if strings.HasPrefix(trimmed, "-- Boot ") || trimmed == "-- Reboot --" {
			p.newBoot = true
		}
		return nil
	}
	unindented := strings.TrimLeft(text, " \t")
	l := parseTextLine(unindented, p.kernelHost)
	if l.shellHost != "" {
		if p.shellHost != "" && l.shellHost != p.shellHost {
			return fmt.Errorf("the log has lines of several hosts, such as %q and %q; select one with: grep '^HOST: ' FILE", p.shellHost, l.shellHost)
		}
		p.shellHost = l.shellHost
	}
	p.cuts.observe(p.number, text, l)
	canContinue := p.hasPending && p.pending.timed && len(p.pending.text) < maxRecord
	switch {
	case l.hasTime() && l.uptime == p.stamp.uptime && l.wall.Equal(p.stamp.wall): // the lines of one message
		text = " " + l.text
	case l.timed || l.fromKernel:
		p.stamp = l.entry
		p.flushText()
		text = l.text
	case canContinue && unindented != text:
		p.pending.text += "\n" + trimmed
		if !p.pending.fromProcess {
			p.pieces = append(p.pieces, text)
			p.wrapped = true
		}
		return nil
	default:
		p.wrapped = true
	}
	p.flushPending()
	p.start(l, text)
	return nil
}

// start makes a line the pending one. piece is its part of a line that may be wrapped.
func (p *savedParser) start(l textLine, piece string) {
	const maxPieces, overlap = 32, 8
	if len(p.pieces) >= maxPieces {
		p.guessUnwrapped()
		p.pieces = slices.Delete(p.pieces, 0, len(p.pieces)-overlap)
		p.piecesSince = max(p.piecesSince, p.end-overlap*time.Millisecond)
	}
	l.number = p.number
	l.boot = p.previous.boot
	if p.newBoot && !l.fromProcess {
		l.boot = strconv.Itoa(p.number)
		p.newBoot = false
	}
	if p.midLine {
		l.marks |= markLoose
	}
	if l.fromKernel {
		p.kernelHost = l.host
	}
	l.firstPiece = len(p.pieces) == 0
	p.pending = l
	p.hasPending = true
	if l.fromProcess {
		return
	}
	if len(piece) <= maxMessage {
		p.pieces = append(p.pieces, piece)
	}
	if l.marks&markUnknown != 0 && p.counted != p.number {
		p.counted = p.number
		if p.NotUnderstood++; p.NotUnderstood == 1 {
			p.FirstNotUnderstood = p.number
		}
	}
}

func (p *savedParser) flushPending() {
	if p.hasPending && !p.pending.fromProcess {
		p.pending.text = strings.TrimRight(p.pending.text, " \t")
		p.add(p.pending.entry)
		if p.pending.firstPiece {
			p.piecesSince = p.end
		}
	}
	p.hasPending = false
}

func (p *savedParser) flushText() {
	p.flushPending()
	p.guessUnwrapped()
	p.pieces = p.pieces[:0]
	p.wrapped = false
}

// guessUnwrapped adds the pieces as one line that was wrapped at a column, and as one that was wrapped between words.
func (p *savedParser) guessUnwrapped() {
	if !p.wrapped || len(p.pieces) < 2 {
		return
	}
	for _, separator := range []string{"", " "} {
		p.guess(p.piecesSince, markLoose, collapseSpaces(strings.Join(p.pieces, separator)))
	}
}

// isProperty reports whether a line is a property of the previous record in /dev/kmsg.
func isProperty(text string) bool {
	return (strings.HasPrefix(text, "SUBSYSTEM=") || strings.HasPrefix(text, "DEVICE=")) && !strings.Contains(text, ": ")
}
