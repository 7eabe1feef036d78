package recording

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/probes"
)

// replayTimeout replaces the timeouts of the checks.
const replayTimeout = time.Minute

// Replay runs the recorded checks on the recorded host. It describes each verdict that differs from the recorded one.
func (r *Recording) Replay(run RunFunc, log *slog.Logger) (differences []string, err error) {
	checks, err := decodeChecks(r.Checks)
	if err != nil {
		return nil, err
	}
	for i := range checks {
		checks[i].Settings.Timeout = replayTimeout
	}
	env := probes.Env{Getenv: func(string) string { return "" }, Inventory: r.Inventory.Replay(), BMC: r.BMC}
	if r.Systemd != nil {
		env.RecordedUnits = r.Systemd
	}
	if env.Host, err = r.Files.Replay(); err != nil {
		return nil, fmt.Errorf("files: %w", err)
	}
	if env.NVIDIA, err = r.NVML.Replay(env.Host); err != nil {
		return nil, fmt.Errorf("nvml: %w", err)
	}
	if env.KernelLog, err = r.KernelLog.Replay(log); err != nil {
		return nil, fmt.Errorf("kernelLog: %w", err)
	}
	defer env.KernelLog.Close()
	verdicts := run(checks, env)
	for _, name := range slices.Sorted(maps.Keys(verdicts)) {
		if recorded, found := r.Verdicts[name]; found && recorded != verdicts[name] {
			differences = append(differences, fmt.Sprintf("%s was recorded as %s, but replays as %s", name, recorded, verdicts[name]))
		}
	}
	return differences, nil
}
