package kernellog

import (
	"slices"
	"time"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
)

// networkFrame names the rule for a stack frame in a network filesystem. It is never reported.
const networkFrame = "NetworkFilesystemFrame"

// networkModules has the start of the name of each network filesystem's module, as a stack frame shows it.
var networkModules = []string{" [nfs", " [sunrpc", " [lustre", " [ptlrpc", " [ceph", " [libceph", " [rbd", " [cifs", " [mmfs", " [beegfs", " [wekafs"}

// hangCauseRules match evidence that tasks wait for a server.
var hangCauseRules = []tally.Rule{
	nfsAndSMBRule,
	lustreRule,
	{
		// The kernel can report a hung task before the server, or without it. Frames that start with "?" are stale.
		Reason: networkFrame, Texts: networkModules,
		Pattern: tally.NewPattern(`^\s*[\w.]+\+0x[0-9a-f]+/0x[0-9a-f]+ \[`),
	},
}

const (
	// traceDelay is how long the kernel may take to log the stack traces of its hung tasks.
	traceDelay = 5 * time.Second
	// serverRecovery is how long tasks may stay blocked after a server is back. NFS has a grace period of 90 seconds.
	serverRecovery = 3 * time.Minute
)

// criticalHangs decides whether a hung critical task is a fault of this node. It is not if the task was only slow, if it
// is a pod's, or if it waits for a storage server, whose outage blocks the same tasks on many nodes.
type criticalHangs struct {
	host    *hostfs.Root
	servers fileServers
	// finished holds, by task name, the time of the latest report after which the task ran again.
	finished map[string]time.Duration
	// outageUntil is the time until which the last outage of a server explains hung tasks.
	outageUntil time.Duration
	// serverSilent is true if a file server did not respond at the last call of downgrade.
	serverSilent bool
}

func (c *criticalHangs) isServerDown() bool { return c.serverSilent || isBlockServerDown(c.host) }

// downgrade changes CriticalTaskHung to TaskHung where the node is not at fault.
func (c *criticalHangs) downgrade(faults []tally.Fault, now time.Duration) {
	c.serverSilent = len(c.servers.silent(now)) > 0
	for i, f := range faults {
		if kernelRules[f.Rule].Reason != CriticalTaskHung {
			continue
		}
		if c.isServerDown() {
			c.outageUntil = now + serverRecovery
		}
		if c.hasFinished(f) || c.mayWaitForServer(f, now) {
			faults[i].Rule = slices.IndexFunc(kernelRules, func(r tally.Rule) bool { return r.Reason == TaskHung })
		}
	}
}

// hasFinished reports whether the node's own tasks have run since the last report. That is also true if it has none.
func (c *criticalHangs) hasFinished(f tally.Fault) bool {
	blocksNode := func(t task) bool { return t.isBlocked(c.host) && t.belongsToNode(c.host) }
	if _, err := c.host.Stat("/proc/1/stat"); err == nil && !slices.ContainsFunc(tasksOf(f), blocksNode) { // without /proc, all tasks seem gone
		c.finished[f.Object] = f.Last
	}
	last, found := c.finished[f.Object]
	return found && last == f.Last
}

func (c *criticalHangs) mayWaitForServer(f tally.Fault, now time.Duration) bool {
	if isDriverDaemon(f.Object) { // the GPU driver's tasks use no volumes
		return false
	}
	causes, _ := c.servers.log.activeAt(0)
	traced := slices.ContainsFunc(causes, func(cause tally.Fault) bool {
		return c.servers.log.reasonOf(cause) == networkFrame && cause.Last >= f.Last-traceDelay
	})
	if traced || now < c.outageUntil {
		return true
	}
	return now-f.Last < traceDelay && hasNetworkMount(c.host) // the next run has the trace
}

func hasNetworkMount(host *hostfs.Root) bool {
	mounts, _ := blockdev.Mounts(host) // an unreadable table is no evidence
	return slices.ContainsFunc(mounts, func(m *mountinfo.Info) bool { return blockdev.IsNetworkFilesystem(m.FSType) })
}

// isBlockServerDown reports whether an iSCSI session or an NVMe over Fabrics controller is trying to reconnect.
func isBlockServerDown(host *hostfs.Root) bool {
	const sessions, controllers = "/sys/class/iscsi_session/", "/sys/class/nvme/"
	for _, name := range blockdev.Entries(host, sessions) {
		if state := readAttribute(host, sessions+name+"/state"); state == "FAILED" || state == "FREE" {
			return true
		}
	}
	return slices.ContainsFunc(blockdev.Entries(host, controllers), func(name string) bool {
		return readAttribute(host, controllers+name+"/state") == "connecting" && readAttribute(host, controllers+name+"/transport") != "pcie"
	})
}
