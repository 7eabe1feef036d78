package preflight

import (
	"context"
	"errors"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/work"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
)

// checkStepBinary searches for fettle-step. It is not required, because checks run without it.
func checkStepBinary(c config.Work) Finding {
	f := Finding{Need: "fettle-step"}
	file, err := work.FindStep(c)
	switch {
	case err == nil:
		f.OK, f.Detail = true, file
	case c.Disabled:
		f.OK, f.Detail = true, "not needed, because work.disabled is set"
	default:
		f.Detail = err.Error()
	}
	return f
}

// checkPackageDirs checks that the package and log directories are writable.
func checkPackageDirs(host *hostfs.Root, c config.Work) Finding {
	f := Finding{Need: "package directories"} // optional: only packages need them
	for _, dirPath := range []string{c.PackageRoot, c.LogRoot} {
		if err := tryWriteDir(host, dirPath); err != nil {
			f.Detail = err.Error() + "; in a pod, mount the host's " + dirPath + " at the same path"
			return f
		}
	}
	f.OK, f.Detail = true, c.PackageRoot+" and "+c.LogRoot+" are writable"
	return f
}

func tryWriteDir(host *hostfs.Root, dirPath string) error {
	resolved, err := host.Resolve(dirPath)
	if err != nil {
		return err
	}
	return tryWrite(host.Writable(resolved))
}

// checkFileOwnership checks that the agent can create files with any owner and mode, which it needs to unpack images.
func checkFileOwnership(dir string) Finding {
	f := Finding{Need: "files of any owner"}
	if err := tryOwner(dir); err != nil {
		f.Detail = err.Error() + "; unpacking an image preserves the owners of its files"
		return f
	}
	f.OK, f.Detail = true, "can be created and changed"
	return f
}

// HostWorkSupport returns an error that starts with the reason, such as NoSystemd, if the host cannot run packages. A bus that
// is installed but down counts as supported.
func HostWorkSupport(ctx context.Context, host *hostfs.Root, getenv func(string) string) error {
	var bus *systemd.Bus
	if systemd.RunsOn(host) {
		bus = systemd.NewBus(systemd.SocketOf(host, getenv))
		defer bus.Close()
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if unsupported, ok := errors.AsType[*work.UnsupportedError](work.CheckSupport(ctx, host, bus)); ok {
		return unsupported
	}
	return nil
}
