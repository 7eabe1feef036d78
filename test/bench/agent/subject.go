package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"github.com/fettle-dev/fettle/test/machines"
)

// subject is a measured process. Its PID is in the benchmark's PID namespace.
type subject struct {
	name string
	pid  int
	proc procfs.Proc

	resident, anonymous []int64 // bytes, one entry per sample
	cpuStart, cpuEnd    float64 // CPU seconds
	// CPU seconds of the children that have exited.
	childrenStart, childrenEnd float64
	// Read and write system calls since the process started.
	callsStart, callsEnd uint64
	threads, files       int // at the last sample
	forks                int
}

// subjectOf finds the main process of a unit in a machine. Each machine has a separate PID namespace, so the process is
// identified by its innermost PID together with its namespace.
func subjectOf(ctx context.Context, m *machines.Machine, name, unit string) (*subject, error) {
	inner, err := m.Exec(ctx, "systemctl", "show", "--property=MainPID", "--value", unit)
	if err != nil {
		return nil, err
	}
	inner = strings.TrimSpace(inner)
	namespace, err := m.Exec(ctx, "readlink", "/proc/"+inner+"/ns/pid")
	if err != nil {
		return nil, err
	}
	statuses, err := filepath.Glob("/proc/[0-9]*/status")
	if err != nil {
		return nil, err
	}
	for _, path := range statuses {
		content, err := os.ReadFile(path)
		if err != nil {
			continue // the process has exited
		}
		ids := strings.Fields(field(string(content), "NSpid:"))
		if len(ids) < 2 || ids[len(ids)-1] != inner {
			continue
		}
		if link, err := os.Readlink(filepath.Join(filepath.Dir(path), "ns/pid")); err != nil || link != strings.TrimSpace(namespace) {
			continue
		}
		pid, err := strconv.Atoi(ids[0])
		if err != nil {
			return nil, err
		}
		proc, err := procfs.NewProc(pid)
		return &subject{name: name, pid: pid, proc: proc}, err
	}
	return nil, fmt.Errorf("unit %s has no process %s with PID %s", unit, name, inner)
}

func field(status, name string) string {
	for line := range strings.Lines(status) {
		if value, ok := strings.CutPrefix(line, name); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

func (s *subject) start() (err error) {
	if s.cpuStart, err = s.cpuSeconds(); err != nil {
		return err
	}
	stat, err := s.proc.Stat()
	if err != nil {
		return err
	}
	s.childrenStart = childrenSeconds(stat)
	s.callsStart, err = s.calls()
	return err
}

func childrenSeconds(stat procfs.ProcStat) float64 {
	const ticksPerSecond = 100
	return float64(stat.CUTime+stat.CSTime) / ticksPerSecond
}

// cpuSeconds sums the scheduler's statistics of the threads. The 10 ms ticks in /proc/PID/stat are too coarse for an idle agent.
func (s *subject) cpuSeconds() (float64, error) {
	threads, err := procfs.AllThreads(s.pid)
	var total uint64
	for _, thread := range threads {
		if stat, err := thread.Schedstat(); err == nil { // a thread may have exited
			total += stat.RunningNanoseconds
		}
	}
	return float64(total) / 1e9, err
}

func (s *subject) calls() (uint64, error) {
	counted, err := s.proc.IO()
	return counted.SyscR + counted.SyscW, err
}

func (s *subject) sample() error {
	stat, err := s.proc.Stat()
	if err != nil {
		return fmt.Errorf("%s has exited: %w", s.name, err)
	}
	memory, err := s.proc.ProcSMapsRollup()
	if err != nil {
		return err
	}
	status, err := s.proc.NewStatus()
	if err != nil {
		return err
	}
	if s.callsEnd, err = s.calls(); err != nil {
		return err
	}
	if s.cpuEnd, err = s.cpuSeconds(); err != nil {
		return err
	}
	s.threads = stat.NumThreads
	s.childrenEnd = childrenSeconds(stat)
	s.resident = append(s.resident, int64(memory.Rss))
	s.anonymous = append(s.anonymous, int64(status.RssAnon))
	s.files, err = s.proc.FileDescriptorsLen()
	return err
}

func (s *subject) cpuTime() time.Duration {
	return time.Duration((s.cpuEnd - s.cpuStart) * float64(time.Second))
}

func median(values []int64) int64 {
	sorted := slices.Sorted(slices.Values(values))
	return sorted[len(sorted)/2]
}

func maximum(values []int64) int64 { return slices.Max(values) }
