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

// multusBaseline is the baseline key for multusRecord.
const multusBaseline = "cni-daemon/removable"

// multusRecord is the Multus that has been part of the configuration in this boot. It may delete its file when it stops, and
// other plugins rename it. The runtime then uses the next file, so pods still start.
type multusRecord struct {
	Name string `json:"name"`
	// OwnFile is the socket or the kubeconfig, if its directory belongs to Multus. Deleting that directory confirms an uninstall.
	OwnFile string `json:"socket"`
	// Removed is when another configuration replaced that of Multus, or zero.
	Removed time.Time `json:"removed"`
}

// trackRemoval records whether Multus is part of the current configuration.
func (p *daemonProbe) trackRemoval(plugins []*libcni.PluginConfig, now time.Time) {
	thick := slices.IndexFunc(p.dependencies, func(d *dependency) bool { return d.client != nil && d.client.facts.daemon == multusDaemon })
	thin := slices.IndexFunc(plugins, isMultus)
	switch {
	case thick >= 0:
		p.multus = multusRecord{Name: multusDaemon, OwnFile: p.dependencies[thick].client.addresses[0]}
	case thin >= 0:
		p.multus = multusRecord{Name: "multus"}
		if file := keysOf(plugins[thin]).Kubeconfig; path.Base(path.Dir(file)) == "multus.d" && p.hasDirOf(file) {
			p.multus.OwnFile = file
		}
	case p.multus.Name == "":
		return
	case p.multus.Removed.IsZero():
		p.multus.Removed = now
	}
	p.env.Baselines.Save(multusBaseline, p.multus)
}

func (p *daemonProbe) hasDirOf(file string) bool {
	_, err := p.env.Host.Stat(path.Dir(file))
	return !isNotExist(err)
}

// removalResult returns the result for a Multus that has left the configuration, or false if there is none. It is never
// fatal, because an uninstall has the same effect on every node.
func (p *daemonProbe) removalResult(now time.Time) (health.Result, bool) {
	m := p.multus
	remedy := "reboot"
	switch {
	case m.Removed.IsZero():
		return health.Result{}, false
	case now.Sub(m.Removed) < p.RestartGrace:
		return probes.OK("%s may be restarting", m.Name), true
	case m.OwnFile == "":
	case !p.hasDirOf(m.OwnFile):
		return health.Result{}, false
	default:
		remedy += " or run on the host: rm -df " + text.ShellWord(m.OwnFile) + " " + text.ShellWord(path.Dir(m.OwnFile))
	}
	return probes.ResultFor(daemonReasons, PluginRemoved, "new pods get no secondary networks until the CNI configuration of %s is back; "+
		"to clear this after an uninstall, %s", m.Name, remedy).About(m.Name), true
}
