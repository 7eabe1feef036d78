package cni

import (
	"context"
	"errors"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containernetworking/cni/libcni"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the cni-daemon check.
const (
	DaemonDown           = "CNIDaemonDown"
	DaemonHung           = "CNIDaemonHung"
	TokenExpired         = "CNITokenExpired"
	DaemonUnknown        = "CNIDaemonUnknown"
	DaemonUnhealthy      = "CNIDaemonUnhealthy"
	DaemonUnconfirmed    = "CNIDaemonUnconfirmed"
	KubeconfigUnreadable = "CNIKubeconfigUnreadable"
	PluginRemoved        = "CNIPluginRemoved"
)

// daemonReasons are part of the public API.
var daemonReasons = reasons.Table{
	{Name: DaemonDown, Severity: reasons.Fatal, Description: "the network plugin's daemon has not started, or has been down for longer than a restart takes", Action: "check the events and the log of the network plugin's pod on this node; it must tolerate the node's taints"},
	{Name: DaemonHung, Severity: reasons.Fatal, Description: "the network plugin's daemon accepts connections but does not respond", Action: "read the log of the network plugin's pod on this node, then delete the pod"},
	{Name: TokenExpired, Severity: reasons.Fatal, Description: "the token in the network plugin's kubeconfig has expired, so the plugin cannot set up pods", Action: "check the host's clock, then delete the network plugin's pod on this node; its replacement writes a new token"},
	{Name: DaemonUnknown, Severity: reasons.Unknown, Description: "an error on the agent's side prevented it from querying the network plugin's daemon", Action: "see the message; allow the agent to connect to the socket; the host may also be out of file descriptors"},
	{Name: DaemonUnhealthy, External: true, Severity: reasons.Degraded, Description: "the network plugin's daemon responds with an error, whose cause may be outside this node", Action: "see the message, and read the log of the network plugin's pod on this node"},
	{Name: DaemonUnconfirmed, Severity: reasons.Degraded, Description: "the network plugin seems to be broken, but its address or the CNI directory is only a guess", Action: "check the network plugin's pod on this node; set configDir if the message names a directory that the runtime does not use"},
	{Name: PluginRemoved, External: true, Severity: reasons.Degraded, Description: "Multus has left the CNI configuration, so new pods start without their secondary networks", Action: "check the Multus pod on this node; another plugin may have renamed its file; if Multus was uninstalled, see the message"},
	{Name: KubeconfigUnreadable, Severity: reasons.Degraded, Description: "the network plugin's kubeconfig could not be read, so its token was not checked", Action: "see the message; if the file is missing or invalid, delete the network plugin's pod on this node"},
}

// DaemonOptions configures the cni-daemon check.
type DaemonOptions struct {
	ConfigDir    string        `key:"configDir" doc:"CNI configuration directory (the container runtime's conf_dir)" is:"abspath"`
	RestartGrace time.Duration `key:"restartGrace" doc:"how long a daemon that has worked may be down, or its token expired, before the check fails" min:"0s" max:"1h"`
}

// Daemon is the "cni-daemon" check. It verifies the daemons of knownPlugins and the tokens of all plugins, including chained
// plugins and the delegates of Multus.
//
// A daemon that has not worked in this boot fails at once. For one that has, graceFilter replaces the failure threshold.
var Daemon = probes.Define(probes.Kind{
	Name:        "cni-daemon",
	Condition:   "fettle.dev/NetworkReady",
	Description: "Queries the daemon of Cilium, Calico, the AWS VPC CNI, Azure CNI, OVN-Kubernetes or Multus. Checks that flannel has started and still runs, and that no plugin's token has expired.",
	Reads:       "the CNI configuration, the plugin's kubeconfig, flannel's subnet file, the daemon's health endpoint and, if that is not found, the list of processes",
	Needs:       "root and the host's network namespace",
	Costs:       "a few small file reads, and one local request per daemon",
	Reasons:     daemonReasons,
	Interval:    15 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
	// Without the dependency, a new node would be ready between the arrival of its configuration and the next run.
	DependsOn:   []string{"cni-config"},
	Replaceable: true,
}, func() DaemonOptions {
	return DaemonOptions{ConfigDir: defaultConfigOptions().ConfigDir, RestartGrace: defaultRestartGrace}
}, func(env probes.Env, o DaemonOptions) probes.Probe {
	return &daemonProbe{env: env, DaemonOptions: o, dial: new(net.Dialer).DialContext}
})

type daemonProbe struct {
	env probes.Env
	DaemonOptions
	dial dialFunc
	// config reads the runtime's directory, which was found at dirFound. dirGuessed is true if the runtime may use another.
	config     configChecker
	dirFound   time.Time
	dirGuessed bool
	// dependencies belong to the last valid configuration. Daemons rewrite or remove the file when they restart.
	dependencies []*dependency
	multus       multusRecord
}

// dependency is a daemon or a file that a plugin needs.
type dependency struct {
	// key identifies the dependency in the baselines.
	key   string
	probe probes.Probe
	// client is nil for a file.
	client   *daemonClient
	filter   graceFilter
	baseline dependencyBaseline
}

// dependencyBaseline is the state of a dependency that survives a restart of the agent, but not a reboot.
type dependencyBaseline struct {
	// Passed is true once the dependency has passed, and Working until its failure is reported.
	Passed  bool `json:"passed"`
	Working bool `json:"working"`
	// Address is where the daemon last responded.
	Address *string `json:"address,omitempty"`
}

func (p *daemonProbe) Run(ctx context.Context) health.Result {
	p.env.Baselines.Load(multusBaseline, &p.multus)
	if plugins, ok := p.loadPlugins(); ok {
		p.setDependencies(plugins)
		p.trackRemoval(plugins, time.Now())
	}
	removal, isRemoved := p.removalResult(time.Now())
	if len(p.dependencies) == 0 && !isRemoved {
		return probes.NotApplicable("no CNI configuration uses a plugin with a known daemon or token")
	}
	queryCtx, cancel := reserveOutageTime(ctx)
	defer cancel()
	results := make([]health.Result, len(p.dependencies))
	var wg sync.WaitGroup
	for i, d := range p.dependencies {
		wg.Go(func() { results[i] = d.probe.Run(queryCtx) })
	}
	wg.Wait()
	if errors.Is(ctx.Err(), context.Canceled) { // the results must not reach the baselines
		return probes.ResultFor(daemonReasons, DaemonUnknown, "the check was canceled")
	}
	outage := slices.ContainsFunc(results, isFailure) && p.env.InOutage(ctx)
	for i, d := range p.dependencies {
		results[i] = p.evaluate(d, results[i], outage, time.Now())
		p.env.Baselines.Save(d.key, d.baseline)
	}
	if isRemoved {
		results = append(results, removal)
	}
	result := combine(results)
	result.TimedOut = result.Verdict != health.OK && queryCtx.Err() != nil // the scheduler sees only its own deadline
	if isFailure(result) {                                                 // a runtime that has started since may use another directory
		p.dirFound = time.Time{}
	}
	return result
}

// evaluate returns the result to report for a dependency, and updates its baseline.
func (p *daemonProbe) evaluate(d *dependency, r health.Result, outage bool, now time.Time) health.Result {
	if isFailure(r) && p.dirGuessed && !d.baseline.Passed {
		return probes.ResultFor(daemonReasons, DaemonUnconfirmed, "%s; the runtime may not use %s", r.Message, p.config.ConfigDir)
	}
	grace := p.RestartGrace
	if r.Reason == DaemonHung { // it has already had probes.HangLimit
		grace = 0
	}
	r = d.filter.apply(r, outage, grace, now)
	d.baseline.Passed = d.baseline.Passed || r.Verdict == health.OK
	d.baseline.Working = d.baseline.Passed && d.filter.isWorking()
	if d.client != nil {
		d.baseline.Address = d.client.responded.Load()
	}
	return r
}

// combine returns the first of the worst results, or a summary if all passed. An inconclusive result outranks other
// degraded ones, which would clear a failure.
func combine(results []health.Result) health.Result {
	for _, matches := range []func(health.Result) bool{
		func(r health.Result) bool { return r.Verdict == health.Fatal },
		isFailure,
		func(r health.Result) bool { return r.Inconclusive },
		func(r health.Result) bool { return r.Verdict != health.OK },
	} {
		if i := slices.IndexFunc(results, matches); i >= 0 {
			return health.First(results[i], combine(slices.Concat(results[:i], results[i+1:])))
		}
	}
	var messages []string
	for _, r := range results {
		messages = append(messages, r.Message)
	}
	return probes.OK("%s", strings.Join(messages, "; "))
}

// loadPlugins returns the plugins that every pod uses, or false without a valid configuration. cni-config reports that.
func (p *daemonProbe) loadPlugins() ([]*libcni.PluginConfig, bool) {
	if time.Since(p.dirFound) >= dirLifetime { // finding it costs more than the rest of a run
		p.findDir()
	}
	files, err := p.config.configFiles()
	if err != nil || len(files) == 0 {
		if _, err := p.env.Host.Stat(kubeletDir); err == nil { // a new node's runtime may not be configured yet
			p.dirFound = time.Time{}
		}
		return nil, false
	}
	n, failure := p.config.load(files[0])
	return n.configs, failure == nil
}

func (p *daemonProbe) findDir() {
	found := hostlayout.ReadRuntime(p.env.Host)
	p.config = configChecker{host: p.env.Host, ConfigDir: p.ConfigDir}.withDirs(found.CNI)
	p.dirFound = time.Now()
	unknownRuntime := found.Socket != "" && found.Certainty == hostlayout.Guessed
	severalRuntimes := found.SocketGuessed && len(hostlayout.KnownSockets(p.env.Host)) > 1
	p.dirGuessed = p.ConfigDir == defaultConfigOptions().ConfigDir && (unknownRuntime || severalRuntimes)
}

// setDependencies replaces the dependencies with those of the plugins. Those that remain keep their state.
func (p *daemonProbe) setDependencies(plugins []*libcni.PluginConfig) {
	before := p.dependencies
	p.dependencies = nil
	for _, plugin := range plugins {
		for _, d := range p.dependenciesOf(plugin) {
			same := func(other *dependency) bool { return other.key == d.key }
			switch i := slices.IndexFunc(before, same); {
			case slices.ContainsFunc(p.dependencies, same):
				continue
			case i >= 0:
				d = before[i]
			default:
				p.restore(d)
			}
			p.dependencies = append(p.dependencies, d)
		}
	}
}

func (p *daemonProbe) dependenciesOf(plugin *libcni.PluginConfig) (all []*dependency) {
	for _, facts := range factsOf(plugin) {
		all = append(all, p.newDependencies(facts, keysOf(plugin))...)
	}
	return all
}

func (p *daemonProbe) newDependencies(facts pluginFacts, keys pluginKeys) (all []*dependency) {
	const keyPrefix = "cni-daemon/"
	if facts.daemon != "" && len(facts.addresses(keys)) > 0 {
		client := &daemonClient{host: p.env.Host, dial: p.dial, facts: facts, addresses: facts.addresses(keys)}
		all = append(all, &dependency{key: keyPrefix + client.addresses[0], client: client, probe: probes.TolerateSlowness(facts.daemon, client)})
	}
	addFile := func(file string, probe probes.Probe) {
		if path.IsAbs(file) {
			all = append(all, &dependency{key: keyPrefix + file, probe: probe})
		}
	}
	if facts.kubeconfig != nil {
		file := facts.kubeconfig(keys)
		addFile(file, probes.Func(func(context.Context) health.Result { return checkToken(p.env.Host, file, time.Now()) }))
	}
	if facts.subnetFile != nil {
		file := facts.subnetFile(keys)
		addFile(file, &flannelProbe{env: p.env, file: file})
	}
	return all
}

func (p *daemonProbe) restore(d *dependency) {
	p.env.Baselines.Load(d.key, &d.baseline)
	if d.baseline.Working {
		d.filter.working = probes.OK("the network plugin has worked in this boot, and may be restarting")
	}
	if d.client != nil {
		d.client.responded.Store(d.baseline.Address)
	}
}
