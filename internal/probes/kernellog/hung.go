package kernellog

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
)

// hungTask extracts the name and PID of a hung task.
var hungTask = tally.NewPattern(`^INFO: task (?P<object>.+:\d+) blocked `)

// stillHungTasks returns the hung tasks that the kernel has stopped reporting but that are still blocked. It clears the
// faults of the others, so that a task that later blocks briefly is not mistaken for a hung one.
func stillHungTasks(log *Log, host *hostfs.Root, now time.Duration) (ongoing []tally.Fault) {
	all, _ := log.activeAt(0)
	for _, f := range all {
		switch reason := kernelRules[f.Rule].Reason; {
		case reason != CriticalTaskHung && reason != TaskHung, now-f.Last <= hungWithin:
		case isAnyBlocked(host, f):
			ongoing = append(ongoing, f)
		default:
			log.Resolve(f)
		}
	}
	return ongoing
}

// isAnyBlocked reports whether one of the tasks that share a fault is blocked.
func isAnyBlocked(host *hostfs.Root, f tally.Fault) bool {
	return slices.ContainsFunc(tasksOf(f), func(t task) bool { return t.isBlocked(host) })
}

// task is a process or a thread, which has an unlisted directory in /proc.
type task struct{ name, id string }

// tasksOf returns the tasks that share a fault.
func tasksOf(f tally.Fault) (tasks []task) {
	for _, message := range append([]string{f.Text}, f.Recent...) {
		if both, ok := hungTask.Parse(message); ok {
			name, id, _ := strings.CutLast(both, ":")
			tasks = append(tasks, task{name: name, id: id})
		}
	}
	return tasks
}

// isBlocked reports whether the task is in state D, or its state cannot be read.
func (t task) isBlocked(host *hostfs.Root) bool {
	state, exists := t.state(host)
	return exists && (state == "D" || state == "")
}

// state returns the letter of the task's state, or "" if that cannot be read.
func (t task) state(host *hostfs.Root) (_ string, exists bool) {
	content, err := host.ReadFile("/proc/" + t.id + "/stat")
	if err != nil {
		return "", !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ESRCH)
	}
	// The name in proc_pid_stat(5) may be longer than in the log, and may contain any character.
	stat, named := strings.CutPrefix(string(content), t.id+" ("+t.name)
	fields := strings.SplitN(stat[strings.LastIndexByte(stat, ')')+1:], " ", 3)
	if !named || len(fields) < 3 || fields[0] != "" || fields[1] == "" {
		return "", false
	}
	return fields[1], true
}

// driverDaemons has the tasks of NVIDIA's driver, as the kernel truncates their names. The GPU Operator runs them in a pod.
var driverDaemons = []string{
	"nv_queue", "nvidia-modeset", "nvidia-persiste", "nvidia-powerd", "nvidia-gridd", "nvidia-topology", "nvidia-imex", "nvidia-vgpud", "nvidia-vgpu-mgr",
}

func isDriverDaemon(name string) bool {
	name, _, _ = strings.Cut(name, "/") // a kernel thread
	return slices.Contains(driverDaemons, name)
}

// belongsToNode reports whether a task is not a pod's. Any pod can give its processes the names of the node's.
func (t task) belongsToNode(host *hostfs.Root) bool {
	return isDriverDaemon(t.name) || !hostlayout.RunsInPod(host, t.id)
}
