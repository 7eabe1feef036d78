package work

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
)

// accessTimeout is ample for a denial, which the bus sends without asking systemd.
const accessTimeout = time.Second

// Unsupported returns NoSystemd, NoDBus or DBusDenied and a message if the host cannot run packages, and empty strings if it can.
// bus is nil on a host without systemd. A bus that is installed but down counts as supported.
//
//nolint:contextcheck // it takes at most accessTimeout, and a cancelled call would count as support
func Unsupported(host *hostfs.Root, bus *systemd.Bus) (reason, message string) {
	if bus == nil {
		return NoSystemd, "host work is unsupported: this host does not run systemd. Health checks still run. " +
			"Exclude the node from NodeWrights with nodeSelectors"
	}
	ctx, cancel := context.WithTimeout(context.Background(), accessTimeout)
	defer cancel()
	switch err := bus.Reachable(ctx); {
	case systemd.IsDenied(err):
		return DBusDenied, "host work is unsupported: D-Bus denies the agent access to systemd, as on Bottlerocket. Health checks still run. " +
			"Allow that in the host's security policy, or exclude the node from NodeWrights with nodeSelectors"
	case systemd.IsOutOfReach(host, err):
		return NoDBus, "host work is unsupported: D-Bus is not installed, so the agent cannot reach systemd. Health checks still run. " +
			"Install and start dbus on the host, or exclude the node from NodeWrights with nodeSelectors"
	}
	return "", ""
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
