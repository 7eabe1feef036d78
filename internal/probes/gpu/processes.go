package gpu

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-processes check.
const (
	GPUProcessStuck     = "GPUProcessStuck"
	ProcessesUnreadable = "ProcessesUnreadable"
)

// processesReasons are part of the public API.
var processesReasons = reasons.Table{
	{Name: GPUProcessStuck, Severity: reasons.Degraded, Description: "a process that uses a GPU or belongs to the driver is stuck in an uninterruptible system call", Diagnosis: "check /proc/PID/stack of the process named in the message, and search dmesg for NVRM and Xid", Remedy: reasons.Reboot("a reboot is usually required")},
	{Name: ProcessesUnreadable, Severity: reasons.Unknown, Description: "the host's processes could not be read", Action: "see the message; the agent needs the host's /proc"},
	gpuNotSampled, pciUnreadable,
}

// ProcessesOptions configures the gpu-processes check.
type ProcessesOptions struct {
	StuckAfter time.Duration `key:"stuckAfter" doc:"how long a thread must stay in uninterruptible sleep (state D) to count as stuck" min:"1s" max:"24h"`
}

// Processes is the "gpu-processes" check. It detects GPU-related processes that are stuck in the kernel.
//
// It gets the compute processes from NVML and checks /proc for state D in all their threads, and in every process whose
// name starts with nvidia. Kernel threads are skipped, because some of the driver's sleep in state D by design. PIDs
// refer to the host's PID namespace.
var Processes = probes.Define(probes.Kind{
	Name:        "gpu-processes",
	Condition:   condition,
	Description: "Detects processes that use a GPU or belong to the driver and are stuck in the kernel.",
	Reads:       "the processes on each GPU from NVML, and their states under /proc",
	Needs:       "the same as gpu-nvml, and the host's /proc",
	Costs:       "one small file read for each thread on a GPU, each new process and a tenth of the others; it shares the sample of gpu-nvml",
	Reasons:     processesReasons,
	Interval:    60 * time.Second,
	Timeout:     sampleTimeout,
	Thresholds:  health.Thresholds{Failure: 1, Success: 2},
	DependsOn:   []string{checkNVML},
}, func() ProcessesOptions { return ProcessesOptions{StuckAfter: 5 * time.Minute} }, func(env probes.Env, o ProcessesOptions) probes.Probe {
	return &processesProbe{sampler: &sampler{machine: env.NVIDIA}, host: env.Host, ProcessesOptions: o}
})

type processesProbe struct {
	*sampler
	host *hostfs.Root
	ProcessesOptions
	// blocked maps each thread in state D to the time since which every run has found it in that state.
	blocked map[thread]time.Time
	// unrelated has the processes that did not belong to the driver when they were last read. runs counts the runs.
	unrelated map[int]bool
	runs      int
}

// rereadEvery is the number of runs after which an unrelated process is read again, because it may have executed another binary.
const rereadEvery = 10

// thread identifies a thread. The start time, in ticks since boot, distinguishes it from a later thread with the same
// ID.
type thread struct {
	id        int
	startTime string
}

// task is a thread with its name and state.
type task struct {
	thread
	name            string
	uninterruptible bool // state D
	kernelThread    bool // PF_KTHREAD is set
}

func (p *processesProbe) Run(ctx context.Context) health.Result {
	sample, earlyResult := p.sample(ctx)
	if earlyResult != nil {
		return *earlyResult
	}
	tasks, err := p.listTasks(sample.Devices)
	if err != nil {
		return probes.ResultFor(processesReasons, ProcessesUnreadable, "%v", err)
	}
	return unknownIfCallsFailed(processesReasons, p.evaluate(tasks, time.Now()), sample.Devices, "nvmlDeviceGetComputeRunningProcesses")
}

