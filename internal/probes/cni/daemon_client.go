package cni

import (
	"context"
	"errors"
	"net"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
)

// guessTimeout limits a request to a guessed address, which may belong to another program.
const guessTimeout = time.Second

// localErrors are caused by the agent's permissions or resources, and not by the daemon.
var localErrors = []syscall.Errno{syscall.EACCES, syscall.EPERM, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EINVAL}

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// daemonClient reports the present state of one daemon. It is safe for concurrent use.
type daemonClient struct {
	host      *hostfs.Root
	dial      dialFunc
	facts     pluginFacts
	addresses []string
	// responded is the address at which the daemon last responded in this boot.
	responded atomic.Pointer[string]
	processes hostlayout.ProcessSearch
}

func (c *daemonClient) Run(ctx context.Context) health.Result {
	addresses := c.addresses
	if at := c.responded.Load(); at != nil && c.facts.guessed {
		addresses = []string{*at}
	}
	guessing := c.facts.guessed && c.responded.Load() == nil
	var failures []string
	for _, address := range addresses {
		problem, err := c.request(ctx, address, guessing)
		errno, _ := errors.AsType[syscall.Errno](err)
		switch {
		case err == nil && problem == "":
			c.responded.Store(&address)
			return probes.OK("%s responds", c.facts.daemon)
		case err == nil:
			return c.result(DaemonUnhealthy, "reports a problem: "+problem)
		case guessing:
		case errors.Is(err, errUnexpectedResponse):
			return c.result(DaemonUnhealthy, "sent an "+err.Error())
		case errors.Is(err, context.DeadlineExceeded):
			return c.result(DaemonHung, "accepts connections on "+address+", but does not respond")
		case slices.Contains(localErrors, errno):
			return c.result(DaemonUnknown, "cannot be queried on "+address+": "+errno.Error())
		}
		if errno != 0 { // other errors name the client's port, which changes with each run
			address += " (" + errno.Error() + ")"
		}
		failures = append(failures, address)
	}
	return c.absentResult("does not respond on " + strings.Join(failures, " or "))
}

func (c *daemonClient) result(reason, what string) health.Result {
	return probes.ResultFor(daemonReasons, reason, "%s %s", c.facts.daemon, what).About(c.facts.daemon)
}

func (c *daemonClient) request(ctx context.Context, address string, guessing bool) (problem string, err error) {
	if guessing {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, guessTimeout)
		defer cancel()
	}
	network := "tcp"
	if path.IsAbs(address) {
		resolved, err := c.host.Resolve(address)
		if err != nil {
			return "", err
		}
		network = "unix"
		address = c.host.Path(resolved)
	}
	conn, err := c.dial(ctx, network, address)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return c.facts.query(ctx, conn)
}

// absentResult returns the result for a daemon that is at none of its addresses. If it may listen elsewhere, its process
// decides.
func (c *daemonClient) absentResult(what string) health.Result {
	if !c.mayListenElsewhere() {
		return c.result(DaemonDown, what)
	}
	responded := c.responded.Load() != nil
	switch running, known := c.processes.Find(c.host, *c.facts.command); {
	case running && !responded:
		return probes.OK("%s is running, but its health endpoint was not found", c.facts.daemon)
	case running:
		return c.result(DaemonUnconfirmed, "is running, but "+what)
	case known:
		return c.result(DaemonDown, "is not running, and "+what)
	case c.facts.guessed && !responded:
		return c.result(DaemonUnconfirmed, what+"; it may use another address")
	}
	return c.result(DaemonDown, what)
}

func (c *daemonClient) mayListenElsewhere() bool {
	if c.facts.guessed {
		return true
	}
	if c.facts.command == nil || c.responded.Load() != nil {
		return false
	}
	// The daemon's pod mounts the socket's directory, so the directory exists before the process.
	_, err := c.host.Stat(path.Dir(c.addresses[0]))
	return isNotExist(err)
}
