package repair

import (
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// testingT is what *testing.T and *rapid.T have in common.
type testingT interface {
	Helper()
	Fatalf(string, ...any)
}

// world simulates a cluster around the pure decisions: the policy, the planner, the Maintenances and the cordons. Each method is one
// atomic step of a controller loop, an agent or a user, so a test can interleave them freely.
type world struct {
	t      testingT
	now    time.Time
	hosts  []*host
	policy *fettlev1alpha1.RepairPolicy
	all    []*fettlev1alpha1.Maintenance
	budget *planner.Budget
	// closed and fleetStop are the state of the calendar and of the fleet verdict.
	closed, fleetStop string
	unready           planner.Unready
	// memory is lost with the leader.
	memory map[string]*memory
}

type memory struct {
	permit             maintenance.Permit
	evaluated, granted bool
	wait, stop         planner.Wait
	admission          string
	observed           maintenance.Observed
}

// host is a node, its agent and its share of a disruptive rollout.
type host struct {
	// report is nil unless a test needs workloads.
	report *fettlev1alpha1.Host
	node   *corev1.Node
	checks []fettlev1alpha1.HostCheck
	silent bool
	// pods is the number of drain steps that remain, or negative if the drain is blocked.
	pods     int
	plan     *fettlev1alpha1.PlannedWork
	progress *fettlev1alpha1.WorkProgress
	request  maintenance.Request
	// curedBy is the action that clears the checks, and fails the one that the agent reports as failed.
	curedBy, fails fettlev1alpha1.StepAction
	// actions lists what the agent has done, and done the attempts that it was for.
	actions []fettlev1alpha1.StepAction
	done    map[string]bool
	rollout planner.State
}

var (
	reboot   = fettlev1alpha1.MaintenanceStep{Reboot: &fettlev1alpha1.EmptyStep{}}
	restart  = fettlev1alpha1.MaintenanceStep{RestartUnits: &fettlev1alpha1.RestartUnitsStep{Units: []string{"containerd"}}}
	hold     = fettlev1alpha1.MaintenanceStep{Hold: &fettlev1alpha1.EmptyStep{}}
	external = fettlev1alpha1.MaintenanceStep{External: &fettlev1alpha1.ExternalStep{}}
)

func newRule(reason string, steps ...fettlev1alpha1.MaintenanceStep) fettlev1alpha1.RepairRule {
	return fettlev1alpha1.RepairRule{Name: reason, When: []fettlev1alpha1.FaultMatch{{Reasons: []string{reason}}}, Steps: steps}
}

// newWorld returns healthy nodes and an automatic policy with the default limits.
func newWorld(t testingT, nodes int, rules ...fettlev1alpha1.RepairRule) *world {
	w := &world{t: t, now: time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC), memory: map[string]*memory{}}
	w.policy = &fettlev1alpha1.RepairPolicy{
		Name: "policy", CreationTimestamp: metav1.NewTime(w.now),
		Spec: fettlev1alpha1.RepairPolicySpec{Mode: fettlev1alpha1.RepairAutomatic, Rules: rules, Limits: &fettlev1alpha1.RepairLimits{}},
	}
	for i := range nodes {
		h := &host{pods: 2, done: map[string]bool{}, rollout: planner.Complete}
		h.node = &corev1.Node{Name: fmt.Sprintf("n%02d", i), UID: types.UID(fmt.Sprint("uid", i)), Labels: map[string]string{}, Annotations: map[string]string{}}
		h.node.Status.NodeInfo.BootID = "boot"
		w.setReady(h, corev1.ConditionTrue)
		w.hosts = append(w.hosts, h)
	}
	return w
}

func count(n int) *intstr.IntOrString { return new(intstr.FromInt(n)) }

func (w *world) setReady(h *host, status corev1.ConditionStatus) {
	h.node.Status.Conditions = slices.DeleteFunc(h.node.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == corev1.NodeReady })
	h.node.Status.Conditions = append(h.node.Status.Conditions, corev1.NodeCondition{Type: corev1.NodeReady, Status: status, LastTransitionTime: metav1.NewTime(w.now)})
}

