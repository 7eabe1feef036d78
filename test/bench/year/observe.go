package year

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// observe passes a write to the test's goroutine.
func (r *replay) observe(w memapi.Write) {
	on := func(node string, do func(*machine)) {
		r.at(r.now(), func() { r.byName[node].change(func() { do(r.byName[node]) }) })
	}
	switch o := cmp.Or(w.New, w.Old).(type) {
	case *corev1.Node:
		on(o.Name, func(m *machine) { m.observeNode(o) })
	case *corev1.Pod:
		on(o.Spec.NodeName, func(m *machine) { m.observePod(o.Name, w) })
	case *fettlev1alpha1.Maintenance:
		on(o.Spec.NodeName, func(m *machine) { m.observeRepair(o, w.New != nil) })
	case *fettlev1alpha1.RepairPolicy:
		r.at(r.now(), func() { r.observePolicy(o) })
	case *nodewrightv1alpha1.NodeWright:
		r.at(r.now(), func() { r.observeHalt("the rollout", messageIfTrue(o.Status.Conditions, status.Halted)) })
	case *eventsv1.Event:
		r.logf("%s event %s: %s", o.Regarding.Name, o.Reason, o.Note)
	}
}

func (m *machine) observeNode(node *corev1.Node) {
	ready := node.Status.Conditions[slices.IndexFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == corev1.NodeReady })]
	m.state.ready = ready.Status == corev1.ConditionTrue
	m.state.cordoned = node.Spec.Unschedulable
	m.state.tainted = len(node.Spec.Taints) > 0
	if ready.Status == corev1.ConditionFalse { // only a reboot is orderly
		m.evictJobs()
	}
}

func (m *machine) observePod(name string, w memapi.Write) {
	i := slices.IndexFunc(m.seats, func(s *seat) bool { return s.pod != nil && s.pod.Name == name })
	if w.Request.User == simcluster.ControllerUser {
		m.seats[i].evict()
	}
	if w.New == nil {
		m.seats[i].pod = nil
	}
}

func (m *machine) observeRepair(repair *fettlev1alpha1.Maintenance, exists bool) {
	delete(m.repairs, repair.Name)
	if exists && (!repair.Finished() || repair.Quarantines()) {
		m.repairs[repair.Name] = repair
	}
	m.state.inRepair = len(m.repairs) > 0
	s := &repair.Status
	m.r.logf("%s repair %s is %s: %s %s", m.name, repair.Name, s.Phase, s.Message, cmp.Or(s.WaitingFor, &fettlev1alpha1.WaitingFor{}).Message)
}

func (r *replay) observePolicy(policy *fettlev1alpha1.RepairPolicy) {
	for _, rule := range policy.Status.Rules {
		r.observeHalt("rule "+rule.Name, rule.Halted)
	}
}

// observeHalt counts the start of a halt. cause is empty while the subject runs.
func (r *replay) observeHalt(subject, cause string) {
	if cause != "" && !r.halted[subject] {
		r.score.halts++
		r.notef("halts: %s: %s", subject, cause)
	}
	r.halted[subject] = cause != ""
}

func messageIfTrue(conditions []metav1.Condition, name string) string {
	if c := apimeta.FindStatusCondition(conditions, name); c != nil && c.Status == metav1.ConditionTrue {
		return cmp.Or(c.Message, c.Reason)
	}
	return ""
}
