package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Facts describes the host.
type Facts struct {
	// Node is the host's name.
	Node string
	// Labels are matched against nodeSelectors.
	Labels map[string]string
	// Annotations and Taints are passed to packages.
	Annotations map[string]string
	Taints      []string
	// ServiceEnv has the variables with the API server's address. It is empty without a cluster.
	ServiceEnv map[string]string
}

// Options configures Compile. DefaultOptions returns the defaults.
type Options struct {
	// StageTimeout limits a stage attempt of a package that sets no timeout. Zero means no limit.
	StageTimeout time.Duration
	// Limits controls the retries after failures.
	Limits stages.Limits
	// Resources applies to the steps of a package that sets no resources.
	Resources execute.Resources
	// Agent is the agent version that is passed to packages.
	Agent string
	// RejectReason, if set, is why no local NodeWright runs on this host, for example because it has joined a cluster.
	// Running stages still finish.
	RejectReason string
	// Values resolves the valueFrom entries in a package's env. If it is nil, entries that need it are rejected.
	Values Values
}

// DefaultOptions returns the options of a host with the default configuration.
func DefaultOptions() Options {
	return Options{StageTimeout: time.Hour, Limits: stages.Limits{Retries: 3, FailedTTL: 24 * time.Hour}}
}

// Progress is the recorded progress of a NodeWright's packages.
type Progress struct {
	Host stages.Host
	// Reboot is the most recently requested reboot.
	Reboot interrupts.Reboot
	// Unsettled, if set, is why finished work does not count as complete yet.
	Unsettled string
	// Unchecked, if set, is why packages from before the host became this Node do not count as complete yet.
	Unchecked string
	// Running is the UID of the attempt of a Maintenance whose tasks are running, or empty. It may be an earlier attempt.
	Running string
}

// State is the state of a NodeWright on this host.
type State string

// States of a NodeWright. New stages start only in Active.
const (
	// Active means that its packages are being applied, in dependency order.
	Active State = "Active"
	// Complete means that all its packages are in the desired state.
	Complete State = "Complete"
	// Waiting means that an earlier NodeWright is not complete.
	Waiting State = "Waiting"
	// Paused means that it is paused. Later NodeWrights wait for it.
	Paused State = "Paused"
	// Disabled means that it is skipped.
	Disabled State = "Disabled"
	// Ignored means that the host has the ignore label.
	Ignored State = "Ignored"
	// NotSelected means that its nodeSelectors do not match this host.
	NotSelected State = "NotSelected"
	// Gone means that it was removed. Its changes remain on the host.
	Gone State = "Gone"
	// Refused means that it cannot run as specified.
	Refused State = "Refused"
)

// Plan is the work to do on a host.
type Plan struct {
	// NodeWrights is in execution order.
	NodeWrights []NodeWright
}

// NodeWright is the part of a plan that belongs to one NodeWright.
type NodeWright struct {
	Name string
	// Maintenance is the name of the Maintenance, if this is one of its steps.
	Maintenance string
	// File is the manifest file that it was read from.
	File     string
	Priority int32
	State    State
	// Reason is a CamelCase reason why no new stage starts, if State is not specific enough.
	Reason string
	// Message explains State to the user. It is empty if State needs no explanation.
	Message string
	// After is the NodeWright that this one waits for, or empty.
	After string
	// Notes lists the settings that are ignored or behave differently on a standalone host.
	Notes []string
	// Held explains, by package, why the configuration in the manifest is not applied yet.
	Held map[string]string
	// Work is the runner's input. It is not submitted in state Refused, so the runner keeps the previous work. A step
	// of a Maintenance is always submitted, because the previous one must stop.
	Work execute.Work
}

// Works returns the work for the runner. The runner needs all of it, because work that may not start anything pauses
// what is in progress.
func (p Plan) Works() []execute.Work {
	var all []execute.Work
	for _, n := range p.NodeWrights {
		if n.State != Refused || n.IsMaintenance() {
			all = append(all, n.Work)
		}
	}
	return all
}

