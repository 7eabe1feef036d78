package custom

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/probes"
)

// FilePatternOptions configures a file-pattern check.
type FilePatternOptions struct {
	Path            string   `key:"path" doc:"log file on the host" is:"abspath"`
	Message         Pattern  `key:"message" doc:"regular expression whose last group is the message in a line; other lines are ignored; empty: the whole line"`
	Timestamp       Pattern  `key:"timestamp" doc:"regular expression whose last group is the time in a line; empty: lines from before the check's first run are ignored"`
	TimestampFormat string   `key:"timestampFormat" doc:"layout of that time as in Go, e.g. Jan _2 15:04:05; without a zone, the host's applies"`
	Skip            []string `key:"skip" doc:"ignore lines that contain one of these texts"`
	PatternOptions
}

// Validate reports missing or conflicting options.
func (o FilePatternOptions) Validate(report func(what, allowed string, keys ...string)) {
	if o.Path == "" {
		report("is required", "an absolute path, e.g. /var/log/kern.log", "path")
	}
	if (o.Timestamp == "") != (o.TimestampFormat == "") {
		report("must be set together with timestampFormat", "both, or neither", "timestamp", "timestampFormat")
	}
	o.PatternOptions.Validate(report)
}

// FilePattern is the "file-pattern" check kind. It reports lines in a log file that match a user-defined pattern.
//
// Each run reads the lines since the previous run. The first run reads those of this boot in the last 8 MiB, if the
// lines have timestamps. A file that was replaced or truncated is read from its start, so lines are missed if they are
// rotated away before the next run. The check does not apply while the file does not exist.
// Counts are kept until the host reboots.
var FilePattern = probes.Define(probes.Kind{
	Name:        "file-pattern",
	Condition:   health.AggregateType,
	Description: "Watches a log file on the host for lines that match a pattern.",
	Reads:       "the new lines of the file",
	Needs:       "permission to read the file",
	Costs:       "one match per new line",
	Reasons:     polledReasons,
	Interval:    10 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
	Template:    true,
}, func() FilePatternOptions { return FilePatternOptions{PatternOptions: defaultPatternOptions()} }, func(env probes.Env, o FilePatternOptions) probes.Probe {
	f := logFile{FilePatternOptions: o, host: env.Host, message: o.Message.compile(), timestamp: o.Timestamp.compile()}
	source := strings.Join(append([]string{fmt.Sprint("file ", o.Path, " ", o.Message)}, o.Skip...), "\n")
	return newPolledLog(env, o.PatternOptions, o.Path, source, f.read)
})

var errNoLogFile = errors.New("the log file does not exist")

// maxHistory is how many bytes of a log file the first run reads.
const maxHistory = 8 << 20

// logFile reads a log file. Its position is the inode and the offset.
type logFile struct {
	FilePatternOptions
	host               *hostfs.Root
	message, timestamp *regexp.Regexp
}

func (f logFile) read(ctx context.Context, position string, now, _ time.Duration, each func(kmsg.Record)) (string, error) {
	info, err := f.host.Stat(f.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "0 0", errNoLogFile
	case err != nil:
		return position, err
	case !info.Mode().IsRegular():
		return position, fmt.Errorf("%s is not a regular file", f.Path)
	}
	file, err := f.host.Open(f.Path)
	if err != nil {
		return position, err
	}
	defer file.Close()
	var inode, before uint64
	var offset int64
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		inode = st.Ino
	}
	writtenAt := func(string) time.Duration { return now }
	switch _, err := fmt.Sscan(position, &before, &offset); {
	case err != nil && f.Timestamp == "":
		offset = info.Size()
	case err != nil:
		offset, writtenAt = max(info.Size()-maxHistory, 0), f.clock(now)
	case before != inode || offset > info.Size():
		offset = 0
	}
	lines := bufio.NewReaderSize(io.NewSectionReader(file, offset, info.Size()-offset), int(min(info.Size()-offset+1, maxLogLine)))
	for overlong := false; ctx.Err() == nil; {
		line, err := lines.ReadSlice('\n')
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			if errors.Is(err, io.EOF) { // an unfinished line is read again
				err = nil
			}
			return fmt.Sprint(inode, offset), err
		}
		offset += int64(len(line))
		if err == nil && !overlong {
			f.deliver(strings.TrimRight(string(line), "\r\n"), writtenAt, each)
		}
		overlong = err != nil
	}
	return fmt.Sprint(inode, offset), nil
}

func (f logFile) deliver(line string, writtenAt func(string) time.Duration, each func(kmsg.Record)) {
	if slices.ContainsFunc(f.Skip, func(text string) bool { return strings.Contains(line, text) }) {
		return
	}
	message := line
	if f.Message != "" {
		message = lastGroup(f.message, line)
	}
	if at := writtenAt(line); message != "" && at > 0 {
		each(kmsg.Record{At: at, Text: message})
	}
}

// clock returns a function that converts the timestamp in a line to the time since boot. The result is not positive for
// a line from before the boot or without a valid timestamp.
func (f logFile) clock(now time.Duration) func(line string) time.Duration {
	zone, wall := time.UTC, time.Now()
	if data, err := f.host.ReadFile("/etc/localtime"); err == nil {
		if loaded, err := time.LoadLocationFromTZData("host", data); err == nil {
			zone = loaded
		}
	}
	return func(line string) time.Duration {
		at, err := time.ParseInLocation(f.TimestampFormat, lastGroup(f.timestamp, line), zone)
		if err != nil {
			return 0
		}
		if at.Year() == 0 { // syslog omits the year
			if at = at.AddDate(wall.In(zone).Year(), 0, 0); at.After(wall.Add(time.Minute)) {
				at = at.AddDate(-1, 0, 0)
			}
		}
		return now - max(wall.Sub(at), 0)
	}
}

// lastGroup returns the last group of a match, the whole match if there is no group, or "" if there is no match.
func lastGroup(re *regexp.Regexp, text string) string {
	if groups := re.FindStringSubmatch(text); groups != nil {
		return groups[len(groups)-1]
	}
	return ""
}
