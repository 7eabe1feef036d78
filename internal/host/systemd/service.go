package systemd

import (
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
)

// Service is a transient service that runs until its command exits, independently of the process that launched it. A
// zero limit means unlimited.
type Service struct {
	// Name includes the suffix .service. A second service with the same name cannot be launched while the first is
	// loaded.
	Name string
	// Argv is the command's absolute path and its arguments. No shell is involved.
	Argv        []string
	Description string
	// Limit is the maximum run time. StopLimit is the time between SIGTERM, sent only to the command, and SIGKILL, sent
	// to all its processes.
	Limit, StopLimit time.Duration
	// Fields are added to each of the service's journal entries. Names consist of upper-case letters, digits and '_'.
	Fields map[string]string
	// Slice is the service's slice, with the suffix .slice.
	Slice string

	// CPUQuota is the maximum CPU time per second.
	CPUQuota time.Duration
	// CPUWeight is the service's share of CPU time under contention, from 1 to 10000. systemd's default is 100.
	CPUWeight uint64
	// MemoryMax is the memory limit and MemoryLow the protected amount, in bytes.
	MemoryMax, MemoryLow uint64
	// TasksMax limits the number of processes and threads. Zero means systemd's default.
	TasksMax uint64
	// Rlimits replace systemd's default resource limits.
	Rlimits Rlimits

	// extraProperties is set only by tests.
	extraProperties []dbus.Property
}

func (s Service) properties() []dbus.Property {
	property := func(name string, value any) dbus.Property {
		return dbus.Property{Name: name, Value: godbus.MakeVariant(value)}
	}
	micros := func(d time.Duration) uint64 { return uint64(d / time.Microsecond) }
	all := []dbus.Property{
		dbus.PropDescription(s.Description),
		dbus.PropType("exec"), // the start fails if the command cannot be executed
		dbus.PropExecStart(escapeDollars(s.Argv), false),
		// A failed unit stays loaded until its result has been read.
		property("CollectMode", "inactive"),
		property("KillMode", "mixed"),
		// If the OOM killer kills part of a step, the step's exit status cannot be trusted.
		property("OOMPolicy", "kill"),
		property("StandardOutput", "journal"),
		property("StandardError", "journal"),
		// Disable journald's rate limit, because the command limits its own output. An interval of zero is documented
		// to do that, but some versions of systemd do not pass it to journald.
		property("LogRateLimitIntervalUSec", uint64(1)),
	}
	if len(s.Fields) > 0 {
		fields := make([][]byte, 0, len(s.Fields))
		for name, value := range s.Fields {
			fields = append(fields, []byte(name+"="+value))
		}
		slices.SortFunc(fields, slices.Compare)
		all = append(all, property("LogExtraFields", fields))
	}
	for _, limit := range []struct {
		name string
		is   uint64
	}{
		{"RuntimeMaxUSec", micros(s.Limit)},
		{"TimeoutStopUSec", micros(s.StopLimit)},
		{"CPUQuotaPerSecUSec", micros(s.CPUQuota)},
		{"CPUWeight", s.CPUWeight},
		{"MemoryMax", s.MemoryMax},
		{"MemoryLow", s.MemoryLow},
		{"TasksMax", s.TasksMax},
	} {
		if limit.is > 0 {
			all = append(all, property(limit.name, limit.is))
		}
	}
	if s.Slice != "" {
		all = append(all, dbus.PropSlice(s.Slice))
	}
	return slices.Concat(all, s.Rlimits.properties(), s.extraProperties)
}

// escapeDollars prevents systemd from expanding $NAME in arguments, which it does even without a shell.
func escapeDollars(argv []string) []string {
	out := []string{argv[0]}
	for _, a := range argv[1:] {
		out = append(out, strings.ReplaceAll(a, "$", "$$"))
	}
	return out
}
