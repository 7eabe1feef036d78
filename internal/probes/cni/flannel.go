package cni

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
)

const flannelDaemon = "flanneld"

// flannelSubnetFile returns the host path at which flannel's daemon writes the node's subnets for its plugin.
func flannelSubnetFile(k pluginKeys) string { return cmp.Or(k.SubnetFile, "/run/flannel/subnet.env") }

// readFlannelRanges returns the node's subnets. It returns none if the file is missing, which means that flannel has not
// started yet.
func readFlannelRanges(host *hostfs.Root, file string) ([]rangeSet, error) {
	content, err := host.ReadFile(file)
	if isNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var sets []rangeSet
	for line := range strings.Lines(string(content)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if (name == "FLANNEL_SUBNET" || name == "FLANNEL_IPV6_SUBNET") && value != "" {
			sets = append(sets, rangeSet{{Subnet: value}})
		}
	}
	return sets, nil
}

// flannelBaseline is the baseline key for flannelProbe.ran.
const flannelBaseline = "cni-daemon/flanneld"

// flannelProbe reports whether flannel's daemon has started, and still runs. The plugin needs only the daemon's file, which
// outlasts the daemon until a reboot. But without the daemon, the node's pods cannot reach nodes that join later.
type flannelProbe struct {
	env  probes.Env
	file string
	// ran is true if flanneld has had a process of its own in this boot. k3s embeds it.
	ran bool
	// written is the time of the file at the last search. Each start of flanneld writes the file.
	written time.Time
	// starts counts the versions of the file that this agent has seen.
	starts    int
	processes hostlayout.ProcessSearch
}

func (p *flannelProbe) Run(context.Context) health.Result {
	switch ranges, err := readFlannelRanges(p.env.Host, p.file); {
	case err != nil:
		return probes.ResultFor(daemonReasons, DaemonUnknown, "%s: %v", flannelDaemon, err)
	case len(ranges) == 0:
		return probes.ResultFor(daemonReasons, DaemonDown, "%s has not written the node's subnet to %s", flannelDaemon, p.file).About(flannelDaemon)
	case p.isGone():
		return probes.ResultFor(daemonReasons, DaemonDown, "%s no longer runs", flannelDaemon).About(flannelDaemon)
	}
	return probes.OK("%s has written %s", flannelDaemon, p.file)
}

func (p *flannelProbe) isGone() bool {
	p.env.Baselines.Load(flannelBaseline, &p.ran)
	if info, err := p.env.Host.Stat(p.file); err == nil && !p.ran {
		if info.ModTime().Equal(p.written) { // a search that finds nothing lists all processes
			return false
		}
		p.written = info.ModTime()
		p.starts++
	}
	running, known := p.processes.Find(p.env.Host, hostlayout.Command{NamePrefix: flannelDaemon, HostNetwork: true})
	if !p.ran && (running || p.exitsAtOnce()) {
		p.ran = true
		p.env.Baselines.Save(flannelBaseline, true)
	}
	return p.ran && known && !running
}

// exitsAtOnce reports whether flanneld keeps starting, and exits before a search can find it. k3s also writes the file at each start.
func (p *flannelProbe) exitsAtOnce() bool {
	const crashLoop = 3
	_, err := p.env.Host.Stat("/run/k3s")
	return p.starts >= crashLoop && isNotExist(err)
}
