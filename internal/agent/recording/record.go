package recording

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/version"
)

// RunFunc runs each check once, and returns the verdicts by the name of the check.
type RunFunc func(checks []config.Check, env probes.Env) map[string]Verdict

// Record runs the supported checks on the host of live and on kernelLog. It returns what they read, with the
// identifiers replaced.
func Record(configured []config.Check, live probes.Env, kernelLog kmsg.Capture, run RunFunc, log *slog.Logger) (*Recording, error) {
	checks, omitted := selectChecks(configured)
	if len(checks) == 0 {
		return nil, errors.New("all GPU, InfiniBand, BMC and kernel log checks are disabled; name the checks to record")
	}
	if !slices.ContainsFunc(checks, func(c config.Check) bool { return c.Kind.Replayable }) {
		kernelLog = kmsg.Capture{Missing: true}
	}
	captured, err := kernelLog.Replay(log)
	if err != nil {
		return nil, fmt.Errorf("copy the kernel log: %w", err)
	}
	defer captured.Close()
	host, files := live.Host.Record()
	_, _ = host.Stat("/etc") // the replay recognizes the root of a host by it
	env := probes.Env{Host: host, NodeName: live.NodeName, Getenv: live.Getenv, NVIDIA: nvidia.New(host, live.Getenv), KernelLog: captured, Inventory: live.Inventory}
	defer env.NVIDIA.Close()
	nvml := env.NVIDIA.Record()
	sensors := &bmcRecorder{Source: live.BMC}
	env.BMC = sensors
	var units *unitRecorder
	if live.Systemd != nil {
		units = newUnitRecorder(live.Systemd)
		env.RecordedUnits = units
	}
	verdicts := run(checks, env)

	a := newAnonymizer()
	a.learnHost(live.Host, live.NodeName)
	parts := a.learnHardware(live, nvml())
	assemble := func(change func(string) string) *Recording {
		return &Recording{
			Format: formatVersion, Agent: version.String(), Verdicts: verdicts, Omitted: omitted,
			Hardware:  mapHardware(parts, change),
			Checks:    encodeChecks(checks, change),
			Inventory: live.Inventory.Record().MapText(change),
			BMC:       sensors.recorded(change),
			Systemd:   units.recorded(change),
			NVML:      nvml().MapText(change),
			Files:     withoutProductData(files()).MapText(change),
			KernelLog: kernelLog.MapText(change),
		}
	}
	assemble(a.learn) // an identifier may be labeled in one text, and appear without its label in an earlier one
	return assemble(a.replace), nil
}
