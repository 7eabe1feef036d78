package kernellog

import (
	"regexp"
	"strings"
	"sync"
	"time"
)

// trace is the kernel's report of a task that makes no progress, with what its stack shows so far.
type trace struct {
	// Name and ID are empty until the report of a hard lockup has named its task.
	Name string `json:"name"`
	ID   string `json:"id"`
	// Spins is true for a locked CPU, and false for a hung task.
	Spins bool `json:"spins,omitempty"`
	// Header is the first line of the report, and At is its time.
	Header string        `json:"header"`
	At     time.Duration `json:"at"`
	// Frame is the innermost frame in NVIDIA's modules, or empty.
	Frame string `json:"frame,omitempty"`
	// OnServer is true if a frame is in a network filesystem.
	OnServer bool `json:"onServer,omitempty"`
	// InStack is true after the line that precedes the frames.
	InStack bool `json:"inStack,omitempty"`
}

// traceTexts has a part of each line that nextTrace reads.
var traceTexts = append([]string{
	"INFO: task ", "BUG: soft lockup", "hard LOCKUP", " Comm: ", "Call Trace:", "Call trace:", "</TASK>", " [nvidia", "fuse_",
}, networkModules...)

// lazyRegexp compiles an expression at its first use. A healthy host logs no trace, and the agent has little memory to spare.
func lazyRegexp(source string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(source) })
}

var (
	hungHeader = lazyRegexp(`^INFO: task (.+):(\d+) blocked `)
	lockHeader = lazyRegexp(`^(?:(?:NMI )?watchdog: )?(?:CPU\d+: )?(?:BUG: soft lockup - CPU#\d+ stuck for \d+s! \[(.+):(\d+)\]|Watchdog detected hard LOCKUP on cpu \d)`)
	// runningTask precedes the registers of a CPU.
	runningTask = lazyRegexp(`^CPU: \d+ (?:UID: \d+ )?PID: (\d+) Comm: (.+?) (?:Kdump|Tainted|Not tainted)`)
	// frameLine does not match a stale frame, which starts with "?". The first group is set for the instruction pointer of x86 or ARM.
	// A build ID can follow the name of the module.
	frameLine = lazyRegexp(`^(RIP: \w+:|pc : )?([\w.]+)\+0x[0-9a-f]+/0x[0-9a-f]+(?: \[(\w+))?`)
	// driverModule leaves out nvidia_fs, whose calls wait for storage.
	driverModule = lazyRegexp(`^nvidia(?:_uvm|_modeset|_drm|_peermem|_vgpu_vfio)?$`)
)

// nextTrace applies a line of the log to the open trace, which may be nil. It returns the trace that is open after that line. Before
// Linux 5.16 no line ends a stack, so the start of another one does.
func nextTrace(open *trace, line string, at time.Duration) *trace {
	line = strings.TrimSpace(line)
	if match := hungHeader().FindStringSubmatch(line); match != nil {
		return newTrace(line, match[1], match[2], at)
	}
	if match := lockHeader().FindStringSubmatch(line); match != nil {
		t := newTrace(line, match[1], match[2], at)
		t.Spins = true
		return t
	}
	startsStack := strings.EqualFold(line, "Call Trace:")
	if open == nil || (at-open.At).Abs() > traceDelay || line == "</TASK>" || startsStack && open.InStack {
		return nil
	}
	open.InStack = open.InStack || startsStack
	if match := runningTask().FindStringSubmatch(line); match != nil && open.ID == "" {
		open.ID = strings.Clone(match[1])
		open.Name = strings.Clone(match[2])
	}
	if match := frameLine().FindStringSubmatch(line); match != nil {
		if isPointer := match[1] != ""; isPointer != open.InStack { // a later pointer may be that of the next report
			open.addFrame(match[2], match[3])
		}
	}
	return open
}

// newTrace copies the strings, which point into the reader's buffer.
func newTrace(header, name, id string, at time.Duration) *trace {
	return &trace{Header: strings.Clone(header), Name: strings.Clone(name), ID: strings.Clone(id), At: at}
}

func (t *trace) addFrame(function, module string) {
	if t.Frame == "" && driverModule().MatchString(module) {
		t.Frame = function + " [" + module + "]"
	}
	t.OnServer = t.OnServer || strings.HasPrefix(function, "fuse_")
	for _, start := range networkModules {
		t.OnServer = t.OnServer || strings.HasPrefix(" ["+module, start)
	}
}
