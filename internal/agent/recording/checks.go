package recording

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/bmc"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// Supports reports whether a kind of check reads only what a recording holds. gpu-device-plugin needs sockets.
// gpu-processes needs several runs, and would list every process of the host.
func Supports(k probes.Kind) bool {
	return k.Replayable || slices.Contains([]string{
		gpu.PCI.Name, gpu.Driver.Name, gpu.NVML.Name, gpu.Devices.Name, gpu.Recovery.Name, gpu.Memory.Name, gpu.NVLink.Name,
		gpu.Fabric.Name, gpu.Clocks.Name, gpu.Temperature.Name, gpu.MIG.Name, gpu.Versions.Name, gpu.InfiniBand.Name, bmc.Check.Name,
	}, k.Name)
}

// selectChecks returns the enabled checks that can be recorded, and the names of the GPU checks that cannot.
func selectChecks(configured []config.Check) (checks []config.Check, omitted []string) {
	for _, c := range configured {
		switch {
		case c.Settings.Disabled, hasCheck(checks, c.Settings.Name):
		case Supports(c.Kind):
			checks = append(checks, c)
		case c.Kind.Condition == gpu.PCI.Condition:
			omitted = append(omitted, c.Settings.Name)
		}
	}
	return checks, omitted
}

func hasCheck(checks []config.Check, name string) bool {
	return slices.ContainsFunc(checks, func(c config.Check) bool { return c.Settings.Name == name })
}

// encodeChecks returns the settings that affect a single run. Options at their default are left out, so that a replay
// uses the defaults of its own release.
func encodeChecks(checks []config.Check, change func(string) string) (entries []map[string]any) {
	for _, c := range checks {
		s := c.Settings
		dependsOn := slices.DeleteFunc(append([]string{}, s.DependsOn...), func(name string) bool { return !hasCheck(checks, name) })
		entry := map[string]any{"name": s.Name, "kind": c.Kind.Name, "condition": s.Condition, "severity": s.Severity, "dryRun": s.DryRun, "dependsOn": dependsOn}
		defaults := strictyaml.Settings(c.Kind.NewOptions())
		for i, option := range strictyaml.Settings(c.Options) {
			if value := option.Plain(true); !reflect.DeepEqual(value, defaults[i].Plain(true)) {
				entry[option.Path] = mapText(value, change)
			}
		}
		entries = append(entries, entry)
	}
	return entries
}

// mapText applies change to the strings in a result of strictyaml.Setting.Plain.
func mapText(value any, change func(string) string) any {
	switch v := value.(type) {
	case string:
		return change(v)
	case []any:
		for i := range v {
			v[i] = mapText(v[i], change)
		}
	case map[string]any:
		for key := range v {
			v[key] = mapText(v[key], change)
		}
	}
	return value
}

// decodeChecks validates entries like a configuration file in which only the supported kinds exist.
func decodeChecks(entries []map[string]any) ([]config.Check, error) {
	if len(entries) == 0 {
		return nil, errors.New("checks: the list is empty; make a new recording")
	}
	content, err := json.Marshal(map[string]any{"checks": entries})
	if err != nil {
		return nil, fmt.Errorf("checks: %w", err)
	}
	kinds := slices.DeleteFunc(catalogue.Kinds(), func(k probes.Kind) bool { return !Supports(k) })
	c, err := config.Parse("recorded configuration", content, kinds)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(c.Checks, func(c config.Check) bool {
		return !slices.ContainsFunc(entries, func(entry map[string]any) bool { return entry["name"] == c.Settings.Name })
	}), nil
}
