package planner_test

import (
	"fmt"
	"reflect"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"pgregory.net/rapid"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// model is the actual state of the simulated cluster.
type model struct {
	now         time.Time
	nodes       []*object[nodeState]
	works       []*object[workState]
	nodeWrights []*object[nodeWrightState]
	hosts       []*fakeHost
	// controller is the leader. late holds in-flight writes of former leaders.
	controller *controller
	late       []write
	// max is the number of nodes that may be disrupted at once. If gated is true, cluster objects must be ready before
	// the next batch starts.
	max   int
	gated bool
	// soak is the soak time of the health gate.
	soak time.Duration
	// free flags the admissions of nodes that were already unavailable. reboots counts reboots by admission.
	free    map[string]bool
	reboots map[string]int
	// violation describes a forbidden action of a controller.
	violation string
	// faultsOff stops fault injection. unblocked means that operators remove every obstacle they can.
	faultsOff, unblocked bool
	// changes counts state changes. admissions counts the admissions issued.
	changes, admissions int
}

func (m *model) drawNode(t *rapid.T) int { return rapid.IntRange(0, len(m.nodes)-1).Draw(t, "node") }

func (m *model) drawNodeWright(t *rapid.T) int {
	return rapid.IntRange(0, len(m.nodeWrights)-1).Draw(t, "NodeWright")
}

// editNode changes a node, as its kubelet or a user would.
func (m *model) editNode(i int, change func(s *nodeState)) {
	s := m.nodes[i].live()
	if change(&s); s != m.nodes[i].live() {
		m.nodes[i].put(m, s)
	}
}

// editNodeWright changes a NodeWright, as a user would.
func (m *model) editNodeWright(j int, change func(s *nodeWrightState)) {
	s := m.nodeWrights[j].live()
	change(&s)
	m.nodeWrights[j].put(m, s)
}

// object is an API object with all its versions.
type object[T any] struct{ versions []T }

func (o *object[T]) live() T   { return o.versions[len(o.versions)-1] }
func (o *object[T]) last() int { return len(o.versions) - 1 }

func (o *object[T]) put(m *model, v T) {
	o.versions = append(o.versions, v)
	m.changes++
}

// write rejects an update that is not based on the latest version.
func (o *object[T]) write(m *model, version int, v T) bool {
	if version != o.last() {
		return false
	}
	o.put(m, v)
	return true
}

// cached is an object in a cache that may lag.
type cached[T any] struct {
	of *object[T]
	at int
}

func (c *cached[T]) read() T { return c.of.versions[c.at] }
func (c *cached[T]) sync()   { c.at = c.of.last() }
func (c *cached[T]) catchUp(t *rapid.T) {
	c.at = rapid.IntRange(c.at, c.of.last()).Draw(t, "version")
}

// nodeState is a Node.
type nodeState struct {
	ready, gpu bool
	// cordonedBy flags the NodeWrights that require the cordon. ours means that Fettle set unschedulable, and foreign
	// that another client did.
	unschedulable, ours, foreign bool
	cordonedBy                   [2]bool
	ignored                      bool
	boot                         int
}

func (s nodeState) unavailable() bool { return !s.ready || s.unschedulable }

func (s nodeState) object(i int) *corev1.Node {
	status := map[bool]corev1.ConditionStatus{true: corev1.ConditionTrue, false: corev1.ConditionFalse}
	node := &corev1.Node{Name: fmt.Sprintf("n%d", i)}
	node.Spec.Unschedulable, node.Annotations = s.unschedulable, map[string]string{}
	for j, marked := range s.cordonedBy {
		if marked {
			node.Annotations[nodewrightv1alpha1.CordonAnnotation(fmt.Sprintf("w%d", j))] = "true"
		}
	}
	node.Status.NodeInfo.BootID = bootID(s.boot)
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: status[s.ready]}, {Type: "fettle.dev/GPUReady", Status: status[s.gpu]}}
	return node
}

func bootID(boot int) string { return fmt.Sprintf("boot-%d", boot) }

// workState is a HostWork: the plan and the progress of each NodeWright.
type workState struct {
	plans    [2]*fettlev1alpha1.PlannedWork
	progress [2]*fettlev1alpha1.WorkProgress
}

// kind is a kind of work.
type kind int

const (
	// quiet work has no interrupt.
	quiet kind = iota
	service
	reboot
	// reboots is work that reboots twice.
	reboots
)

// steps lists the steps that an agent runs for each kind. Disruptive steps wait until the node is drained.
var steps = map[kind][]string{quiet: {"apply", "config"}, service: {"apply", "interrupt"}, reboot: {"apply", "reboot", "post-interrupt"}, reboots: {"apply", "reboot", "reboot"}}

// nodeWrightState is a NodeWright.
type nodeWrightState struct {
	revision     int
	kind         kind
	paused       bool
	everywhere   bool
	selects      [4]bool
	count        int32
	strategy     *planner.Strategy
	barrier      planner.Barrier
	drainTimeout time.Duration
	onTimeout    nodewrightv1alpha1.OnTimeout
	// batches is the batch state for revision batchesOf.
	batches   planner.Batches
	batchesOf int
}

func revision(w nodeWrightState) string { return fmt.Sprintf("r%d", w.revision) }

// wanted returns the work that the NodeWright wants on each of its nodes.
func (w nodeWrightState) wanted(j int) *fettlev1alpha1.PlannedWork {
	return &fettlev1alpha1.PlannedWork{NodeWright: fmt.Sprintf("w%d", j), UID: types.UID(fmt.Sprintf("w%d-uid", j)), Revision: revision(w),
		Packages: []fettlev1alpha1.PlannedPackage{{Name: "package", Desired: fettlev1alpha1.DesiredApplied}}}
}

