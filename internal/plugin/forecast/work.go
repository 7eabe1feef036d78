package forecast

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Work is what the agent of a node runs.
type Work struct {
	// Packages are in the order in which they start.
	Packages []PackageWork `json:"packages,omitempty"`
	// Interrupts describes each interrupt, such as "reboot" or "restart containerd".
	Interrupts []string `json:"interrupts,omitempty"`
	// Drain is true if the node is cordoned and drained.
	Drain bool `json:"drain"`
}

// PackageWork has the stages that run for one package.
type PackageWork struct {
	Name    string   `json:"name"`
	Version string   `json:"version"`
	Stages  []string `json:"stages"`
}

// workForecaster runs the agent's stage machine on what nodes have reported.
type workForecaster struct {
	after *nodewrightv1alpha1.NodeWright
	// configs has the known configurations, by their hash.
	configs map[string]map[string]string
	// known caches the results, because most nodes are in the same state.
	known map[string]Work
}

func newWorkForecaster(before, after *nodewrightv1alpha1.NodeWright) *workForecaster {
	f := &workForecaster{after: after, configs: map[string]map[string]string{}, known: map[string]Work{}}
	for _, nw := range []*nodewrightv1alpha1.NodeWright{cmp.Or(before, after), after} {
		for _, p := range nw.Spec.Packages {
			f.configs[nodewright.ConfigHash(p.ConfigMap)] = p.ConfigMap
		}
	}
	return f
}

// on returns the work that remains on a node.
func (f *workForecaster) on(in planner.Input) Work {
	if in.Wanted == nil {
		return Work{}
	}
	state, previous := f.state(in), map[string]fettlev1alpha1.PlannedPackage{}
	if in.Planned != nil && in.Planned.UID == in.Wanted.UID {
		for _, p := range in.Planned.Packages {
			previous[p.Name] = fettlev1alpha1.PlannedPackage{Spec: nodewrightv1alpha1.Package{Version: p.Spec.Version}, Config: p.Config}
		}
	}
	key, _ := json.Marshal([]any{state, previous}) // API types can always be encoded
	work, known := f.known[string(key)]
	if !known {
		work = f.simulate(in, state, previous)
		f.known[string(key)] = work
	}
	return work
}

// state returns the packages on a node: as its agent reports them, or else as another controller left them.
func (f *workForecaster) state(in planner.Input) (state []nodewrightv1alpha1.PackageStatus) {
	if in.Progress != nil {
		for _, p := range in.Progress.Packages {
			state = append(state, p.PackageStatus)
		}
		return state
	}
	var adopted nodewrightv1alpha1.NodeState
	if json.Unmarshal([]byte(nodemeta.Adoptable(in.Node, f.after.Name)), &adopted) != nil {
		return nil
	}
	return slices.DeleteFunc(sorted(adopted), func(p nodewrightv1alpha1.PackageStatus) bool {
		return strings.HasPrefix(string(p.Stage), string(stages.Uninstall)) && stages.State(p.State) == stages.Complete
	})
}

func (f *workForecaster) simulate(in planner.Input, state []nodewrightv1alpha1.PackageStatus, previous map[string]fettlev1alpha1.PlannedPackage) (work Work) {
	plan := stages.Plan{Serial: in.Wanted.Serial, Admitted: true, Drained: true}
	for _, p := range in.Wanted.Packages {
		p.Rerun, p.Retry = nil, "" // these requests have been handled
		plan.Packages = append(plan.Packages, nodewright.StagePackage(p, f.after.Spec.Packages[p.Name].ConfigMap, func(value string) string { return value }))
	}
	var host stages.Host
	for _, p := range state {
		host.Records = append(host.Records, f.record(p, previous))
	}
	slices.SortFunc(host.Records, func(a, b stages.Record) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version))
	})
	stages.Simulate(plan, host, in.Now, func(_ int, task stages.Task, _ stages.Plan, _ stages.Host) {
		if len(task.Members) > 0 {
			work.Interrupts, work.Drain = append(work.Interrupts, describeInterrupt(task.Disruption)), true
			return
		}
		at := slices.IndexFunc(work.Packages, func(p PackageWork) bool { return p.Name == task.Name && p.Version == task.Version })
		if at < 0 {
			at, work.Packages = len(work.Packages), append(work.Packages, PackageWork{Name: task.Name, Version: task.Version})
		}
		work.Packages[at].Stages = append(work.Packages[at].Stages, string(task.Stage))
	})
	return work
}

// record converts a reported package to the agent's record. An unfinished stage runs again. previous has the node's plan.
func (f *workForecaster) record(p nodewrightv1alpha1.PackageStatus, previous map[string]fettlev1alpha1.PlannedPackage) stages.Record {
	r := stages.Record{Name: p.Name, Version: p.Version, Stage: stages.Stage(p.Stage), State: stages.InProgress, InterruptPending: p.InterruptPending}
	if stages.State(p.State) == stages.Complete {
		r.State = stages.Complete
	}
	r.Configured = slices.Contains([]stages.Stage{stages.Config, stages.Interrupt, stages.PostInterrupt}, r.Stage)
	wanted := f.after.Spec.Packages[p.Name].ConfigMap
	planned, wasPlanned := previous[p.Name]
	r.Replaced = wasPlanned && view.IsLowerVersion(planned.Spec.Version, p.Version)
	switch {
	case !wasPlanned: // adopted; the host's files tell the agent which configuration ran
		r.Config = maps.Clone(wanted)
	case planned.Config != nil:
		r.Config = maps.Clone(f.configs[planned.Config.Hash]) // if it is unknown, every key counts as changed
	}
	return r
}

func describeInterrupt(d stages.Disruption) string {
	switch d.Type {
	case stages.Service:
		return strings.TrimSpace("restart " + strings.Join(d.Services, " "))
	case stages.RestartAllServices:
		return "restart all services"
	}
	return string(d.Type)
}
