package hostlayout

import (
	"errors"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// process is a process that runs as root in the host's PID namespace.
type process struct {
	name string
	args []string
	// dir is its directory in /proc.
	dir string
}

// lastFound maps a search to the directory in /proc where it last succeeded. It is only a hint, which saves listing all processes.
var lastFound sync.Map

// findProcess returns a process that has one of the names and, unless accept is nil, is accepted.
func findProcess(host *hostfs.Root, names []string, accept func(process) bool) (process, bool) {
	key := strings.Join(names, " ")
	try := func(dir string) (process, bool) {
		p, ok := readProcess(host, dir, names)
		return p, ok && (accept == nil || accept(p))
	}
	hint, _ := lastFound.Load(key)
	if dir, ok := hint.(string); ok {
		if p, found := try(dir); found {
			return p, true
		}
	}
	entries, _ := host.ReadDir("/proc") // without /proc there is no process to find
	for _, entry := range entries {
		if !isPID(entry.Name()) {
			continue
		}
		dir := path.Join("/proc", entry.Name())
		if p, found := try(dir); found {
			lastFound.Store(key, dir)
			return p, true
		}
	}
	return process{}, false
}

// rootOnHost matches the status of a process that runs as root in the host's PID namespace.
var rootOnHost = regexp.MustCompile(`(?ms)^Uid:\t0\t0\t.*^NSpid:\t\d+$`)

func readProcess(host *hostfs.Root, dir string, names []string) (process, bool) {
	comm, _ := host.ReadFile(dir + "/comm") // the process may have exited
	name := strings.TrimSpace(string(comm))
	if !slices.Contains(names, name) {
		return process{}, false
	}
	cmdline, err := host.ReadFile(dir + "/cmdline")
	if err != nil {
		return process{}, false
	}
	// Any pod or user can give a process this name, and the kubelet's flags select binaries that the agent runs. A host
	// tree that is not a live /proc may have no status files.
	status, err := host.ReadFile(dir + "/status")
	if _, exists := host.Stat(dir); !rootOnHost.Match(status) && (!errors.Is(err, fs.ErrNotExist) || exists != nil) {
		return process{}, false
	}
	return process{name: name, args: strings.Split(string(cmdline), "\x00"), dir: dir}, true
}

// values returns every value of a flag that has one of the names. The flag may have one dash or two.
func (p process) values(names ...string) (values []string) {
	for i, arg := range p.args {
		name, value, joined := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if !strings.HasPrefix(arg, "-") || !slices.Contains(names, name) {
			continue
		}
		if !joined && i+1 < len(p.args) {
			value = p.args[i+1]
		}
		values = append(values, value)
	}
	return values
}

// value returns the last value of a flag, or "" if the flag is absent.
func (p process) value(names ...string) string {
	values := p.values(names...)
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}
