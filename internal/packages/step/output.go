package step

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"
)

const (
	// TailSize is the number of trailing output bytes that are kept for the verdict.
	TailSize = 4 << 10
	// maxErrorLine is the longest line of stderr that withLastError repeats, in bytes. It fits into a status message.
	maxErrorLine = 200
	// timestampFormat is the format of times in the log: local time without a zone, as users of NodeWright packages
	// expect.
	timestampFormat = "2006-01-02T15:04:05.000000"
)

// output copies a step's output to the journal, the log files and the tail buffers.
type output struct {
	mu        sync.Mutex
	remaining int64 // bytes that may still be written to the log
	dropped   int64
	// tail is the end of both streams, and errTail that of stderr.
	tail, errTail []byte
	// journal receives the output unchanged. log and errlog receive it with a tag and a timestamp on every line, and
	// may be nil.
	journal     io.Writer
	log, errlog io.Writer
	files       []*os.File
	now         func() time.Time
	errs        []error
}

// openOutput creates the log files and their parent directories. They are private, because a step can print a secret.
func openOutput(o Order, journal io.Writer) (*output, error) {
	out := &output{remaining: o.Output, journal: journal, now: time.Now}
	if o.Log == "" {
		return out, nil
	}
	if err := os.MkdirAll(filepath.Dir(o.Log), 0o700); err != nil {
		return out, fmt.Errorf("create log directory: %w", err)
	}
	for _, name := range []string{o.Log, o.Log + ".err"} {
		f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
		if err != nil {
			return out, fmt.Errorf("open log: %w", err)
		}
		out.files = append(out.files, f)
	}
	out.log, out.errlog = out.files[0], out.files[1]
	return out, nil
}

// stream is the io.Writer for a step's stdout or stderr.
type stream struct {
	out   *output
	tag   string
	isErr bool
	// midLine is true if the current line already has its tag.
	midLine bool
}

// Write never fails and never blocks the step for long, because a full disk must not fail the step.
func (s *stream) Write(p []byte) (int, error) {
	s.out.mu.Lock()
	defer s.out.mu.Unlock()
	s.out.tail = appendTail(s.out.tail, p)
	if s.isErr {
		s.out.errTail = appendTail(s.out.errTail, p)
	}
	if s.out.remaining <= 0 {
		s.out.dropped += int64(len(p))
		return len(p), nil
	}
	tagged, taken := s.tagged(p, s.out.remaining)
	s.out.remaining -= int64(len(tagged))
	s.out.dropped += int64(len(p) - taken)
	s.out.write(s.out.journal, p[:taken])
	if s.out.remaining <= 0 {
		notice := []byte("\n(output limit reached, the rest is dropped)\n")
		s.out.write(s.out.journal, notice)
		taggedNotice, _ := s.tagged(notice, math.MaxInt64)
		tagged = append(tagged, taggedNotice...)
	}
	s.out.write(s.out.log, tagged)
	if s.isErr {
		s.out.write(s.out.errlog, tagged)
	}
	return len(p), nil
}

// tagged prefixes each line of p, until the result has reached a limit. It also returns how much of p that has taken.
func (s *stream) tagged(p []byte, limit int64) (out []byte, taken int) {
	prefix := s.tag + s.out.now().Format(timestampFormat) + " "
	for line := range bytes.Lines(p) {
		if int64(len(out)) >= limit {
			break
		}
		if !s.midLine {
			out = append(out, prefix...)
		}
		line = line[:min(int64(len(line)), max(limit-int64(len(out)), 0))]
		out, taken = append(out, line...), taken+len(line)
		s.midLine = out[len(out)-1] != '\n'
	}
	return out, taken
}

// write records the first error of each destination and then stops writing to it.
func (o *output) write(to io.Writer, p []byte) {
	if to == nil {
		return
	}
	if _, err := to.Write(p); err != nil {
		o.errs = append(o.errs, err)
		switch to {
		case o.journal:
			o.journal = nil
		case o.log:
			o.log = nil
		case o.errlog:
			o.errlog = nil
		}
	}
}

// appendTail appends p to tail and keeps the last TailSize bytes.
func appendTail(tail, p []byte) []byte {
	if len(p) >= TailSize {
		return append(tail[:0], p[len(p)-TailSize:]...)
	}
	tail = append(tail, p...)
	return append(tail[:0], tail[max(len(tail)-TailSize, 0):]...)
}

// withLastError repeats the last line of stderr at the end of tail, unless it is already near the end. The streams are separate
// pipes, so stdout that was written before an error can be read after it. A longer line is not cut, because redaction could
// not recognize the rest of a Secret.
func withLastError(tail, errTail []byte) []byte {
	line := bytes.TrimSpace(errTail)
	line = line[bytes.LastIndexByte(line, '\n')+1:]
	if len(line) > maxErrorLine || bytes.Contains(tail[max(len(tail)-maxErrorLine*3/2, 0):], line) {
		return tail
	}
	return appendTail(tail, fmt.Appendf(nil, "\n[last line of stderr] %s\n", line))
}

// close closes the logs. It returns the tail of the output as valid UTF-8, the number of dropped bytes, and any logging
// errors.
func (o *output) close() (tail string, dropped int64, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	errs := o.errs
	for _, f := range o.files {
		errs = append(errs, f.Close())
	}
	return strings.ToValidUTF8(string(withLastError(o.tail, o.errTail)), "\uFFFD"), o.dropped, errors.Join(errs...)
}

// linePrefix matches the tag and timestamp at the start of a log line.
var linePrefix = regexp.MustCompile(`(?m)^\[(out|err)\]\S+ `)

// LogTail returns the end of a log without line prefixes. It replaces Verdict.Tail when the supervisor was killed.
func LogTail(log *os.File) (string, error) {
	info, err := log.Stat()
	if err != nil {
		return "", err
	}
	tail, err := io.ReadAll(io.NewSectionReader(log, max(info.Size()-TailSize, 0), TailSize))
	return strings.ToValidUTF8(string(linePrefix.ReplaceAll(tail, nil)), "\uFFFD"), err
}