// Compile returns the plan of a standalone host. progress is keyed by NodeWright name.
func Compile(entries []Entry, facts Facts, o Options, progress map[string]Progress, now time.Time) Plan {
	sorted := slices.Clone(entries)
	slices.SortFunc(sorted, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(priority(a.Object), priority(b.Object)), cmp.Compare(a.Object.Name, b.Object.Name))
	})
	c := &compiler{facts: facts, o: o, now: now}
	var plan Plan
	for _, e := range sorted {
		plan.NodeWrights = append(plan.NodeWrights, c.compileEntry(e, progress[e.Object.Name]))
	}
	return plan
}

// compiler compiles NodeWrights in execution order.
type compiler struct {
	facts Facts
	o     Options
	now   time.Time
	// blocker is the NodeWright that all later ones must wait for, or nil.
	blocker *NodeWright
}

func (c *compiler) compileEntry(e Entry, p Progress) NodeWright {
	n := NodeWright{Name: e.Object.Name, File: e.File, Priority: priority(e.Object), Notes: notes(e.Object), Held: e.deferralMessages(p)}
	work, err := c.compileWork(e.workItem())
	e.applyAnnotations(work.Packages)
	n.Notes = append(n.Notes, serviceNotes(work)...)
	n.Work = work
	switch {
	case err != nil:
		n.State, n.Message = Refused, err.Error()
	default:
		n.State, n.Message, n.After = c.stateOf(e, work.Plan, p)
	}
	n.Work.Plan.Admitted, n.Work.Plan.Drained = n.State == Active || n.State == Complete, true
	n.Work.Removed = e.Gone || n.State == NotSelected
	n.Work.Plan.Hold = !n.Work.Plan.Admitted && n.State != Waiting
	if c.blocker == nil && n.blocksLater() {
		c.blocker = &n
	}
	return n
}

// blocksLater reports whether later NodeWrights must wait for n.
func (n NodeWright) blocksLater() bool {
	switch n.State {
	case Active, Waiting, Paused, Ignored, Refused:
		return true
	}
	return false
}

func (c *compiler) stateOf(e Entry, plan stages.Plan, p Progress) (s State, why, after string) {
	switch nw := e.Object; {
	case c.o.RejectReason != "":
		return Gone, c.o.RejectReason, ""
	case e.Gone:
		return Gone, "manifest was removed; its changes remain on the host", ""
	case isTrue(nw.Annotations, v1alpha1.DisableAnnotation):
		return Disabled, fmt.Sprintf("annotation %s is true", v1alpha1.DisableAnnotation), ""
	case !selects(nw.Spec.NodeSelectors, c.facts.Labels):
		return NotSelected, "nodeSelectors do not match the labels of this host", ""
	case c.facts.Labels[v1alpha1.IgnoreLabel] == "true":
		return Ignored, fmt.Sprintf("host label %s is true", v1alpha1.IgnoreLabel), ""
	case v1alpha1.IsIgnored(c.facts.Labels):
		return Ignored, fmt.Sprintf("host label %s is true", v1alpha1.LegacyIgnoreLabel), ""
	case isTrue(nw.Annotations, v1alpha1.PauseAnnotation):
		return Paused, fmt.Sprintf("annotation %s is true", v1alpha1.PauseAnnotation), ""
	case c.blocker != nil && c.blocker.State == Paused:
		return Waiting, fmt.Sprintf("waiting for %s, which is paused", c.blocker.Name), c.blocker.Name
	case c.blocker != nil:
		return Waiting, fmt.Sprintf("waiting for %s to complete", c.blocker.Name), c.blocker.Name
	case !stages.IsComplete(plan, stages.Reconcile(plan, p.Host, c.now)):
		return Active, "", ""
	case p.Unsettled != "":
		return Active, p.Unsettled, ""
	case len(e.Held) > 0: // the deferred configurations are applied next
		return Active, "", ""
	}
	return Complete, "", ""
}

// priority returns the priority, or the schema's default if it is not set.
func priority(nw *v1alpha1.NodeWright) int32 {
	return cmp.Or(nw.Spec.Priority, v1alpha1.DefaultPriority)
}

// isTrue reports whether the annotation is exactly "true".
func isTrue(annotations map[string]string, key string) bool { return annotations[key] == "true" }

func selects(by metav1.LabelSelector, of map[string]string) bool {
	selector, err := metav1.LabelSelectorAsSelector(&by)
	return err == nil && selector.Matches(labels.Set(of)) // validation has already rejected invalid selectors
}
