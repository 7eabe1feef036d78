package cni

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/containernetworking/cni/libcni"
	"github.com/containernetworking/cni/pkg/types"
	"github.com/containernetworking/cni/pkg/version"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/subprocess"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the cni-status check.
const (
	StatusFailed  = "CNIPluginNotReady"
	StatusLimited = "CNIConnectivityLimited"
	StatusHung    = "CNIPluginHung"
	StatusUnknown = "CNIStatusUnknown"
)

// statusReasons are part of the public API. They are ordered by priority, worst first.
var statusReasons = reasons.Table{
	{Name: StatusLimited, Severity: reasons.Fatal, Description: "a network plugin reports that it cannot set up new pods and that running pods may have lost connectivity", Action: "see the plugin's error in the message, and check the network plugin's pods on this node"},
	{Name: StatusFailed, Severity: reasons.Fatal, Description: "a network plugin reports that it cannot set up new pods", Action: "see the plugin's error in the message, and check the network plugin's pods on this node"},
	{Name: StatusHung, Severity: reasons.Fatal, Description: "a network plugin was killed but is stuck in a system call; it is not run again until it exits", Diagnosis: "check /proc/PID/stack to see what it waits for, usually an unresponsive mount or device", Remedy: reasons.Reboot("a reboot may be required")},
	{Name: StatusUnknown, Severity: reasons.Unknown, Description: "a network plugin did not report its status", Action: "see the message; in a container, the agent can only run plugins that need no host libraries"},
}

// StatusOptions configures a cni-status check.
type StatusOptions struct {
	ConfigDir string   `key:"configDir" doc:"CNI configuration directory (the container runtime's conf_dir)" is:"abspath"`
	BinDirs   []string `key:"binDirs" doc:"CNI plugin directories (the container runtime's bin_dir), in search order" is:"abspath"`
}

// minStatusVersion is the first version of the CNI specification that has the STATUS command.
const minStatusVersion = "1.1.0"

// Status is the "cni-status" check kind. It queries the network plugins for whether they can set up pods.
//
// It runs each plugin of the runtime's CNI configuration with CNI_COMMAND=STATUS, as defined in CNI 1.1. Error 50 means
// that no pod can be set up, and 51 that running pods may also have lost connectivity. The check does not apply to
// older configurations, and ignores plugins that do not support the command.
//
// Each run starts one process per plugin, so the check exists only if it is configured.
var Status = probes.Define(probes.Kind{
	Name:        "cni-status",
	Condition:   "fettle.dev/NetworkReady",
	Description: "Uses the STATUS command of CNI 1.1 to check that the network plugins can set up pods.",
	Reads:       "containerd's config.toml, the CNI configuration and the output of its plugins",
	Needs:       "root, and plugins that can run in the agent's environment",
	Costs:       "one process per plugin",
	Reasons:     statusReasons,
	Interval:    60 * time.Second,
	Timeout:     10 * time.Second,
	Thresholds:  health.Thresholds{Failure: 3, Success: 2},
	DependsOn:   []string{"cni-config"},
	Template:    true,
}, func() StatusOptions {
	return StatusOptions{ConfigDir: "/etc/cni/net.d", BinDirs: []string{"/opt/cni/bin", "/usr/lib/cni"}}
}, func(env probes.Env, o StatusOptions) probes.Probe {
	return &statusFilter{env: env, probe: statusProbe{configChecker{host: env.Host, ConfigDir: o.ConfigDir, BinDirs: o.BinDirs}}}
})

// statusFilter keeps a slow plugin, a restart of its daemon and an outage of the API server from failing cni-status.
type statusFilter struct {
	env   probes.Env
	probe statusProbe
	grace graceFilter
	// slowSince is when the runs began to time out, or zero.
	slowSince time.Time
}

func (f *statusFilter) Run(ctx context.Context) health.Result {
	queryCtx, cancel := reserveOutageTime(ctx)
	defer cancel()
	r := f.probe.Run(queryCtx)
	if r.Reason == StatusHung {
		return r
	}
	if r.Reason != StatusUnknown || queryCtx.Err() == nil {
		f.slowSince = time.Time{}
	} else if f.slowSince.IsZero() {
		f.slowSince = time.Now()
	}
	if f.grace.isWorking() && time.Since(f.slowSince) < probes.HangLimit {
		r = probes.ResultFor(probes.Common, health.ReasonSlow, "%s", r.Message)
		r.Inconclusive = true
	}
	var grace time.Duration
	if isFailure(r) && f.probe.withRuntimeDirs().usesPlugin(func(p pluginFacts) bool { return p.daemon != "" }) {
		grace = defaultRestartGrace
	}
	return f.grace.apply(r, isFailure(r) && f.env.InOutage(ctx), grace, time.Now())
}

type statusProbe struct{ configChecker }