// breakHost makes a check with this reason fail until the action runs.
func (w *world) breakHost(i int, reason string, curedBy fettlev1alpha1.StepAction) *host {
	h := w.hosts[i]
	h.checks, h.curedBy = append(h.checks, fettlev1alpha1.HostCheck{Check: "check-" + reason, Status: "fatal", Reason: reason, Since: metav1.NewTime(w.now)}), curedBy
	return h
}

func (h *host) health() faults.Health {
	return faults.Health{Node: h.node, Host: h.report, Checks: h.checks, Reporting: !h.silent, Agent: &fettlev1alpha1.HostAgent{}}
}

func (h *host) unavailable() bool { return h.node.Spec.Unschedulable || h.notReady() }

func (h *host) notReady() bool {
	return slices.ContainsFunc(h.node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue
	})
}

func (w *world) create(m *fettlev1alpha1.Maintenance) *fettlev1alpha1.Maintenance {
	m.UID, m.CreationTimestamp, m.Finalizers = types.UID(fmt.Sprint("m", len(w.all))), metav1.NewTime(w.now), nil
	w.all = append(w.all, m)
	return m
}

// request creates a Maintenance as a person would.
func (w *world) request(i int, steps ...fettlev1alpha1.MaintenanceStep) *fettlev1alpha1.Maintenance {
	return w.create(&fettlev1alpha1.Maintenance{
		Name: fmt.Sprint("request-", len(w.all)),
		Spec: fettlev1alpha1.MaintenanceSpec{NodeName: w.hosts[i].node.Name, Steps: steps, Urgency: fettlev1alpha1.UrgencyPlanned},
	})
}

func (w *world) history(h *host) []*fettlev1alpha1.Maintenance {
	return slices.DeleteFunc(slices.Clone(w.all), func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.NodeName != h.node.Name })
}

func (w *world) memoryOf(m *fettlev1alpha1.Maintenance) *memory {
	if w.memory[m.Name] == nil {
		w.memory[m.Name] = &memory{}
	}
	return w.memory[m.Name]
}

// fleets returns the input of a planning pass.
func (w *world) fleets() (Fleet, planner.Fleet) {
	f := Fleet{Now: w.now, Unready: w.unready, History: map[string][]*fettlev1alpha1.Maintenance{}, Occupying: map[string]bool{}}
	rollout := planner.Rollout{Name: "rollout", Disrupts: true, Compartments: []planner.Compartment{{}}}
	fleet := planner.Fleet{Budget: w.budget, Stop: w.fleetStop}
	for i, h := range w.hosts {
		_, controlPlane := h.node.Labels[planner.ControlPlaneLabel]
		fleet.Nodes = append(fleet.Nodes, planner.Node{Name: h.node.Name, Unavailable: h.unavailable(), NotReady: h.notReady(), ControlPlane: controlPlane, Closed: w.closed})
		fleet.Nodes[i].OnlyCordoned = nodemeta.CordonedForWork(h.node) && !h.notReady()
		rollout.Members = append(rollout.Members, planner.Member{Node: i, State: h.rollout})
		f.Nodes = append(f.Nodes, Node{Health: h.health(), InRollout: h.rollout == planner.Working && !h.silent, Stalled: h.silent})
		f.History[h.node.Name] = w.history(h)
		for _, m := range f.History[h.node.Name] {
			f.Occupying[m.Name] = w.memoryOf(m).granted || !m.Quarantines() && !maintenance.WaitsClosed(m) && h.node.Annotations[fettlev1alpha1.MaintenanceAnnotation] == m.Name
		}
	}
	fleet.Rollouts = []planner.Rollout{rollout}
	return f, fleet
}

