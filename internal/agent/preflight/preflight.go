// Package preflight checks whether a host and its cluster meet the agent's requirements. It must not import package agent.
package preflight

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"
	"uuid"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/nodewright/sealing"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// Options configures Run.
type Options struct {
	Config config.Config
	// NodeName is the name of the agent's Node.
	NodeName string
	// Version is the version of the binary.
	Version string
	// Getenv reads an environment variable.
	Getenv func(string) string
	Log    *slog.Logger
}

// Finding is the result of checking one requirement of the agent.
type Finding struct {
	// Need names the requirement.
	Need string
	// Required is true if the agent cannot work without it. Otherwise the agent works with fewer features.
	Required bool
	OK       bool
	// Detail describes the result and, if the requirement is not met, what to do.
	Detail string
}

// timeout limits each request to the host or the API server.
const timeout = 10 * time.Second

// Run checks the agent's requirements on this host. It leaves nothing behind: its files have no name, and it
// removes the unit in which it runs /bin/true. Writes to the API server are dry runs.
func Run(ctx context.Context, o Options) []Finding {
	host, err := hostfs.Open(o.Config.HostRoot)
	if err != nil {
		return []Finding{{Need: "host root", Required: true, Detail: err.Error() + "; mount the host's root file system and pass its path with --host-root"}}
	}
	defer func() { _ = host.Close() }() // read-only, so the error is irrelevant
	all := []Finding{checkHostRoot(host), checkHostProcesses(host), checkStateDir(o.Config.StateDir), checkSealingKey(o.Config.StateDir), checkPackageDirs(host, o.Config.Work), checkFileOwnership(o.Config.StateDir)}
	all = append(all, checkStepBinary(o.Config.Work))
	all = append(all, checkSystemd(ctx, o, host)...)
	return append(all, CheckAPIServer(ctx, o, host)...)
}

func checkHostRoot(host *hostfs.Root) Finding {
	f := Finding{Need: "host root", Required: true}
	content, err := host.ReadFile("/etc/os-release")
	if err != nil {
		f.Detail = fmt.Sprintf("%v; is %s the host's root file system?", err, host.Path("/"))
		return f
	}
	f.OK, f.Detail = true, host.Path("/")
	for line := range strings.Lines(string(content)) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "PRETTY_NAME="); ok {
			f.Detail = strings.Trim(name, `"`) + " at " + host.Path("/")
		}
	}
	return f
}

func checkHostProcesses(host *hostfs.Root) Finding {
	f := Finding{Need: "host processes"}
	content, err := host.ReadFile("/proc/1/comm")
	if err != nil {
		f.Detail = fmt.Sprintf("%v; mount the host's root file system with its submounts", err)
		return f
	}
	f.OK, f.Detail = true, "process 1 is "+strings.TrimSpace(string(content))
	return f
}

func checkStateDir(dir string) Finding {
	f := Finding{Need: "state directory"} // optional: without it, state is lost on restart
	if err := tryWrite(dir); err != nil {
		f.Detail = err.Error() + "; pass a writable, persistent directory with --state-dir"
		return f
	}
	f.OK, f.Detail = true, dir+" is writable"
	return f
}

// checkSealingKey checks the sealing key. It does not create one, because only the agent that locks the state directory
// may do that.
func checkSealingKey(dir string) Finding {
	f := Finding{Need: "key for sealed values"} // optional: only sealed values need it
	key, err := sealing.Load(dir)
	switch {
	case statefile.IsNotExist(err):
		f.OK, f.Detail = true, "none yet; the agent creates one on its first start"
	case err != nil:
		f.Detail = err.Error()
	default:
		f.OK, f.Detail = true, "the public key is "+key.PublicKey()
	}
	return f
}

func checkSystemd(ctx context.Context, o Options, host *hostfs.Root) []Finding {
	if err := HostWorkSupport(ctx, host, o.Getenv); err != nil {
		return []Finding{{Need: "systemd over D-Bus", Detail: err.Error()}}
	}
	bus := systemd.NewBus(systemd.SocketOf(host, o.Getenv))
	defer bus.Close()
	reachable := Finding{Need: "systemd over D-Bus", Required: true}
	unit := Finding{Need: "transient unit", Required: true, Detail: "skipped: systemd is unreachable"}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := bus.Reachable(ctx); err != nil {
		reachable.Detail = err.Error() + "; in a pod, mount the host's /run/dbus"
		return []Finding{reachable, unit}
	}
	reachable.OK, reachable.Detail = true, "reachable at "+systemd.SocketOf(host, o.Getenv)

	result, err := bus.Try(ctx, "fettle-preflight-"+uuid.New().String()+".service", "/bin/true")
	switch {
	case err != nil:
		unit.Detail = err.Error()
	case !result.Succeeded:
		unit.Detail = fmt.Sprintf("/bin/true failed with %s, status %d", result.Reason, result.ExitCode)
	default:
		unit.OK, unit.Detail = true, "ran /bin/true on the host"
	}
	return []Finding{reachable, unit}
}
