package kernel

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the process-ids check.
const (
	ProcessIDsExhausted  = "ProcessIDsExhausted"
	ProcessIDsLow        = "ProcessIDsLow"
	ProcessIDsUnreadable = "ProcessIDsUnreadable"
)

// processIDsReasons is part of the public API.
var processIDsReasons = reasons.Table{
	{Name: ProcessIDsExhausted, Severity: reasons.Fatal, Closes: true, Description: "almost no process IDs are left for new processes and threads", Action: "find the process with many threads (ps -eLf, or pids.current under /sys/fs/cgroup), then stop it or raise the limit named in the message"},
	{Name: ProcessIDsLow, Severity: reasons.Degraded, Description: "process IDs for new processes and threads are running low", Action: "find the process with many threads before the IDs run out: ps -eLf, or pids.current under /sys/fs/cgroup"},
	{Name: ProcessIDsUnreadable, Severity: reasons.Unknown, Description: "the number of threads or its limit could not be read", Action: "see the message; the agent needs the host's /proc and /sys"},
}

// ProcessIDsOptions configures the process-ids check. A threshold of 0 is disabled.
type ProcessIDsOptions struct {
	DegradedPercent int      `key:"degradedPercent" doc:"percentage of the limit in use at which the check is degraded; 0 disables it" min:"0" max:"100"`
	FatalPercent    int      `key:"fatalPercent" doc:"percentage of the limit in use at which the check is fatal; 0 disables it" min:"0" max:"100"`
	Cgroups         []string `key:"cgroups" doc:"cgroups whose pids.max limit is also checked if it is set, as paths relative to the cgroup root"`
}

func (o ProcessIDsOptions) thresholds() thresholds {
	return thresholds{low: o.DegradedPercent, exhausted: o.FatalPercent}
}

// Validate reports a fatal threshold below the degraded threshold, and cgroup paths that are not clean relative paths.
func (o ProcessIDsOptions) Validate(report func(what, allowed string, keys ...string)) {
	o.thresholds().validate(report)
	for i, group := range o.Cgroups {
		if group == "" || path.Clean("/"+group) != "/"+group {
			report(fmt.Sprintf("%q is not a valid cgroup path", group), `a path without ".." and without leading or trailing slashes, e.g. kubepods.slice`, fmt.Sprintf("cgroups[%d]", i))
		}
	}
}

// ProcessIDs is the "process-ids" check. It verifies that processes and threads can still be started.
//
// Each thread uses one ID. The host's thread count is the second half of the fourth field of /proc/loadavg. Its limit
// is the smaller of kernel.pid_max and kernel.threads-max. Since Linux 6.14, each PID namespace has a separate pid_max,
// and a container without hostPID cannot read the host's. In that case only threads-max and the cgroup limits are
// meaningful.
//
// When the kubelet reserves process IDs, it sets pids.max on the parent cgroup of all pods. Pods can then reach their
// limit before the host does. Both cgroup v1 and v2 are supported.
var ProcessIDs = probes.Define(probes.Kind{
	Name:        "process-ids",
	Condition:   "fettle.dev/KernelReady",
	Description: "Compares the number of threads with the kernel's limits and with the limits of selected cgroups.",
	Reads:       "/proc/loadavg, pid_max, threads-max, and pids.current and pids.max of cgroups",
	Needs:       "the host's /proc and /sys",
	Costs:       "a few small files, regardless of the number of processes",
	Reasons:     processIDsReasons,
	Interval:    30 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 2},
}, func() ProcessIDsOptions {
	return ProcessIDsOptions{DegradedPercent: 80, FatalPercent: 95, Cgroups: []string{"kubepods.slice", "kubepods", "system.slice"}}
}, func(env probes.Env, o ProcessIDsOptions) probes.Probe {
	return &processIDsProbe{host: env.Host, ProcessIDsOptions: o, levels: map[string]level{}}
})

