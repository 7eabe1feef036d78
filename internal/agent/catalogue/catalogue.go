// Package catalogue lists all kinds of checks and builds the configured checks.
package catalogue

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/selfcheck"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/bmc"
	"github.com/fettle-dev/fettle/internal/probes/cni"
	"github.com/fettle-dev/fettle/internal/probes/custom"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/probes/kernel"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
	"github.com/fettle-dev/fettle/internal/probes/network"
	"github.com/fettle-dev/fettle/internal/probes/runtime"
	"github.com/fettle-dev/fettle/internal/probes/scheduler"
	"github.com/fettle-dev/fettle/internal/probes/storage"
	"github.com/fettle-dev/fettle/internal/probes/xid"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// Kinds returns all kinds of checks, in display order.
func Kinds() []probes.Kind {
	return []probes.Kind{
		cni.Config, cni.Daemon, cni.IPAM, cni.Forwarding, network.ServiceProxy, network.Interfaces, network.DefaultRoute, network.Tunnels,
		storage.RootFilesystem, storage.Node, storage.Filesystems, storage.Mount, storage.Disks, storage.Arrays, storage.Mappings, storage.ISCSI, storage.CSI,
		kernel.Clock, kernel.ProcessIDs, kernel.FileHandles, kernel.Conntrack, kernel.NeighbourTable,
		kernel.Taints, kernel.Pressure, kernel.MemoryErrors, bmc.Check, kernel.Reboot,
		kernellog.Kernel, kernellog.Storage, kernellog.Network, xid.Xid, kernellog.Accelerator,
		gpu.PCI, gpu.Driver, gpu.NVML, gpu.Devices, gpu.Recovery, gpu.Memory, gpu.NVLink, gpu.Fabric, gpu.Clocks, gpu.Temperature, gpu.MIG, gpu.Versions, gpu.Processes, gpu.DevicePlugin,
		gpu.CUDA, gpu.LoadTest, gpu.InfiniBand,
		runtime.ContainerRuntime, runtime.RuntimeNetwork, runtime.Kubelet, runtime.Sandboxes, runtime.Units,
		selfcheck.Config, selfcheck.Heartbeat, selfcheck.Work,
		custom.Exec, custom.HTTP, custom.TCP, custom.File, custom.GRPC, custom.DNS, custom.LogPattern, custom.JournalPattern, custom.FilePattern, cni.Status,
		storage.NVMe, storage.LVM, runtime.Images, gpu.Schedule,
	}
}

// Build creates the enabled checks. It returns them in the same order for the scheduler and for the health engine.
func Build(checks []config.Check, env probes.Env) ([]scheduler.Check, []health.Check) {
	var scheduled []scheduler.Check
	var named []string
	states := EngineChecks(checks)
	for _, c := range checks {
		if c.Settings.Disabled {
			continue
		}
		if namer, is := c.Options.(probes.StorageNamer); is {
			named = append(named, namer.NamedStorage()...)
		}
		scheduled = append(scheduled, scheduler.Check{
			Name: c.Settings.Name, Probe: buildProbe(c, env), Definition: states[len(scheduled)].Definition,
			Interval: c.Settings.Interval, Timeout: c.Settings.Timeout, FailureSpacing: c.Kind.FailureSpacing,
			PollWhileFatal: c.Kind.PollWhileFatal, NeverSkip: c.Kind.NeverSkip, Group: groupOf(c), CommandRuns: commandRuns(c),
		})
	}
	env.NamedStorage.Set(named)
	return scheduled, states
}

// EngineChecks returns the enabled checks for the health engine.
func EngineChecks(checks []config.Check) (states []health.Check) {
	disabled := map[string]bool{}
	for _, c := range checks {
		disabled[c.Settings.Name] = c.Settings.Disabled
	}
	for _, c := range checks {
		if c.Settings.Disabled {
			continue
		}
		state := engineCheck(c.Settings, disabled)
		state.Definition = definitionHash(c)
		state.ExternalReasons = c.Kind.Reasons.External()
		if !c.Kind.Template { // the timeout of a user's own check is the user's limit
			state.SlowFor = probes.HangLimit
		}
		state.Reasons = c.Kind.Reasons
		state.Silences = c.Silences
		state.DefaultCondition = c.Kind.Condition
		states = append(states, state)
	}
	return states
}

// buildProbe makes the probe of a check. A built-in check of the host is unknown if the host root is not the root of a host:
// it would mistake every missing file for a missing feature, or examine the agent's own container.
func buildProbe(c config.Check, env probes.Env) probes.Probe {
	probe := c.Kind.Build(env, c.Options)
	if c.Kind.Name == runtime.RuntimeNetwork.Name {
		probe = cni.TolerateConfigRemoval(env, probe)
	}
	if env.Host == nil || !needsHostRoot(c.Kind) || hostlayout.IsHostRoot(env.Host) {
		return probe
	}
	return probes.Func(func(ctx context.Context) health.Result {
		if hostlayout.IsHostRoot(env.Host) { // it was mounted after the agent started
			return probe.Run(ctx)
		}
		return probes.ResultFor(probes.Common, probes.ReasonHostRootInvalid, "%s is not the root of a host: it has no /etc and no files in /proc, /sys or /dev", env.Host.Path("/"))
	})
}

// commandRuns returns the value of scheduler.Check.CommandRuns.
func commandRuns(c config.Check) int {
	if c.Kind.Name != custom.Exec.Name {
		return 0
	}
	return max(c.Settings.Thresholds().Success, 1)
}

// needsHostRoot is false for checks that the user defines, for checks of the agent itself, and for those that examine the
// network through sockets.
func needsHostRoot(k probes.Kind) bool {
	overSockets := []string{network.Interfaces.Name, network.DefaultRoute.Name, network.Tunnels.Name, network.ServiceProxy.Name}
	return !k.Template && k.Condition != selfcheck.Config.Condition && !slices.Contains(overSockets, k.Name)
}

// engineCheck converts a check's settings for the health engine. It drops dependencies on disabled checks.
func engineCheck(s config.CheckSettings, disabled map[string]bool) health.Check {
	return health.Check{
		Name: s.Name, Condition: string(s.Condition), Thresholds: s.Thresholds(), Severity: s.Severity,
		MinHold: s.MinHold, Flapping: health.Flapping(s.Flapping), StaleAfter: s.StaleAfter, Clearing: s.Clearing,
		DependsOn: slices.DeleteFunc(slices.Clone(s.DependsOn), func(name string) bool { return disabled[name] }),
		DryRun:    s.DryRun,
	}
}

// definitionHash identifies what a check examines and how. It covers the kind and the options, but not the interval.
// Options at their default value are omitted, so that saved results survive an upgrade that adds an option or changes a
// default. The engine compares the condition type separately.
func definitionHash(c config.Check) string {
	options := optionValues(c.Options)
	for path, value := range optionValues(c.Kind.NewOptions()) {
		if reflect.DeepEqual(options[path], value) {
			delete(options, path)
		}
	}
	text, err := json.Marshal([]any{c.Kind.Name, options})
	if err != nil {
		panic("catalogue: options of " + c.Kind.Name + ": " + err.Error()) // cannot happen: the values are strings, numbers and booleans
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

func optionValues(options any) map[string]any {
	values := map[string]any{}
	for _, s := range strictyaml.Settings(options) {
		values[s.Path] = s.Plain(false)
	}
	return values
}

// groupOf groups the built-in checks by condition. A user's own check may be expensive, so it keeps to its interval.
func groupOf(c config.Check) string {
	if c.Kind.Template {
		return ""
	}
	return c.Kind.Condition
}