// fakeHost is a host with its agent and pods.
type fakeHost struct {
	m     *model
	index int
	view  cached[workState]
	// jobs holds the progress of each NodeWright. It survives reboots.
	jobs    [2]job
	running *task
	// pods must leave before the host is interrupted. Stuck and protected pods cannot be evicted.
	pods, protected int
	stuck           bool
	silent          bool
	rebooting       bool
	// broken is true until work repairs the host. free is true if it was already unavailable at its last admission.
	broken, free bool
}

// job is the progress of a plan.
type job struct {
	revision, admission string
	// done is the last completed revision.
	done                       string
	step                       int
	failed                     bool
	needsDrain, needsAdmission bool
	rebootedUnder, bootBefore  string
	ended                      bool
	// unchecked is true from the end of the work until the agent has run its checks again.
	unchecked bool
}

// task is a running step.
type task struct {
	of         int
	disruptive bool
	reboots    bool
}

// work finishes the running task, or starts one if allowed.
func (a *fakeHost) work(t *rapid.T) {
	if a.silent {
		return
	}
	if a.running != nil {
		a.endTask(t)
		a.m.changes++
		return
	}
	for j, p := range a.view.read().plans {
		before := a.jobs[j]
		if p != nil {
			a.applyPlan(j, p)
		}
		if a.jobs[j] != before || a.running != nil {
			a.m.changes++
		}
		if a.running != nil {
			return
		}
	}
}

// applyPlan adopts a plan and starts its next step if allowed.
func (a *fakeHost) applyPlan(j int, p *fettlev1alpha1.PlannedWork) {
	is, all := &a.jobs[j], steps[a.m.nodeWrights[j].live().kind]
	is.unchecked = false
	if is.revision != p.Revision {
		is.revision, is.step, is.failed = p.Revision, 0, false
	}
	open := p.Admission.Outcome == ""
	is.admission, is.ended, is.needsDrain, is.needsAdmission = p.Admission.ID, !open, false, false
	if a.m.faultsOff && a.m.unblocked { // an operator fixed the cause and retries
		is.failed = false
	}
	if is.done == p.Revision || is.failed || !open || p.Hold != "" {
		return
	}
	disruptive := a.m.nodeWrights[j].live().kind != quiet
	switch reboots := all[is.step] == "reboot"; {
	case disruptive && !p.Admission.Drained:
		is.needsDrain = true
	case disruptive && a.m.now.After(p.Admission.NotAfter.Time): // wait for the renewal
	case reboots && is.rebootedUnder == p.Admission.ID:
		is.needsAdmission = true
	default:
		a.running = &task{of: j, disruptive: disruptive, reboots: reboots}
		if reboots {
			a.m.reboots[p.Admission.ID]++
			is.rebootedUnder, is.bootBefore, a.rebooting = p.Admission.ID, bootID(a.m.nodes[a.index].live().boot), true
			a.m.editNode(a.index, func(s *nodeState) { s.ready = false })
		}
	}
}

// endTask finishes the running task with success or failure.
func (a *fakeHost) endTask(t *rapid.T) {
	was, is := a.running, &a.jobs[a.running.of]
	a.running = nil
	if was.reboots {
		a.rebooting = false
		a.m.editNode(a.index, func(s *nodeState) { s.boot++; s.ready = !a.broken })
	}
	if !a.m.faultsOff && rapid.IntRange(0, 5).Draw(t, "fails") == 0 && !was.reboots {
		is.failed = true
		return
	}
	if is.step++; is.step < len(steps[a.m.nodeWrights[was.of].live().kind]) {
		return
	}
	is.done, is.unchecked, a.broken = is.revision, true, false
	a.m.editNode(a.index, func(s *nodeState) {
		s.ready = true
		if !a.m.faultsOff {
			s.gpu = rapid.IntRange(0, 4).Draw(t, "GPU") > 0
		}
	})
}

// report writes the progress of all plans.
func (a *fakeHost) report() {
	if a.silent || a.rebooting {
		return
	}
	v := a.m.works[a.index].live()
	was := v
	for j, p := range v.plans {
		is := a.jobs[j]
		if p == nil || is.admission == "" {
			continue
		}
		progress := &fettlev1alpha1.WorkProgress{NodeWright: p.NodeWright, UID: p.UID, Revision: is.revision, AdmissionID: is.admission, Status: nodewrightv1alpha1.StatusInProgress,
			NeedsDrain: is.needsDrain, NeedsAdmission: is.needsAdmission, Ended: is.ended && (a.running == nil || a.running.of != j), Since: metav1.NewTime(a.m.now)}
		switch {
		case is.done == is.revision:
			progress.Status = nodewrightv1alpha1.StatusComplete
		case is.failed:
			progress.Status = nodewrightv1alpha1.StatusErroring
		}
		if is.unchecked {
			progress.Unverified = []fettlev1alpha1.UnverifiedCondition{{Type: "fettle.dev/GPUReady", Status: fettlev1alpha1.VerificationPending}}
		}
		if is.bootBefore != "" {
			progress.Interrupt = &fettlev1alpha1.InterruptProgress{Type: nodewrightv1alpha1.InterruptReboot, State: "complete", BootIDBefore: is.bootBefore}
		}
		if before := v.progress[j]; before != nil {
			if before.Status == progress.Status {
				progress.Since = before.Since
			}
			if reflect.DeepEqual(before, progress) {
				continue
			}
		}
		v.progress[j] = progress
	}
	if v != was {
		a.m.works[a.index].put(a.m, v)
	}
}
