package work

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
)

// UnsupportedError means that the host cannot run packages, restarts or reboots.
type UnsupportedError struct {
	// Reason is NoSystemd, NoDBus or DBusDenied.
	Reason  string
	Message string
}

func (e *UnsupportedError) Error() string { return e.Reason + ": " + e.Message }

// CheckSupport returns nil if systemd responds, and an *UnsupportedError if the host offers the agent no way to reach it. Any
// other error decides nothing: the bus is down or slow. bus is nil on a host without systemd.
func CheckSupport(ctx context.Context, host *hostfs.Root, bus *systemd.Bus) error {
	if bus == nil {
		return &UnsupportedError{NoSystemd, "host work is unsupported: this host does not run systemd. Health checks still run. " +
			"Exclude the node from NodeWrights with nodeSelectors"}
	}
	err := bus.Reachable(ctx)
	switch {
	case systemd.IsDenied(err):
		return &UnsupportedError{DBusDenied, "host work is unsupported: D-Bus denies the agent access to systemd, as on Bottlerocket. Health checks still run. " +
			"Allow that in the host's security policy, or exclude the node from NodeWrights with nodeSelectors"}
	case systemd.IsOutOfReach(host, err):
		return &UnsupportedError{NoDBus, "host work is unsupported: D-Bus is not installed, so the agent cannot reach systemd. Health checks still run. " +
			"Install and start dbus on the host, or exclude the node from NodeWrights with nodeSelectors"}
	}
	return err
}

// FindStep returns the path of the fettle-step binary that the agent copies to the host. The error explains how to
// install it.
func FindStep(c config.Work) (string, error) {
	file := c.StepBinary
	if file == "" {
		own, err := os.Executable()
		if err != nil {
			return "", fmt.Errorf("find %s: %w", stepName, err)
		}
		file = filepath.Join(filepath.Dir(own), stepName)
	}
	info, err := os.Stat(file)
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", file)
	}
	if err != nil {
		return "", fmt.Errorf("fettle-step is missing, so packages cannot run: %w; install it beside nodeagent with "+
			"`go install github.com/fettle-dev/fettle/cmd/fettle-step@VERSION` (the version of nodeagent), or set work.stepProgram to its path", err)
	}
	return file, nil
}