type processIDsProbe struct {
	host *hostfs.Root
	ProcessIDsOptions
	levels map[string]level // from the previous run, by limit name
}

// pidUsage is the number of process IDs in use under one limit.
type pidUsage struct {
	usage
	// name identifies the limit in messages, e.g. "kernel.pid_max".
	name string
}

func (p *processIDsProbe) Run(context.Context) health.Result {
	all, err := p.read()
	if err != nil {
		return probes.ResultFor(processIDsReasons, ProcessIDsUnreadable, "%v", err)
	}
	return p.evaluate(all)
}

func (p *processIDsProbe) read() ([]pidUsage, error) {
	hostWide, err := readThreads(proc{p.host})
	if err != nil {
		return nil, err
	}
	all := []pidUsage{hostWide}
	for _, group := range p.Cgroups {
		used, limit, err := readPids(p.host, group)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue // the cgroup does not exist or has no pids controller
		case err != nil:
			return nil, err
		}
		all = append(all, pidUsage{usage: usage{used, limit}, name: "pids.max of cgroup " + group})
	}
	return all, nil
}

func readThreads(p proc) (pidUsage, error) {
	text, err := p.read("loadavg")
	if err != nil {
		return pidUsage{}, err
	}
	threads, err := parseThreadCount(text)
	if err != nil {
		return pidUsage{}, err
	}
	pidMax, err := p.readUint("sys/kernel/pid_max")
	if err != nil {
		return pidUsage{}, err
	}
	threadsMax, err := p.readUint("sys/kernel/threads-max")
	if err != nil {
		return pidUsage{}, err
	}
	if threadsMax < pidMax {
		return pidUsage{usage: usage{threads, threadsMax}, name: "kernel.threads-max"}, nil
	}
	return pidUsage{usage: usage{threads, pidMax}, name: "kernel.pid_max"}, nil
}

// parseThreadCount returns the total from the "running/total" field of /proc/loadavg.
func parseThreadCount(line string) (uint64, error) {
	fields := strings.Fields(line)
	if len(fields) == 5 {
		if _, all, found := strings.Cut(fields[3], "/"); found {
			return parseUint("/proc/loadavg", all)
		}
	}
	return 0, fmt.Errorf("/proc/loadavg: unexpected format %q", line)
}

// readPids returns a cgroup's thread count and limit. A limit of 0 means unlimited.
func readPids(host *hostfs.Root, group string) (used, limit uint64, err error) {
	read := func(name string) (text, file string, err error) {
		for _, hierarchy := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/pids"} { // cgroup v2, then v1
			file = path.Join(hierarchy, group, name)
			var content []byte
			if content, err = host.ReadFile(file); !errors.Is(err, fs.ErrNotExist) {
				return strings.TrimSpace(string(content)), file, err
			}
		}
		return "", file, err
	}
	text, file, err := read("pids.max")
	if err != nil || text == "max" {
		return 0, 0, err
	}
	if limit, err = parseUint(file, text); err != nil {
		return 0, 0, err
	}
	if text, file, err = read("pids.current"); err != nil {
		return 0, 0, err
	}
	used, err = parseUint(file, text)
	return used, limit, err
}

// evaluate returns the result for the worst level among all limits.
func (p *processIDsProbe) evaluate(all []pidUsage) health.Result {
	names := map[level][]string{}
	for _, t := range all {
		at := p.thresholds().evaluate(p.levels[t.name], t.usage)
		p.levels[t.name] = at
		names[at] = append(names[at], t.name)
	}
	switch {
	case len(names[exhausted]) > 0:
		return probes.ResultFor(processIDsReasons, ProcessIDsExhausted, "at least %d%% of %s is in use", p.FatalPercent, strings.Join(names[exhausted], " and of "))
	case len(names[low]) > 0:
		return probes.ResultFor(processIDsReasons, ProcessIDsLow, "at least %d%% of %s is in use", p.DegradedPercent, strings.Join(names[low], " and of "))
	}
	return probes.OK("processes and threads can be started")
}
