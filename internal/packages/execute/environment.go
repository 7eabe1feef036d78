package execute

import (
	"context"
	"log/slog"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Units runs services on the host. It is implemented by *systemd.Bus.
type Units interface {
	Launch(ctx context.Context, s systemd.Service) (without []string, err error)
	Run(ctx context.Context, name string) (systemd.Run, error)
	Daemon(ctx context.Context, name string) (systemd.Daemon, error)
	Units(ctx context.Context, names ...string) ([]systemd.Unit, error)
	UnitsLike(ctx context.Context, pattern string) ([]systemd.Unit, error)
	Follow(ctx context.Context, units []string, changed func())
	Stop(ctx context.Context, name string) error
	Clear(ctx context.Context, name string) error
	Reboot(ctx context.Context) error
	ShutdownBlockers(ctx context.Context) ([]systemd.Inhibitor, error)
	ShuttingDown(ctx context.Context) (bool, error)
	FollowShutdown(ctx context.Context, notify func(down bool))
	HoldOffShutdown(ctx context.Context, why string) (release func(), err error)
}

// Environment is the host on which packages run.
type Environment struct {
	Host  *hostfs.Root
	Units Units
	// StateDir is the directory for the state file and for order and verdict files. It must have the same path on the
	// host.
	StateDir string
	// StepBinary is the host path of fettle-step.
	StepBinary string
	// Root and Logs are the host directories for packages and their logs, for example format.DefaultRoot.
	Root, Logs string
	Registry   image.Registry
	Images     *image.Store
	// Reserve is the space that a package's files leave free. WatchedDirs, if set, returns space.Reserve.Watched.
	Reserve     int64
	WatchedDirs func() []string
	// Boot is the current boot ID. Uptime returns the time since boot.
	Boot   string
	Uptime func() time.Duration
	// ServiceWatch is how long restarted services are monitored. Zero means 3 s.
	ServiceWatch time.Duration
	// Reached is called at every fault point. It is nil except in tests.
	Reached func(Point)
	Log     *slog.Logger
}

// Dirs returns the host directories of a work.
func (e *Environment) Dirs(w Work) format.Dirs {
	return format.Dirs{Root: e.Root, Logs: e.Logs, NodeWright: w.NodeWright}
}

// TaskLog returns a logger with the same fields as the units of the task's steps, so that one journal query finds
// everything about a package.
func (e *Environment) TaskLog(w Work, task stages.Task) *slog.Logger {
	return e.Log.With("nodewright", w.NodeWright, "package", task.Name, "version", task.Version, "stage", string(task.Stage), "attempt", task.Attempt)
}

// Files returns access to the host's files.
func (e *Environment) Files() HostFiles { return HostFiles{e.Host} }
