package preview

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/adopt"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Options configures Compute.
type Options struct {
	// PlanDir contains the manifests, and StateDir the agent's work state.
	PlanDir, StateDir string
	// Extra manifests are treated as if they were in PlanDir. They replace NodeWrights of the same name.
	Extra []plan.Source
	Host  *hostfs.Root
	// PackageRoot and LogRoot are the host directories for unpacked packages and their logs.
	PackageRoot, LogRoot string
	Facts                plan.Facts
	// Plan has the compile options. If its RejectReason is set, all manifests are rejected.
	Plan plan.Options
	Now  time.Time
}

// Preview is the predicted result of the plan.
type Preview struct {
	Plan     plan.Plan
	Schedule plan.Schedule
	Progress map[string]plan.Progress
	// Adopted lists what would be adopted from another agent's work, for each NodeWright without stored state.
	Adopted map[string][]adopt.Finding
	// Faults has the errors of rejected manifests, and Warnings describes the parts that are ignored.
	Faults   []plan.ManifestError
	Warnings []string
}

// Compute returns the Preview.
func Compute(o Options) (Preview, error) {
	store, err := plandir.ReadStore(o.StateDir)
	if err != nil {
		return Preview{}, fmt.Errorf("read stored plan: %w", err)
	}
	stored, err := runner.ReadState(o.StateDir)
	if err != nil {
		return Preview{}, err
	}
	p := Preview{Progress: map[string]plan.Progress{}, Adopted: map[string][]adopt.Finding{}}
	for name, r := range stored {
		p.Progress[name] = plan.Progress{Host: r.Host}
	}
	sources, warnings, err := plandir.ReadFor(o.PlanDir, store)
	if err != nil {
		return Preview{}, err
	}
	p.Warnings = warnings
	next, faults := store.Update(rejectAll(overlay(sources, o.Extra), o.Plan.RejectReason), p.Progress)
	p.Faults = faults
	entries := next.Entries()
	for _, n := range plan.Compile(entries, o.Facts, o.Plan, p.Progress, o.Now).NodeWrights {
		if _, known := stored[n.Name]; !known && n.State != plan.Refused && n.State != plan.Gone {
			p.adoptExisting(o, n)
		}
	}
	p.Plan = plan.Compile(entries, o.Facts, o.Plan, p.Progress, o.Now)
	p.Schedule = p.Plan.Schedule(p.Progress, o.Now)
	return p, nil
}

// adoptExisting determines what would be adopted from another agent's work on a NodeWright.
func (p *Preview) adoptExisting(o Options, n plan.NodeWright) {
	found, err := runner.ScanHost(o.Host, format.Dirs{Root: o.PackageRoot, Logs: o.LogRoot, NodeWright: n.Name}, n.Work)
	if err == nil && !found.HasStateDir {
		return
	}
	var adopted stages.Host
	if err == nil {
		adopted, p.Adopted[n.Name], err = adopt.Adopt(n.Work.Plan, found)
	}
	if err != nil {
		p.Warnings = append(p.Warnings, fmt.Sprintf("NodeWright %s: cannot adopt existing work: %v", n.Name, err))
		return
	}
	p.Progress[n.Name] = plan.Progress{Host: adopted}
}

// overlay adds the extra manifests to sources, replacing NodeWrights of the same name.
func overlay(sources, extra []plan.Source) []plan.Source {
	replaced := map[string]bool{}
	for _, s := range extra {
		for _, nw := range s.Objects {
			replaced[nw.Name] = true
		}
	}
	var all []plan.Source
	for _, s := range sources {
		s.Objects = slices.DeleteFunc(slices.Clone(s.Objects), func(nw *v1alpha1.NodeWright) bool { return replaced[nw.Name] })
		all = append(all, s)
	}
	return append(all, extra...)
}

// rejectAll marks all sources as rejected, unless why is empty.
func rejectAll(sources []plan.Source, why string) []plan.Source {
	if why == "" {
		return sources
	}
	for i, s := range sources {
		sources[i] = plan.Source{File: s.File, Err: errors.New(why)}
	}
	return sources
}
