package kmsg

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxSaved is the maximum size of a saved log in bytes, after decompression.
const MaxSaved = 128 << 20

// Saved is the last boot in a saved kernel log. It has at least one record.
type Saved struct {
	lines []line
	// EarlierBoots is the number of boots before the last one. Their records are left out.
	EarlierBoots int
	// Unrecognised is true if no line has the prefix or the wording of a kernel message. Each line then counts as one
	// message, but the file may be something else.
	Unrecognised bool
}

// entry is a kernel message in a saved log.
type entry struct {
	text     string
	priority int
	// uptime is the time since boot, or negative if it is unknown. wall is the time of day, or zero if it is unknown.
	uptime time.Duration
	wall   time.Time
	// delta is the time since the previous message, if the format shows only that.
	delta time.Duration
	// doubtful is true if nothing shows that the text comes from a kernel.
	doubtful bool
	// boot identifies the boot, if the format shows it.
	boot string
}

// ReadSaved reads the output of dmesg or journalctl, a syslog file, or a copy of /dev/kmsg. The input may be compressed
// with gzip, and may be UTF-16 with a byte order mark.
func ReadSaved(from io.Reader) (*Saved, error) {
	buffered := bufio.NewReader(from)
	from = buffered
	if magic, _ := buffered.Peek(2); string(magic) == "\x1f\x8b" { // a read error recurs below
		unzipped, err := gzip.NewReader(buffered)
		if err != nil {
			return nil, fmt.Errorf("decompress: %w", err)
		}
		from = unzipped
	}
	content, err := io.ReadAll(io.LimitReader(transform.NewReader(from, unicode.BOMOverride(transform.Nop)), MaxSaved+1))
	switch {
	case err != nil:
		return nil, err
	case len(content) > MaxSaved:
		return nil, fmt.Errorf("the log is larger than %d MiB; export only the kernel's messages of one boot with: journalctl -k -b -1", MaxSaved>>20)
	}
	for _, f := range binaryFormats {
		if bytes.HasPrefix(content[min(f.offset, len(content)):], []byte(f.magic)) {
			return nil, fmt.Errorf("this is %s; convert it with: %s | nodeagent check --kernel-log -", f.name, f.command)
		}
	}
	entries, err := parseSaved(content)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, errors.New("found no kernel messages; pass the output of dmesg or journalctl -k")
	}
	return lastBoot(entries), nil
}

// binaryFormats are the files that may contain a log, but that ReadSaved does not read.
var binaryFormats = []struct {
	offset               int
	magic, name, command string
}{
	{0, "LPKSHHRH", "a binary journal file", "journalctl --file FILE -o short-monotonic _TRANSPORT=kernel"},
	{0, "\xfd7zXZ\x00", "an xz file", "xz -dc FILE"},
	{0, "\x28\xb5\x2f\xfd", "a zstd file", "zstd -dc FILE"},
	{4, "1AY&SY", "a bzip2 file", "bzip2 -dc FILE"},
	{0, "\x04\x22\x4d\x18", "an lz4 file", "lz4 -dc FILE"},
	{0, "PK\x03\x04", "a zip archive", "unzip -p FILE MEMBER"},
	{257, "ustar\x00", "a tar archive", "tar -xOf FILE MEMBER"},
	{257, "ustar  \x00", "a tar archive", "tar -xOf FILE MEMBER"},
}

// maxDisorder is how far the uptime of a message can lie before that of the previous one in the same boot. Processors
// take their timestamps independently.
const maxDisorder = 10 * time.Second

// lastBoot converts the entries of the last boot to lines. Without uptimes, it counts from the first time of day.
// Messages without any time are a millisecond apart.
func lastBoot(entries []entry) *Saved {
	s := &Saved{Unrecognised: true}
	var previous entry
	var now time.Duration
	var origin time.Time
	for i, e := range entries {
		if i > 0 && (e.boot != previous.boot || e.uptime >= 0 && e.uptime < previous.uptime-maxDisorder || e.uptime < 0 && isBanner(e.text)) {
			s.lines, now, origin = nil, 0, time.Time{}
			s.EarlierBoots++
		}
		switch {
		case e.uptime >= 0:
			now = e.uptime
		case e.wall.IsZero():
			now += cmp.Or(e.delta, time.Millisecond)
		case origin.IsZero() || e.wall.Before(origin): // a year has started, or the clock was set back
			now += time.Second
			origin = e.wall.Add(-now)
		default:
			now = max(now, e.wall.Sub(origin))
		}
		s.Unrecognised = s.Unrecognised && e.doubtful
		s.lines, previous = append(s.lines, line{at: now, priority: e.priority, text: []byte(e.text)}), e
	}
	return s
}

// isBanner reports whether a message is the first of a boot.
func isBanner(text string) bool { return strings.HasPrefix(text, "Linux version ") }
