package cni

import (
	"path"
	"slices"
	"time"

	"github.com/containernetworking/cni/libcni"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/text"
)

// removableBaseline is the baseline key for removableDaemon.
const removableBaseline = "cni-daemon/removable"

// removableDaemon is the daemon of Multus, which deletes its configuration when it stops. The runtime then uses the next file, so
// pods still start.
type removableDaemon struct {
	Name   string `json:"name"`
	Socket string `json:"socket"`
	// Removed is when another configuration replaced the daemon's, or zero.
	Removed time.Time `json:"removed"`
}

// trackRemoval records whether that daemon is part of the current configuration.
func (p *daemonProbe) trackRemoval(plugins []*libcni.PluginConfig, now time.Time) {
	i := slices.IndexFunc(p.dependencies, func(d *dependency) bool { return d.client != nil && d.client.facts.daemon == multusDaemon })
	switch {
	case i >= 0:
		client := p.dependencies[i].client
		p.removable = removableDaemon{Name: client.facts.daemon, Socket: client.addresses[0]}
	case p.removable.Name == "":
		return
	case slices.ContainsFunc(plugins, isMultus): // the thin plugin has replaced the thick one
		p.removable = removableDaemon{}
	case p.removable.Removed.IsZero():
		p.removable.Removed = now
	}
	p.env.Baselines.Save(removableBaseline, p.removable)
}

// removalResult returns the result for a daemon that has left the configuration, or false if there is none. It is never
// fatal, because an uninstall looks the same on every node. Deleting the socket's directory confirms an uninstall.
func (p *daemonProbe) removalResult(now time.Time) (health.Result, bool) {
	d := p.removable
	if d.Removed.IsZero() {
		return health.Result{}, false
	}
	if now.Sub(d.Removed) < p.RestartGrace {
		return probes.OK("%s may be restarting", d.Name), true
	}
	dir := path.Dir(d.Socket)
	if _, err := p.env.Host.Stat(dir); isNotExist(err) {
		return health.Result{}, false
	}
	return probes.ResultFor(daemonReasons, PluginRemoved, "new pods get no secondary networks until the CNI configuration of %s is back; "+
		"to clear this after an uninstall, reboot or run on the host: rm -df %s %s", d.Name, text.ShellWord(d.Socket), text.ShellWord(dir)).About(d.Name), true
}