// pass is a planning pass.
func (w *world) pass() {
	f, fleet := w.fleets()
	results := map[string]*Result{}
	if len(w.policy.Spec.Rules) > 0 {
		result := Evaluate(w.policy, f)
		results[w.policy.Name], w.policy.Status = result, result.Status
		for _, a := range result.Annotations {
			metav1.SetMetaDataAnnotation(&a.Maintenance.ObjectMeta, a.Key, a.Value)
		}
		for _, m := range result.Repairs {
			if !IsDryRun(w.policy) && !slices.ContainsFunc(w.all, func(o *fettlev1alpha1.Maintenance) bool { return o.Name == m.Name }) {
				w.create(m)
			}
		}
	}
	requests := f.AddRequests(&fleet, results)
	decision := planner.Admit(fleet)
	for i, r := range requests {
		mem := w.memoryOf(r.Maintenance)
		mem.evaluated, mem.wait, mem.stop = true, decision.Requests[i], r.Stop
		mem.permit = r.Permit
		mem.permit.Closes = r.Permit.Closes && decision.MayClose[i]
		mem.granted = mem.granted || !fleet.Requests[i].Active && mem.wait == planner.Wait{}
	}
	for _, a := range decision.Outcomes[0].Admitted {
		w.hosts[a.Member].rollout = planner.Working
	}
}

// reconcile moves the Maintenances of a host one write forward.
func (w *world) reconcile(h *host) {
	for _, m := range w.proceeding(h) {
		mem := w.memoryOf(m)
		in := maintenance.Input{
			Now: w.now, Maintenance: m, Health: h.health(), Cordoned: nodemeta.CordonedFor(h.node, m.Name), FleetStop: w.fleetStop, Unready: w.unready,
			Evaluated: mem.evaluated, Granted: mem.granted, Wait: mem.wait, Stop: mem.stop, Permit: mem.permit, Progress: h.progress, Observed: mem.observed,
		}
		if in.Request = h.request; in.Stop == (planner.Wait{}) && w.closed != "" && !maintenance.IsUrgent(m) {
			in.Stop = planner.Wait{Reason: planner.WindowClosed}
		}
		step := maintenance.Next(in)
		m.Status, mem.granted = step.Status, false
		if admission := admissionID(m); admission != mem.admission {
			mem.admission, mem.observed = admission, maintenance.Observed{}
			continue
		}
		if !step.Recovered {
			mem.observed.Recovered = time.Time{}
		} else if mem.observed.Recovered.IsZero() {
			mem.observed.Recovered = w.now
		}
		if in.Cordoned || step.Drain.Action == planner.RecordUndrained {
			w.drain(h, m, step.Drain.Action)
		}
	}
}

// proceeding returns a host's history without a hold that waits for a reboot, which the controller skips too.
func (w *world) proceeding(h *host) []*fettlev1alpha1.Maintenance {
	history := w.history(h)
	return slices.DeleteFunc(slices.Clone(history), func(m *fettlev1alpha1.Maintenance) bool { return maintenance.EnclosesWork(m, history) })
}

func admissionID(m *fettlev1alpha1.Maintenance) string {
	if m.Status.Admission == nil {
		return ""
	}
	return m.Status.Admission.ID
}

func (w *world) drain(h *host, m *fettlev1alpha1.Maintenance, action planner.Action) {
	observed := &w.memoryOf(m).observed
	switch action {
	case planner.ListProtected, planner.DrainSlice:
		if w.fleetStop != "" {
			return
		}
		if h.pods > 0 {
			h.pods--
		}
		observed.Protected, observed.Drain = &planner.DrainProgress{}, &planner.DrainProgress{Left: max(h.pods, -h.pods), Message: "pods", RequeueAfter: time.Second}
	case planner.RecordDrainStart:
		planner.StartClock(m.Status.Admission, w.now)
	case planner.RecordClockStop:
		planner.StopClock(m.Status.Admission, w.now)
	case planner.RecordDrained:
		m.Status.Admission.Drained = h.pods == 0
	case planner.RecordUndrained:
		planner.Undrain(m.Status.Admission)
		observed.Protected, observed.Drain = nil, nil
	}
}