func (p statusProbe) Run(ctx context.Context) health.Result {
	p.configChecker = p.withRuntimeDirs()
	list, result := p.loadConfig()
	if result != nil {
		return *result
	}
	if supported, err := version.GreaterThanOrEqualTo(list.CNIVersion, minStatusVersion); err != nil || !supported {
		return probes.NotApplicable("network %q uses CNI %s, which does not support STATUS", list.Name, list.CNIVersion)
	}
	results := make([]health.Result, len(list.Plugins))
	var wg sync.WaitGroup
	for i, plugin := range list.Plugins { // in parallel, so that a slow plugin does not use up the others' timeout
		wg.Go(func() { results[i] = p.queryPlugin(ctx, list, plugin) })
	}
	wg.Wait()
	var faults health.Result
	for _, reason := range statusReasons {
		for _, r := range results {
			if r.Reason == reason.Name {
				faults = health.First(faults, r)
			}
		}
	}
	return health.First(faults, probes.OK("the plugins of network %q are ready", list.Name))
}

// loadConfig returns the configuration that the runtime uses. Errors are Unknown here, because cni-config reports an
// invalid configuration.
func (p statusProbe) loadConfig() (*libcni.NetworkConfigList, *health.Result) {
	files, err := p.configFiles()
	if isNotExist(err) || err == nil && len(files) == 0 {
		r := probes.NotApplicable("there is no CNI configuration")
		return nil, &r
	}
	if err != nil {
		r := probes.ResultFor(statusReasons, StatusUnknown, "%v", err)
		return nil, &r
	}
	content, failure := p.read(files[0])
	if failure != nil {
		r := probes.ResultFor(statusReasons, StatusUnknown, "%s", failure.Message)
		return nil, &r
	}
	list, err := parse(files[0], content)
	if err != nil {
		r := probes.ResultFor(statusReasons, StatusUnknown, "%s: %v", files[0], err)
		return nil, &r
	}
	return list, nil
}

func (p statusProbe) queryPlugin(ctx context.Context, list *libcni.NetworkConfigList, plugin *libcni.PluginConfig) health.Result {
	name := plugin.Network.Type
	file, defect, err := p.findPlugin(name)
	if err != nil || file == "" || defect != "" {
		return probes.ResultFor(statusReasons, StatusUnknown, "%s cannot be run", name) // cni-config reports the cause
	}
	request, err := libcni.InjectConf(plugin, map[string]any{"name": list.Name, "cniVersion": list.CNIVersion})
	if err != nil {
		return probes.ResultFor(statusReasons, StatusUnknown, "%s: %v", name, err)
	}
	resolved, err := p.host.Resolve(file)
	if err != nil {
		return probes.ResultFor(statusReasons, StatusUnknown, "%s: %v", name, err)
	}
	var dirs []string
	for _, dir := range p.BinDirs {
		dirs = append(dirs, p.host.Path(dir))
	}
	return evaluateStatus(name, subprocess.Run(ctx, subprocess.Spec{
		Key: "cni-status\x00" + resolved, Argv: []string{p.host.Path(resolved)}, Stdin: request.Bytes, Output: maxPluginOutput,
		Env: []string{"CNI_COMMAND=STATUS", "CNI_PATH=" + strings.Join(dirs, ":")},
	}))
}

// maxPluginOutput limits how much of a plugin's output is kept, in bytes.
const maxPluginOutput = 64 << 10

// evaluateStatus converts the outcome of a STATUS call to a result. A plugin that does not support the command or the
// CNI version passes.
func evaluateStatus(name string, o subprocess.Outcome) health.Result {
	switch {
	case o.Hung:
		return probes.ResultFor(statusReasons, StatusHung, "%s was killed but has not exited", name)
	case o.Err != nil:
		return probes.ResultFor(statusReasons, StatusUnknown, "%s: %v", name, o.Err)
	case o.TimedOut:
		return probes.ResultFor(statusReasons, StatusUnknown, "%s: timed out", name)
	case o.Exit == 0:
		return probes.OK("%s is ready", name)
	}
	var cniErr types.Error
	if err := json.Unmarshal(o.Stdout, &cniErr); err != nil {
		return probes.ResultFor(statusReasons, StatusUnknown, "%s failed without a valid CNI error", name)
	}
	message := health.Normalise(fmt.Sprintf("%s: %s %s", name, cniErr.Msg, cniErr.Details))
	switch cniErr.Code {
	case types.ErrPluginNotAvailable:
		return probes.ResultFor(statusReasons, StatusFailed, "%s", message)
	case types.ErrLimitedConnectivity:
		return probes.ResultFor(statusReasons, StatusLimited, "%s", message)
	case types.ErrIncompatibleCNIVersion, types.ErrInvalidEnvironmentVariables:
		return probes.OK("%s does not support STATUS", name)
	}
	return probes.ResultFor(statusReasons, StatusUnknown, "%s", message)
}
