package plan

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// minGrace is the minimum graceful shutdown time. With less, the output of a stopped step would be lost.
const minGrace = time.Second

// compileWork compiles a work item into the runner's input. It is the only compiler: a standalone host converts its
// manifests to work items first. The caller decides whether the work may start.
func (c *compiler) compileWork(o WorkItem) (execute.Work, error) {
	p := o.Planned
	w := execute.Work{
		NodeWright: p.NodeWright, UID: string(p.UID), Generation: p.Generation, Admission: o.ActiveAdmission, Rollback: p.Rollback,
		Plan: stages.Plan{Serial: p.Serial, Limits: c.o.Limits}, Packages: map[string]execute.Package{},
	}
	sorted := slices.SortedFunc(slices.Values(p.Packages), func(a, b fettlev1alpha1.PlannedPackage) int { return cmp.Compare(a.Name, b.Name) })
	w.Metadata = metadata(sorted, c.facts, c.o.Agent)
	for _, pkg := range sorted {
		w.Plan.Packages = append(w.Plan.Packages, nodewright.StagePackage(pkg, o.Configs[pkg.Name], hash))
		runnerPkg, err := c.runnerPackage(w.UID, pkg, o.Configs[pkg.Name])
		if err != nil {
			return execute.Work{}, fmt.Errorf("package %s: %w", pkg.Name, err)
		}
		w.Packages[pkg.Name] = runnerPkg
	}
	return w, nil
}

// hash returns a short digest for detecting changes of a value.
func hash(value string) string {
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:16])
}

// runnerPackage returns the settings with which the runner runs a package.
func (c *compiler) runnerPackage(uid string, pkg fettlev1alpha1.PlannedPackage, config map[string]string) (execute.Package, error) {
	p := pkg.Spec
	env, err := c.environment(uid, pkg.Name, p)
	if err != nil {
		return execute.Package{}, err
	}
	out := execute.Package{
		Image: image.Reference{Repository: p.Image, Version: p.Version, Digest: p.ContainerSHA},
		Env:   env, ConfigMap: config, Resources: c.o.Resources, StageTimeout: c.o.StageTimeout,
	}
	if p.ContainerSHA == "" {
		out.LearnedDigest = pkg.Digest
	}
	for _, v := range p.Env {
		if v.ValueFrom != nil && v.ValueFrom.SecretKeyRef != nil {
			out.SecretEnv = append(out.SecretEnv, v.Name)
		}
	}
	if p.StageTimeout != nil {
		out.StageTimeout = p.StageTimeout.Duration
	}
	if p.GracefulShutdown != nil {
		out.GracefulShutdown = max(p.GracefulShutdown.Duration, minGrace)
	}
	if r := p.Resources; r != nil {
		out.Resources = execute.Resources{
			CPURequest: r.CPURequest.MilliValue(), CPULimit: r.CPULimit.MilliValue(),
			MemoryRequest: r.MemoryRequest.Value(), MemoryLimit: r.MemoryLimit.Value(),
		}
	}
	return out, nil
}

// notes lists the settings of a NodeWright that are ignored or behave differently on a standalone host.
func notes(nw *v1alpha1.NodeWright) []string {
	var all []string
	addIf := func(cond bool, what string) {
		if cond {
			all = append(all, what)
		}
	}
	spec := nw.Spec
	addIf(spec.Sequencing == v1alpha1.SequencingAll, "sequencing all behaves like node on a standalone host")
	addIf(spec.DeploymentPolicy != "" || spec.InterruptionBudget != nil, "budgets and policies are ignored on a standalone host")
	addIf(spec.RuntimeRequired || spec.AutoTaintNewNodes, "runtimeRequired and autoTaintNewNodes are ignored: a standalone host has no taints")
	addIf(spec.DrainConfig != nil || len(spec.PodNonInterruptLabels.MatchLabels)+len(spec.PodNonInterruptLabels.MatchExpressions) > 0,
		"drainConfig and podNonInterruptLabels are ignored on a standalone host")
	return append(all, nodewright.PackageWarnings(nw)...)
}
