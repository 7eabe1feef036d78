package kmsg

import (
	"bytes"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// pollInterval is the longest time between two reads with syslog(2), which offers no way to wait for new records.
	pollInterval = 5 * time.Second
	// stormPauseFactor is the pause between polls during a log storm, as a multiple of a poll's duration. It keeps CPU
	// usage below 10%.
	stormPauseFactor = 15
	// maxDump is the maximum size of one read, in bytes. If the log is longer, the newest part is returned.
	maxDump = 512 << 10
	// Actions of syslog(2).
	actionReadAll    = 3
	actionSizeBuffer = 10
	// firstSequence is the number of the newest record in the first dump. Older records count down from it, and newer
	// ones count up.
	firstSequence = 1 << 40
)

// syslogSource reads the kernel log with syslog(2), which returns the whole log every time, as text without sequence
// numbers. It finds new records by searching for the last lines of the previous dump, and assigns its own sequence
// numbers.
type syslogSource struct {
	dump      func(into []byte) (int, error)
	buffer    []byte
	unread    []byte // the part of buffer that was not returned yet
	tail      []byte // the end of the previous dump
	sequence  uint64 // number of the last record returned
	newest    uint64 // number of the last record in the dump
	interval  time.Duration
	pause     time.Duration // time until the next poll, if shorter than interval
	stop      chan struct{}
	rewound   bool
	overrun   bool
	lines     lineJoiner
	activity  *activity // nil if new records cannot be noticed
	firstDump bool      // true until the first dump is read
}

// tailSize is the number of bytes at the end of a dump that are searched for in the next one.
const tailSize = 512

// openSyslog fails if syslog(2) is not permitted. The call needs CAP_SYSLOG if kernel.dmesg_restrict is set, and a
// seccomp profile that allows it. The profiles of container runtimes allow it with that capability.
func openSyslog() (*syslogSource, error) {
	size, err := unix.Klogctl(actionSizeBuffer, nil)
	if err == nil {
		_, err = unix.Klogctl(actionReadAll, make([]byte, 1))
	}
	if err != nil {
		return nil, fmt.Errorf("read kernel log with syslog(2): %w", err)
	}
	buffer := make([]byte, min(max(size, tailSize), maxDump))
	source := newSyslogSource(buffer, func(into []byte) (int, error) { return unix.Klogctl(actionReadAll, into) })
	source.activity = watchActivity()
	return source, nil
}

func newSyslogSource(into []byte, dump func([]byte) (int, error)) *syslogSource {
	return &syslogSource{dump: dump, buffer: into, interval: pollInterval, pause: pollInterval, stop: make(chan struct{}, 1), firstDump: true}
}

func (c *syslogSource) next(wait bool) (line, error) {
	for {
		select {
		case <-c.stop:
			return line{}, errInterrupted
		default:
		}
		if c.overrun {
			c.overrun = false
			return line{}, errOverrun
		}
		if len(c.unread) > 0 {
			text, rest, _ := bytes.Cut(c.unread, []byte{'\n'})
			c.unread = rest
			c.sequence++
			l, err := parseDump(text)
			l.sequence = c.sequence
			c.lines.join(&l)
			return l, err
		}
		if !wait && !c.firstDump && !c.rewound {
			return line{}, errNoRecord
		}
		if !c.firstDump && !c.rewound && !c.awaitPoll() {
			return line{}, errInterrupted
		}
		if err := c.poll(); err != nil {
			return line{}, err
		}
		if !wait && len(c.unread) == 0 {
			return line{}, errNoRecord
		}
	}
}

// awaitPoll waits until the pause is over or the kernel has logged something. It returns false if it is interrupted.
func (c *syslogSource) awaitPoll() bool {
	for rest := min(c.pause, c.interval); ; {
		wait := rest
		if c.activity != nil {
			wait = min(wait, activityInterval)
		}
		select {
		case <-c.stop:
			return false
		case <-time.After(wait):
		}
		if rest -= wait; c.activity != nil && c.activity.occurred() || rest <= 0 {
			return true
		}
	}
}

// poll reads a dump and finds the new records in it. After rewind, all records are returned again.
func (c *syslogSource) poll() error {
	startedAt := time.Now()
	n, err := c.dump(c.buffer)
	if err != nil {
		return fmt.Errorf("read kernel log with syslog(2): %w", err)
	}
	all := c.buffer[:n]
	if n == len(c.buffer) { // the first line may be truncated
		if _, whole, found := bytes.Cut(all, []byte{'\n'}); found {
			all = whole
		}
	}
	fresh := all
	if _, after, found := bytes.CutLast(all, c.tail); len(c.tail) > 0 && found {
		fresh = after
	} else {
		c.overrun = len(c.tail) > 0
	}
	switch added := uint64(bytes.Count(fresh, []byte{'\n'})); {
	case c.firstDump:
		c.newest = firstSequence
	case c.overrun:
		c.newest += added + 1 // at least one was lost
	default:
		c.newest += added
	}
	c.adjustPause(len(fresh), time.Since(startedAt))
	c.unread = fresh
	if c.rewound || c.firstDump {
		c.unread = all
	}
	c.sequence = c.newest - uint64(bytes.Count(c.unread, []byte{'\n'}))
	c.firstDump, c.rewound = false, false
	c.tail = append(c.tail[:0], all[max(0, len(all)-tailSize):]...)
	return nil
}

// adjustPause shortens the pause if the log fills quickly, so that records are read before they are overwritten.
// Otherwise it backs off.
func (c *syslogSource) adjustPause(fresh int, took time.Duration) {
	if c.overrun || !c.firstDump && fresh > len(c.buffer)/4 {
		c.pause = max(stormPauseFactor*took, batchDelay)
	} else {
		c.pause = min(2*c.pause, pollInterval)
	}
}

func (c *syslogSource) rewind() error {
	c.unread, c.rewound, c.lines = nil, true, lineJoiner{}
	return nil
}

func (c *syslogSource) interrupt() {
	select {
	case c.stop <- struct{}{}:
	default:
	}
}

func (c *syslogSource) numbered() bool { return false }

func (c *syslogSource) Close() error {
	c.unread = nil
	c.activity.close()
	c.activity = nil
	return nil
}

// parseDump parses a line from syslog(2): <PRIORITY>[ SECONDS.MICROSECONDS] TEXT. Continuation lines of a message have
// the same prefix. The time is absent if printk.time is off.
func parseDump(raw []byte) (line, error) {
	n, rest, ok := number(bytes.TrimPrefix(raw, []byte{'<'}))
	rest, found := bytes.CutPrefix(rest, []byte{'>'})
	if !found || !ok || n > maxPriority || raw[0] != '<' {
		return line{}, fmt.Errorf("%w: missing priority", errMalformed)
	}
	l := line{priority: int(n), text: rest}
	stamp, text, found := bytes.Cut(rest, []byte{']'})
	if !found || len(stamp) == 0 || stamp[0] != '[' {
		return l, nil
	}
	at, ok := parseSeconds(bytes.TrimLeft(stamp[1:], " "))
	if !ok {
		return l, nil
	}
	if len(text) > 0 && text[0] == '[' { // the caller ID of CONFIG_PRINTK_CALLER
		_, text, _ = bytes.Cut(text, []byte{']'})
	}
	l.at, l.text = at, bytes.TrimPrefix(text, []byte{' '})
	return l, nil
}

// parseSeconds parses a timestamp such as 12.000345.
func parseSeconds(text []byte) (time.Duration, bool) {
	at, err := time.ParseDuration(string(text) + "s")
	return at, err == nil && at >= 0
}
