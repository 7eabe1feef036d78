package kernel

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the file-handles check.
const (
	FileHandlesExhausted  = "FileHandlesExhausted"
	FileHandlesLow        = "FileHandlesLow"
	FileHandlesUnreadable = "FileHandlesUnreadable"
)

// fileHandlesReasons is part of the public API.
var fileHandlesReasons = reasons.Table{
	{Name: FileHandlesExhausted, Severity: reasons.Fatal, Closes: true, Description: "the host has almost no file handles left for files and sockets", Action: "find the processes with many open files (lsof, /proc/PID/fd), or raise fs.file-max"},
	{Name: FileHandlesLow, Severity: reasons.Degraded, Description: "the host is running low on file handles for files and sockets", Action: "find the processes with many open files (lsof, /proc/PID/fd), or raise fs.file-max, before the handles run out"},
	{Name: FileHandlesUnreadable, Severity: reasons.Unknown, Description: "the number of open files or its limit could not be read", Action: "see the message; the agent needs the host's /proc"},
}

// FileHandlesOptions configures the file-handles check. A threshold of 0 is disabled.
type FileHandlesOptions struct {
	DegradedPercent int `key:"degradedPercent" doc:"percentage of fs.file-max in use at which the check is degraded; 0 disables it" min:"0" max:"100"`
	FatalPercent    int `key:"fatalPercent" doc:"percentage of fs.file-max in use at which the check is fatal; 0 disables it" min:"0" max:"100"`
}

func (o FileHandlesOptions) thresholds() thresholds {
	return thresholds{low: o.DegradedPercent, exhausted: o.FatalPercent}
}

// Validate reports a fatal threshold that is below the degraded threshold.
func (o FileHandlesOptions) Validate(report func(what, allowed string, keys ...string)) {
	o.thresholds().validate(report)
}

// FileHandles is the "file-handles" check. It verifies that files and sockets can still be opened.
//
// It reads /proc/sys/fs/file-nr, which holds the number of allocated handles, the number of those that are free (always
// 0 since Linux 2.6), and fs.file-max. Processes with CAP_SYS_ADMIN may exceed that limit. All others fail with ENFILE.
var FileHandles = probes.Define(probes.Kind{
	Name:        "file-handles",
	Condition:   "fettle.dev/KernelReady",
	Description: "Compares the number of open files and sockets with the kernel's limit.",
	Reads:       "/proc/sys/fs/file-nr",
	Needs:       "the host's /proc",
	Costs:       "one small file",
	Reasons:     fileHandlesReasons,
	Interval:    30 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 2},
}, func() FileHandlesOptions {
	return FileHandlesOptions{DegradedPercent: 80, FatalPercent: 95}
}, func(env probes.Env, o FileHandlesOptions) probes.Probe {
	return &fileHandlesProbe{proc: proc{env.Host}, FileHandlesOptions: o}
})

type fileHandlesProbe struct {
	proc proc
	FileHandlesOptions
	level level // from the previous run
}

func (p *fileHandlesProbe) Run(context.Context) health.Result {
	text, err := p.proc.read("sys/fs/file-nr")
	if err != nil {
		return probes.ResultFor(fileHandlesReasons, FileHandlesUnreadable, "%v", err)
	}
	open, err := parseFileNr(text)
	if err != nil {
		return probes.ResultFor(fileHandlesReasons, FileHandlesUnreadable, "%v", err)
	}
	return p.evaluate(open)
}

func parseFileNr(text string) (usage, error) {
	const path = "/proc/sys/fs/file-nr"
	var n [3]uint64
	fields := strings.Fields(text)
	if len(fields) != len(n) {
		return usage{}, fmt.Errorf("%s: unexpected format %q", path, text)
	}
	for i, field := range fields {
		var err error
		if n[i], err = parseUint(path, field); err != nil {
			return usage{}, err
		}
	}
	return usage{used: n[0] - min(n[1], n[0]), limit: n[2]}, nil
}

func (p *fileHandlesProbe) evaluate(open usage) health.Result {
	p.level = p.thresholds().evaluate(p.level, open)
	switch p.level {
	case exhausted:
		return probes.ResultFor(fileHandlesReasons, FileHandlesExhausted, "at least %d%% of fs.file-max is in use", p.FatalPercent)
	case low:
		return probes.ResultFor(fileHandlesReasons, FileHandlesLow, "at least %d%% of fs.file-max is in use", p.DegradedPercent)
	}
	return probes.OK("files and sockets can be opened")
}