// writePlan updates the HostWork.
func (w *world) writePlan(h *host) {
	current := h.plan
	h.plan = nil
	for _, m := range w.proceeding(h) {
		if m.Active() && m.Status.NodeUID == h.node.UID {
			h.plan = maintenance.Plan(m, h.health(), current != nil && current.Revision == admissionID(m))
		}
	}
}

// writeNode updates the cordon.
func (w *world) writeNode(h *host) {
	want := &nodemeta.Maintenance{}
	for _, m := range w.proceeding(h) {
		if m.Active() && m.Status.Admission.Drained && !h.node.Spec.Unschedulable {
			return
		}
		if maintenance.Cordons(m) && m.Status.NodeUID == h.node.UID && (want.Cordon == "" || m.Active()) {
			want.Cordon = m.Name
		}
	}
	d := nodemeta.Decide(h.node, nodemeta.Desired{Maintenance: want}, nodemeta.Settings{})
	if d.Unschedulable != nil {
		h.node.Spec.Unschedulable = *d.Unschedulable
	}
	for key, value := range d.Annotations {
		if delete(h.node.Annotations, key); value != nil {
			h.node.Annotations[key] = *value
		}
	}
}

// runAgent runs the plan of a host and reports on it.
func (w *world) runAgent(h *host) {
	p := h.plan
	if h.silent {
		return
	}
	if p == nil {
		h.progress = nil
		return
	}
	if h.progress == nil || h.progress.UID != p.UID {
		h.progress = &fettlev1alpha1.WorkProgress{UID: p.UID, Revision: p.Revision, AdmissionID: p.Admission.ID, Status: nodewrightv1alpha1.StatusInProgress}
		return
	}
	running := h.progress.Status == nodewrightv1alpha1.StatusInProgress
	h.progress.Ended, h.progress.NeedsDrain = p.Admission.Outcome != "", running && !p.Admission.Drained
	if running && p.Admission.Drained && !h.progress.Ended {
		h.progress.Status = nodewrightv1alpha1.StatusComplete
		switch i := p.Maintenance.Interrupt; {
		case len(p.Packages) > 0:
			w.perform(h, fettlev1alpha1.StepRunPackage)
		case i != nil && i.Type == nodewrightv1alpha1.InterruptReboot:
			w.perform(h, fettlev1alpha1.StepReboot)
		case i != nil:
			w.perform(h, fettlev1alpha1.StepRestartUnits)
		}
	}
	h.progress.Failing = nil
	for _, c := range h.checks {
		h.progress.Failing = append(h.progress.Failing, fettlev1alpha1.FailingCheck{Check: c.Check, Status: c.Status, Reason: c.Reason})
	}
}

func (w *world) perform(h *host, action fettlev1alpha1.StepAction) {
	if h.done[h.plan.Revision] {
		w.t.Fatalf("%s ran %s twice for the attempt %s", h.node.Name, action, h.plan.Revision)
	}
	if action != fettlev1alpha1.StepRestartUnits && h.pods != 0 {
		w.t.Fatalf("%s ran %s with pods on it", h.node.Name, action)
	}
	h.done[h.plan.Revision], h.actions = true, append(h.actions, action)
	switch action {
	case h.fails:
		h.progress.Status, h.progress.Message = nodewrightv1alpha1.StatusErroring, "it failed"
		return
	case h.curedBy:
		h.checks = nil
	}
	if action == fettlev1alpha1.StepReboot {
		h.node.Status.NodeInfo.BootID += "+"
	}
}

// run lets time pass, and runs every loop several times per interval.
func (w *world) run(d time.Duration) {
	w.t.Helper()
	for end, interval := w.now.Add(d), max(d/50, 10*time.Second); w.now.Before(end); w.now = w.now.Add(interval) {
		for range 8 {
			before := w.statuses()
			w.pass()
			for _, h := range w.hosts {
				w.reconcile(h)
				w.writeNode(h)
				w.writePlan(h)
				w.runAgent(h)
			}
			if w.check(); equality.Semantic.DeepEqual(before, w.statuses()) && !slices.ContainsFunc(w.all, (*fettlev1alpha1.Maintenance).Active) {
				break
			}
		}
	}
}

