package nodewright

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Warnings returns warnings for settings that are valid in a cluster but probably unintended.
func Warnings(nw *v1alpha1.NodeWright) []string {
	var all []string
	spec := nw.Spec
	if isEmpty(spec.NodeSelectors) {
		all = append(all, "spec.nodeSelectors is empty: every node of the cluster is selected")
	}
	if spec.AutoTaintNewNodes && !spec.RuntimeRequired {
		all = append(all, "spec.autoTaintNewNodes has no effect without runtimeRequired")
	}
	all = append(all, PackageWarnings(nw)...)
	if interrupts(spec) && spec.InterruptionBudget == nil && spec.DeploymentPolicy == "" {
		all = append(all, "spec has neither interruptionBudget nor deploymentPolicy: all selected nodes are interrupted at once, unless a FleetPolicy limits that")
	}
	if b := spec.InterruptionBudget; b != nil && (b.Count != nil && *b.Count == 0 || b.Percent != nil && *b.Percent == 0) {
		all = append(all, "spec.interruptionBudget is 0: one node at a time is still admitted; to pause the rollout, annotate it with "+v1alpha1.PauseAnnotation+"=true")
	}
	return all
}

// Notes describes settings that are valid and may be intended, but surprise some authors.
func Notes(nw *v1alpha1.NodeWright) (all []string) {
	for _, name := range slices.Sorted(maps.Keys(nw.Spec.Packages)) {
		p := nw.Spec.Packages[name]
		patterns := slices.Collect(maps.Keys(p.ConfigInterrupts))
		keys := slices.DeleteFunc(slices.Sorted(maps.Keys(p.ConfigMap)), func(key string) bool {
			return slices.ContainsFunc(patterns, func(pattern string) bool { return stages.MatchKey(pattern, key) })
		})
		if len(keys) > 0 {
			all = append(all, fmt.Sprintf("spec.packages[%s].configMap: an edit of %s causes no interrupt; if it needs one, add the key to configInterrupts",
				name, strings.Join(keys, ", ")))
		}
	}
	return all
}

// interrupts reports whether a package may interrupt a node.
func interrupts(spec v1alpha1.NodeWrightSpec) bool {
	for _, p := range spec.Packages {
		if p.Interrupt != nil || len(p.ConfigInterrupts) > 0 {
			return true
		}
	}
	return false
}

// PackageWarnings returns the warnings that apply both in a cluster and on a standalone host.
func PackageWarnings(nw *v1alpha1.NodeWright) []string {
	var all []string
	for _, key := range []string{v1alpha1.PauseAnnotation, v1alpha1.DisableAnnotation} {
		if value, set := nw.Annotations[key]; set && value != "true" && value != "false" {
			all = append(all, fmt.Sprintf(`metadata.annotations[%s] is %q and has no effect; write "true" in lower case`, key, value))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(nw.Spec.Packages)) {
		p := nw.Spec.Packages[name]
		at := "spec.packages[" + name + "]"
		if _, err := semver.StrictNewVersion(p.Version); err != nil {
			all = append(all, fmt.Sprintf("%s.version %q is not a strict semantic version", at, p.Version))
		}
		if p.AgentImageOverride != "" {
			all = append(all, at+".agentImageOverride has no effect, except that changing it retries a failed stage")
		}
		all = append(all, memoryWarnings(at+".resources", p.Resources)...)
		disruptions := slices.Collect(maps.Values(p.ConfigInterrupts))
		if p.Interrupt != nil {
			disruptions = append(disruptions, *p.Interrupt)
		}
		for _, d := range disruptions {
			if d.Type == v1alpha1.InterruptReboot && p.StageTimeout != nil && p.StageTimeout.Duration == 0 {
				all = append(all, at+".stageTimeout is 0: a reboot that does not happen fails only after 2h")
			}
			if d.Type == v1alpha1.InterruptService && len(d.Services) == 0 {
				all = append(all, at+" restarts no service, because services is empty")
			}
		}
	}
	return all
}

// clusterReference matches an escaped dollar sign, or a reference to a variable that the kubelet gives to every pod.
var clusterReference = regexp.MustCompile(`\$\$|\$\((KUBERNETES_SERVICE_(?:HOST|PORT))\)`)

// StandaloneWarnings returns the warnings that apply only on a host without a cluster.
func StandaloneWarnings(nw *v1alpha1.NodeWright) []string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(nw.Spec.Packages)) {
		known := map[string]bool{} // defined by an earlier entry, or already reported
		for i, v := range nw.Spec.Packages[name].Env {
			for _, match := range clusterReference.FindAllStringSubmatch(v.Value, -1) {
				if variable := match[1]; variable != "" && !known[variable] {
					known[variable] = true
					all = append(all, fmt.Sprintf("spec.packages[%s].env[%d].value uses $(%s), which has no value on a host without a cluster; define it earlier in env", name, i, variable))
				}
			}
			known[v.Name] = true
		}
	}
	return all
}

// memoryWarnings warns about amounts below 1 MiB, in which no step can run. They are usually "512m" for "512Mi".
func memoryWarnings(at string, r *v1alpha1.PackageResources) (all []string) {
	if r == nil {
		return nil
	}
	warn := func(name string, amount *resource.Quantity) {
		if amount != nil && amount.Sign() > 0 && amount.CmpInt64(1<<20) < 0 {
			all = append(all, fmt.Sprintf("%s.%s is %s, which is less than 1 MiB; write Mi for mebibytes, because m means thousandths of a byte", at, name, amount))
		}
	}
	warn("memoryRequest", r.MemoryRequest)
	warn("memoryLimit", r.MemoryLimit)
	return all
}
