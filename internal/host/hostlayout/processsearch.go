package hostlayout

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// Command identifies a process by the start of its name and, optionally, the end of any argument.
type Command struct {
	NamePrefix, ArgumentSuffix string
	// HostNetwork leaves out the processes of pods that have a network of their own.
	HostNetwork bool
}

// ProcessSearch finds a daemon on the host or in a pod. Any user can name a process, so a match proves no identity.
// The zero value is ready, and safe for concurrent use.
type ProcessSearch struct {
	// pid is the last match. It saves listing all processes.
	pid atomic.Pointer[string]
}

// Find reports whether one of the commands runs. known is false if the agent may not see all processes.
func (s *ProcessSearch) Find(host *hostfs.Root, commands ...Command) (running, known bool) {
	if pid := s.pid.Load(); pid != nil {
		if is, _ := runsCommand(host, *pid, commands); is { // the search reports an error
			return true, true
		}
	}
	entries, err := host.ReadDir("/proc")
	_, initErr := host.ReadFile("/proc/1/comm")
	known = err == nil && initErr == nil
	for _, entry := range entries {
		if !isPID(entry.Name()) {
			continue
		}
		is, err := runsCommand(host, entry.Name(), commands)
		if is {
			s.pid.Store(new(entry.Name()))
			return true, true
		}
		exited := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH)
		if err != nil && !exited {
			known = false
		}
	}
	return false, known
}

func isPID(name string) bool { return name[0] >= '0' && name[0] <= '9' }

// runsCommand compares the name first, because reading the command line of a stuck process can block.
func runsCommand(host *hostfs.Root, pid string, commands []Command) (bool, error) {
	name, err := host.ReadFile("/proc/" + pid + "/comm")
	i := slices.IndexFunc(commands, func(c Command) bool { return strings.HasPrefix(string(name), c.NamePrefix) })
	if err != nil || i < 0 || commands[i].HostNetwork && networkOf(host, pid) != networkOf(host, "1") {
		return false, err
	}
	args, err := host.ReadFile("/proc/" + pid + "/cmdline") // empty for a zombie
	return strings.Contains(string(args), commands[i].ArgumentSuffix+"\x00"), err
}

// networkOf identifies a process's network namespace by an inode below /proc/PID/net. Unlike /proc/PID/ns, that needs no
// privilege. It is 0 if unknown.
func networkOf(host *hostfs.Root, pid string) uint64 {
	info, err := host.Stat("/proc/" + pid + "/net/dev")
	if err != nil {
		return 0
	}
	return info.Sys().(*syscall.Stat_t).Ino
}
