package cni

import (
	"context"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/runtime"
)

func defaultConfigOptions() ConfigOptions {
	return ConfigOptions{ConfigDir: "/etc/cni/net.d", BinDirs: []string{"/opt/cni/bin", "/usr/lib/cni"}}
}

// withRuntimeDirs replaces the default directories with those in the runtime's configuration. It keeps directories that the user set.
func (c configChecker) withRuntimeDirs() configChecker {
	return c.withDirs(hostlayout.ReadRuntime(c.host).CNI)
}

func (c configChecker) withDirs(configured hostlayout.CNIDirs) configChecker {
	defaults := defaultConfigOptions()
	if configured.ConfigDir != "" && c.ConfigDir == defaults.ConfigDir {
		c.ConfigDir = configured.ConfigDir
	}
	if len(c.BinDirs) == 0 { // the check has no such option
		c.BinDirs = defaults.BinDirs
	}
	c.skipsUnusable = configured.SkipsUnusable
	c.network = configured.Network
	if len(configured.BinDirs) > 0 && slices.Equal(c.BinDirs, defaults.BinDirs) {
		c.BinDirs = configured.BinDirs
	}
	return c
}

// dirLifetime is how long the runtime's CNI directories are assumed not to change.
const dirLifetime = 5 * time.Minute

// runtimeTimeout limits the call to the runtime, so that one that hangs does not use up the check's timeout.
const runtimeTimeout = 2 * time.Second

// configProbe implements cni-config. If the runtime might use other directories, it reports a failure only if the
// runtime's own status does not contradict it.
type configProbe struct {
	configChecker
	// cri is nil if the runtime cannot be called.
	cri *runtime.CRI
	*configWatch
	removal *removalFilter
	// contradicted is true if the runtime's last response contradicted the failure. It still applies while the runtime is
	// slow or restarts.
	contradicted bool
	// confirmed is what the running runtime used at confirmedAt.
	confirmed   hostlayout.Runtime
	confirmedAt time.Time
}

func newConfigProbe(env probes.Env, o ConfigOptions) probes.Probe {
	p := &configProbe{host: env.Host, ConfigOptions: o, configWatch: newConfigWatch(env.Host)}
	p.removal = &removalFilter{env: env}
	if env.Sockets != nil {
		p.cri = runtime.NewCRI(env.Host, env.Sockets, "")
	}
	return p
}

func (p *configProbe) Run(ctx context.Context) health.Result {
	found := p.readRuntime(time.Now())
	l := p.withDirs(found.CNI)
	result := p.removal.apply(ctx, l, p.evaluateUnlessWritten(ctx, l, time.Now()))
	if result.Verdict == health.OK {
		p.contradicted = false
		p.hasPassed = true
	}
	pluginProblem := slices.Contains([]string{PluginMissing, PluginNotExecutable, PluginUnreadable}, result.Reason)
	customConfigDir, customBinDirs := p.ConfigDir != defaultConfigOptions().ConfigDir, !slices.Equal(p.BinDirs, defaultConfigOptions().BinDirs)
	if result.Verdict == health.NotApplicable || customBinDirs && pluginProblem || customConfigDir && !pluginProblem {
		return result
	}
	if found.Err != nil {
		result.Message += " (directories guessed: " + found.Err.Error() + ")"
	}
	if !isFailure(result) || p.cri == nil {
		return result
	}
	uncertain := found.Certainty == hostlayout.Guessed || found.Certainty == hostlayout.Likely && !l.dirsInUse(pluginProblem)
	if !uncertain && !found.SocketGuessed {
		return result
	}
	asked := time.Now()
	ctx, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	ready, socket, err := p.cri.NetworkReady(ctx)
	if err == nil {
		p.contradicted = ready && (uncertain || socket != found.Socket)
	}
	switch {
	case p.contradicted:
		return probes.NotApplicable("the runtime reports its network as ready, but its CNI directories were not found; set configDir and binDirs to check them: %s", result.Message)
	case err != nil && uncertain && time.Since(asked) >= runtimeTimeout:
		slow := probes.ResultFor(probes.Common, health.ReasonSlow, "the runtime is slow and its CNI directories were not found: %s", result.Message)
		slow.Inconclusive = true
		return slow
	case err != nil && found.Certainty == hostlayout.Guessed && found.Socket != "":
		return probes.ResultFor(configReasons, ConfigUnreadable, "the runtime is not responding and its CNI directories were not found: %s", result.Message)
	}
	return result
}

// readRuntime returns the runtime's settings. It keeps them for dirLifetime after the runtime or the kubelet has exited,
// because their command lines cannot be read during a restart.
func (p *configProbe) readRuntime(now time.Time) hostlayout.Runtime {
	found := hostlayout.ReadRuntime(p.host)
	switch {
	case found.Certainty == hostlayout.Confirmed:
		p.confirmed = found
		p.confirmedAt = now
	case now.Sub(p.confirmedAt) < dirLifetime:
		return p.confirmed
	}
	return found
}

// dirsInUse reports whether the configuration directory exists or, for a plugin problem, whether a plugin directory has
// any file. containerd reports its network as ready for a while after the configuration is removed, and never checks
// plugins.
func (c configChecker) dirsInUse(pluginProblem bool) bool {
	if !pluginProblem {
		_, err := c.host.Stat(c.ConfigDir)
		return !isNotExist(err)
	}
	return slices.ContainsFunc(c.BinDirs, func(dir string) bool {
		entries, err := c.host.ReadDir(dir)
		return len(entries) > 0 || err != nil && !isNotExist(err)
	})
}
