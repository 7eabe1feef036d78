package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// explainTask returns why a task runs.
func explainTask(plan stages.Plan, host stages.Host, task stages.Task) string {
	if len(task.Members) > 0 {
		return explainInterrupt(plan, host, task)
	}
	record, exists := host.Record(task.Name, task.Version)
	switch {
	case exists && record.Running:
		return "in progress"
	case exists && record.Failures > 0:
		return fmt.Sprintf("failed %s; attempt %d", formatTimes(record.Failures), task.Attempt)
	case task.Fresh && record.Rerun != "":
		return "rerun requested"
	case task.Fresh && exists && task.Stage == stages.Apply:
		return "an unfinished upgrade or uninstall may have changed the package"
	}
	switch task.Stage {
	case stages.Apply:
		return explainApply(host, task)
	case stages.Upgrade:
		return fmt.Sprintf("%s is installed", task.Previous)
	case stages.Config:
		if len(record.Changed) > 0 {
			return "configuration changed: " + strings.Join(record.Changed, ", ")
		}
		return "follows " + string(previousStage(record))
	case stages.PostInterrupt:
		return "follows the interrupt"
	case stages.Uninstall:
		return "uninstall requested"
	}
	return ""
}

// previousStage returns the stage that precedes config for a version.
func previousStage(r stages.Record) stages.Stage {
	if r.Stage == stages.Upgrade {
		return stages.Upgrade
	}
	return stages.Apply
}

func explainApply(host stages.Host, task stages.Task) string {
	for _, r := range host.RecordsOf(task.Name) {
		if r.Version != task.Version {
			return fmt.Sprintf("downgrade from %s, whose changes remain on the host", r.Version)
		}
	}
	return "not installed yet"
}

// explainInterrupt lists the packages and configuration changes that require an interrupt.
func explainInterrupt(plan stages.Plan, host stages.Host, task stages.Task) string {
	var reasons []string
	for _, name := range task.Members {
		i := slices.IndexFunc(plan.Packages, func(p stages.Package) bool { return p.Name == name })
		if i < 0 {
			continue
		}
		p := plan.Packages[i]
		record := recordOf(host, p)
		if record.InterruptPending && p.Interrupt != nil {
			reasons = append(reasons, fmt.Sprintf("%s requires %s", name, DescribeInterrupt(*p.Interrupt)))
		}
		for _, key := range record.Changed {
			for pattern, d := range p.ConfigInterrupts {
				if stages.MatchKey(pattern, key) {
					reasons = append(reasons, fmt.Sprintf("%s of %s changed, which requires %s", key, name, DescribeInterrupt(d)))
				}
			}
		}
	}
	if host.Interruption != nil && host.Interruption.Failures > 0 {
		reasons = append(reasons, fmt.Sprintf("failed %s; attempt %d", formatTimes(host.Interruption.Failures), task.Attempt))
	}
	slices.Sort(reasons)
	return strings.Join(reasons, "; ")
}

// recordOf returns the record of the planned version of a package, or else of the version that is being uninstalled.
func recordOf(host stages.Host, p stages.Package) stages.Record {
	if r, exists := host.Record(p.Name, p.Version); exists {
		return r
	}
	for _, r := range host.RecordsOf(p.Name) {
		if r.Stage == stages.Uninstall || r.Stage == stages.UninstallInterrupt {
			return r
		}
	}
	return stages.Record{}
}

// DescribeInterrupt returns what an interrupt does, as a noun phrase.
func DescribeInterrupt(d stages.Disruption) string {
	switch d.Type {
	case stages.Reboot:
		return "a reboot"
	case stages.RestartAllServices:
		return "service procps force-reload"
	case stages.Service:
		if len(d.Services) == 0 {
			return "a systemd reload"
		}
		return "a restart of " + strings.Join(d.Services, ", ")
	}
	return "a no-op interrupt"
}

func formatTimes(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}