func (w *world) statuses() (all []fettlev1alpha1.MaintenanceStatus) {
	for _, m := range w.all {
		all = append(all, *m.Status.DeepCopy())
	}
	return all
}

// check fails if a limit is exceeded.
func (w *world) check() {
	w.t.Helper()
	limits := LimitsOf(&w.policy.Spec, len(w.hosts))
	repairing, started, taken := map[string]bool{}, 0, 0
	for _, h := range w.hosts {
		active := 0
		for _, m := range w.proceeding(h) {
			if m.Active() {
				active++
			}
			if m.Spec.Repair == nil || len(m.Status.Attempts) == 0 {
				continue
			}
			if m.Active() || !m.Quarantines() && nodemeta.CordonedFor(h.node, m.Name) && m.Status.ReleaseTime == nil {
				repairing[h.node.Name] = true
			}
			if s := m.Status.StartTime; s != nil && maintenance.IsUrgent(m) && w.now.Sub(s.Time) < time.Hour {
				started++
			}
		}
		if active > 1 || active == 1 && h.rollout == planner.Working && !h.silent {
			w.t.Fatalf("%s has %d active Maintenances and the rollout state %d", h.node.Name, active, h.rollout)
		}
		if active == 1 || h.rollout == planner.Working {
			taken++
		}
	}
	switch set := w.policy.Spec.Limits; {
	case len(repairing) > limits.MaxActive && (set.MaxActive != nil || !w.hasSharedFault()):
		w.t.Fatalf("%v are in repair, above maxActive %d", slices.Sorted(maps.Keys(repairing)), limits.MaxActive)
	case started > limits.MaxPerHour && (set.MaxPerHour != nil || !w.hasSharedFault()):
		w.t.Fatalf("%d repairs started within an hour, above maxPerHour %d", started, limits.MaxPerHour)
	case w.budget != nil && taken > w.budget.Max+w.unavailableAnyway()+w.allowedExcess():
		w.t.Fatalf("%d nodes are being worked on, above the budget %d", taken, w.budget.Max)
	}
}

// hasSharedFault reports whether a storm or an incident has default rates of its own.
func (w *world) hasSharedFault() bool {
	return len(w.policy.Status.Storms) > 0 || slices.ContainsFunc(w.all, maintenance.HasSharedCause)
}

// allowedExcess counts the urgent repairs, which need no budget.
func (w *world) allowedExcess() (count int) {
	for _, m := range w.all {
		if m.Active() && maintenance.IsUrgentRepair(m) {
			count++
		}
	}
	return count
}

// unavailableAnyway counts the nodes whose work may have cost no budget, because they were quarantined.
func (w *world) unavailableAnyway() (count int) {
	for _, h := range w.hosts {
		if slices.ContainsFunc(w.history(h), func(m *fettlev1alpha1.Maintenance) bool {
			return m.Status.Phase == fettlev1alpha1.MaintenanceQuarantined
		}) {
			count++
		}
	}
	return count
}

// expect fails unless a host has this history, these actions and this cordon. An entry of the history is a phase and its reason.
func (w *world) expect(i int, cordoned bool, actions []fettlev1alpha1.StepAction, history ...string) {
	w.t.Helper()
	h := w.hosts[i]
	var got []string
	for _, m := range w.history(h) {
		reason := m.Status.Reason
		if m.Status.WaitingFor != nil {
			reason = m.Status.WaitingFor.Reason
		}
		got = append(got, string(m.Status.Phase)+" "+reason)
	}
	if !slices.Equal(got, history) || !slices.Equal(h.actions, actions) || h.node.Spec.Unschedulable != cordoned {
		w.t.Fatalf("%s has the history %q, the actions %v and the cordon %t; want %q, %v and %t", h.node.Name, got, h.actions, h.node.Spec.Unschedulable, history, actions, cordoned)
	}
}
