package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// A package step leaves the host in a known state only if it runs to its end. A new configuration is therefore deferred
// until the package has completed or failed with the current one, or until the user requests it.

// deferConfigs keeps the configuration from before for each package that has the same version and may not be
// reconfigured yet.
func (e Entry) deferConfigs(before Entry, p Progress) Entry {
	held := map[string]map[string]string{}
	for name, cur := range e.Object.Spec.Packages {
		prev, exists := before.Object.Spec.Packages[name]
		active := before.configOf(name)
		if exists && prev.Version == cur.Version && !maps.Equal(active, cur.ConfigMap) && !gateOpen(e.Object, name, cur.Version, p.Host) {
			held[name] = active
		}
	}
	e.Held = nil
	if len(held) > 0 {
		e.Held = held
	}
	return e
}

// configOf returns the active configuration of a package.
func (e Entry) configOf(name string) map[string]string {
	if held, ok := e.Held[name]; ok {
		return held
	}
	return e.Object.Spec.Packages[name].ConfigMap
}

// gateOpen reports whether the configuration of a package may change.
func gateOpen(nw *v1alpha1.NodeWright, name, version string, host stages.Host) bool {
	r, started := host.Record(name, version)
	switch {
	case isTrue(nw.Annotations, v1alpha1.PauseAnnotation):
		return false
	case isUninstalling(host, name):
		return false
	case !started:
		return true
	case r.State == stages.Complete && !r.Running:
		return stages.IsComplete(stages.Plan{Packages: []stages.Package{nodewright.StagePackage(plannedPackage(name, nw.Spec.Packages[name], Request{}), nil, hash)}}, host)
	}
	return r.Failures > 0 && slices.Contains([]stages.Stage{stages.Config, stages.Interrupt, stages.PostInterrupt}, r.Stage)
}

// isUninstalling reports whether any version of the package is being uninstalled.
func isUninstalling(host stages.Host, name string) bool {
	return slices.ContainsFunc(host.RecordsOf(name), func(r stages.Record) bool {
		return r.Stage == stages.Uninstall || r.Stage == stages.UninstallInterrupt
	})
}

// deferralMessages explains, by package, why a new configuration is deferred.
func (e Entry) deferralMessages(p Progress) map[string]string {
	var all map[string]string
	for name := range e.Held {
		if all == nil {
			all = map[string]string{}
		}
		all[name] = e.deferralMessage(name, p.Host)
	}
	return all
}

func (e Entry) deferralMessage(name string, host stages.Host) string {
	failed, hasFailed := FailedRecord(host, name)
	switch {
	case isTrue(e.Object.Annotations, v1alpha1.PauseAnnotation):
		return "the new configMap is deferred while the NodeWright is paused"
	case hasFailed:
		return fmt.Sprintf("the new configMap is deferred, so stage %s is retried with the old one; to retry with the new one, run: "+
			"nodeagent retry %s --nodewright %s --current-config", failed.Stage, name, e.Object.Name)
	case isUninstalling(host, name):
		return "the new configMap is deferred until the package is uninstalled"
	}
	return "the new configMap is deferred until the package completes, or fails at config or later"
}

// FailedRecord returns the version of a package whose last attempt failed, whether or not it has retries left.
func FailedRecord(host stages.Host, name string) (stages.Record, bool) {
	for _, r := range host.RecordsOf(name) {
		if r.Failures > 0 || r.State == stages.Erroring {
			return r, true
		}
	}
	return stages.Record{}, false
}
