package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/reporter"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostexec"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/ipmi"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/fsworker"
	"github.com/fettle-dev/fettle/internal/probes/runtime"
)

// readBootID reads the boot ID from the host's /proc. It falls back to the process's own /proc, because a container may
// see the host's as an empty directory.
func readBootID(host *hostfs.Root) (string, error) {
	content, err := host.ReadFile(bootIDPath)
	if err != nil {
		content, err = os.ReadFile(bootIDPath)
	}
	if err != nil {
		return "", fmt.Errorf("read boot ID: %w", err)
	}
	return strings.TrimSpace(string(content)), nil
}

// bootAge returns the time since boot by the monotonic clock, which Go also uses for durations and which cannot be set.
// It is the same in every container of a host.
func bootAge() time.Duration {
	var age unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &age); err != nil {
		return 0 // unknown
	}
	return time.Duration(age.Nano())
}

// unreachableThreshold is the number of consecutive failed probes, one second apart, after which the container runtime
// or systemd counts as unreachable. Both are briefly unresponsive while they restart, for example during an upgrade.
const unreachableThreshold = 3

// NewProbeEnv creates the environment that probes use, without the agent's own state. end releases its resources.
func NewProbeEnv(host *hostfs.Root, getenv func(string) string, log *slog.Logger) (env probes.Env, end func()) {
	files := fsworker.New(log)
	env = probes.Env{Host: host, Getenv: getenv, Files: files, Sockets: unixgrpc.New(), NVIDIA: nvidia.New(host, getenv)}
	env.NamedStorage = &probes.NamedStorage{}
	env.KernelLog = kmsg.New(host, log)
	if systemd.RunsOn(host) {
		env.Systemd = systemd.NewBus(systemd.SocketOf(host, getenv))
	}
	env.GPUTests = gputest.New(CommandGPUTests(env))
	bmc := ipmi.New(host, bmcFallback(host, env.Systemd))
	env.BMC = bmc
	return env, func() {
		bmc.Close()
		files.Close()
		env.Sockets.Close()
		env.KernelLog.Close()
		env.NVIDIA.Close()
		if env.Systemd != nil {
			env.Systemd.Close()
		}
	}
}

// bmcFallback is nil outside a container, where the device policy of the agent's unit decides.
func bmcFallback(host *hostfs.Root, bus *systemd.Bus) ipmi.OpenFunc {
	if bus == nil || host.IsProcessRoot() {
		return nil
	}
	return func(ctx context.Context) (*os.File, error) { return hostexec.OpenBMC(ctx, host, bus) }
}

// runtimeWatch reports whether the agent can reach the container runtime, if one is configured or detected, and
// otherwise systemd.
type runtimeWatch struct {
	o        Options
	env      probes.Env
	work     func() api.Work
	onChange func(reporter.Runtime)

	mu       sync.Mutex
	endpoint string // configured endpoint of the container runtime
	cri      *runtime.CRI
}

func newRuntimeWatch(o Options, env probes.Env, work func() api.Work, onReport func(reporter.Runtime)) *runtimeWatch {
	w := &runtimeWatch{o: o, env: env, work: work, onChange: onReport}
	w.setEndpoint(runtimeEndpoint(o.Config))
	return w
}

func (w *runtimeWatch) setEndpoint(endpoint string) {
	w.endpoint, w.cri = endpoint, runtime.NewCRI(w.env.Host, w.env.Sockets, endpoint)
}

// configure applies a changed container runtime endpoint.
func (w *runtimeWatch) configure(c config.Config) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if endpoint := runtimeEndpoint(c); endpoint != w.endpoint {
		w.setEndpoint(endpoint)
	}
}

// runtimeEndpoint returns the endpoint that is configured for the container-runtime check.
func runtimeEndpoint(c config.Config) string {
	for _, check := range c.Checks {
		if options, ok := check.Options.(*runtime.ContainerRuntimeOptions); ok {
			return options.Endpoint
		}
	}
	return ""
}

// run probes once per heartbeat interval and calls onChange when the result changes. It is separate from the heartbeat,
// so that a hung runtime does not make the agent appear dead.
func (w *runtimeWatch) run(ctx context.Context) {
	var reported reporter.Runtime
	var stabilizer health.MessageStabilizer
	for failures := 0; ; {
		now := w.probe(ctx)
		if ctx.Err() != nil {
			return
		}
		now.Detail = stabilizer.Stabilize(now.Detail, time.Now())
		now.WorkOff = whyOff(w.work())
		wait := w.o.Config.Heartbeat.Interval
		if now.Reachable {
			failures, wait = 0, backoff.UntilAligned(wait)
		} else {
			failures++
		}
		switch {
		case failures > 0 && failures < unreachableThreshold:
			wait = min(time.Second, wait)
		case now != reported:
			if now.Reachable != reported.Reachable && reported != (reporter.Runtime{}) || !now.Reachable {
				w.o.Log.Warn("runtime reachability changed", "reachable", now.Reachable, "detail", now.Detail)
			}
			reported = now
			w.onChange(now)
		}
		if !backoff.Sleep(ctx, wait) {
			return
		}
	}
}

func (w *runtimeWatch) probe(ctx context.Context) reporter.Runtime {
	ctx, cancel := context.WithTimeout(ctx, w.o.Config.Heartbeat.StatusTimeout)
	defer cancel()
	w.mu.Lock()
	cri := w.cri
	w.mu.Unlock()
	err := cri.Reachable(ctx)
	switch {
	case err == nil:
		return reporter.Runtime{Reachable: true, Detail: "the container runtime is reachable"}
	case !errors.Is(err, runtime.ErrNoRuntime):
		return reporter.Runtime{Detail: "the container runtime is unreachable: " + err.Error()}
	case w.env.Systemd == nil:
		return reporter.Runtime{Reachable: true, Detail: "this host has neither a container runtime nor systemd"}
	}
	switch err := w.env.Systemd.Reachable(ctx); {
	case systemd.IsOutOfReach(w.env.Host, err):
		return reporter.Runtime{Reachable: true, Detail: "this host has neither a container runtime nor access to D-Bus"}
	case err != nil:
		return reporter.Runtime{Detail: "systemd is unreachable: " + err.Error()}
	}
	return reporter.Runtime{Reachable: true, Detail: "systemd is reachable"}
}