// evaluate tracks the threads in state D and reports those that have been in it for at least StuckAfter.
func (p *processesProbe) evaluate(tasks []task, now time.Time) health.Result {
	blocked, stuck := map[thread]time.Time{}, []string{}
	for _, t := range tasks {
		if !t.uninterruptible || t.kernelThread {
			continue
		}
		since, before := p.blocked[t.thread]
		if !before {
			since = now
		}
		blocked[t.thread] = since
		if now.Sub(since) >= p.StuckAfter {
			stuck = append(stuck, fmt.Sprintf("%s (%d)", t.name, t.id))
		}
	}
	p.blocked = blocked
	if len(stuck) > 0 {
		return probes.ResultFor(processesReasons, GPUProcessStuck, "stuck in the kernel for %s or longer: %s", p.StuckAfter, joinSorted(stuck))
	}
	return probes.OK("no GPU process is stuck")
}

// listTasks returns the threads to check. It skips those that exit while they are being read.
func (p *processesProbe) listTasks(devices []protocol.Device) ([]task, error) {
	entries, err := p.host.ReadDir("/proc")
	if err != nil {
		return nil, err
	}
	var gpuPIDs []int
	for _, d := range devices {
		gpuPIDs = append(gpuPIDs, d.Processes...)
	}
	var found []task
	skip := p.unrelated
	p.unrelated = make(map[int]bool, len(skip))
	p.runs++
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if slices.Contains(gpuPIDs, pid) {
			threads, err := p.listThreads(pid)
			if err != nil {
				return nil, err
			}
			found = append(found, threads...)
			continue
		}
		if skip[pid] && (pid+p.runs)%rereadEvery != 0 {
			p.unrelated[pid] = true
			continue
		}
		t, err := p.readTask(fmt.Sprintf("/proc/%d/stat", pid))
		switch {
		case isGone(err):
		case err != nil:
			return nil, err
		case strings.HasPrefix(t.name, "nvidia"):
			found = append(found, t)
		default:
			p.unrelated[pid] = true
		}
	}
	return found, nil
}

func (p *processesProbe) listThreads(pid int) ([]task, error) {
	dir := fmt.Sprintf("/proc/%d/task", pid)
	entries, err := p.host.ReadDir(dir)
	if isGone(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var found []task
	for _, e := range entries {
		t, err := p.readTask(dir + "/" + e.Name() + "/stat")
		switch {
		case isGone(err):
		case err != nil:
			return nil, err
		default:
			found = append(found, t)
		}
	}
	return found, nil
}

func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) }

func (p *processesProbe) readTask(path string) (task, error) {
	content, err := p.host.ReadFile(path)
	if err != nil {
		return task{}, err
	}
	t, err := parseStat(content)
	if err != nil {
		return task{}, fmt.Errorf("%s: %w", path, err)
	}
	return t, nil
}

// Indexes of the proc_pid_stat(5) fields that follow the name, and the PF_KTHREAD bit of the flags field.
const (
	statState     = 0
	statFlags     = 6
	statStartTime = 19
	flagKThread   = 0x00200000
)

// parseStat parses a /proc/PID/stat file. The name is in parentheses and may contain any character.
func parseStat(content []byte) (task, error) {
	opening, closing := bytes.IndexByte(content, '('), bytes.LastIndexByte(content, ')')
	if opening < 0 || closing < opening {
		return task{}, errors.New("invalid process stat format")
	}
	id, err := strconv.Atoi(string(bytes.TrimSpace(content[:opening])))
	fields := strings.Fields(string(content[closing+1:]))
	if err != nil || len(fields) <= statStartTime {
		return task{}, errors.New("invalid process stat format")
	}
	flags, err := strconv.ParseUint(fields[statFlags], 10, 64)
	if err != nil {
		return task{}, errors.New("invalid process stat format")
	}
	return task{
		id: id, startTime: fields[statStartTime], name: string(content[opening+1 : closing]),
		uninterruptible: fields[statState] == "D", kernelThread: flags&flagKThread != 0,
	}, nil
}
