package scenarios

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
)

// A behavior changes what an agent reports about admitted work.
type behavior func(*fettlev1alpha1.PlannedWork, *fettlev1alpha1.WorkProgress)

// scriptedWork changes the reports of agents whose tasks all succeed.
type scriptedWork struct {
	f       *fixture
	running map[string]*agent
	// behaviors has a behavior by node name. unsupported has the names of the nodes that cannot run packages.
	behaviors, unsupported sync.Map
	// slow makes each task take a minute instead of no time.
	slow atomic.Bool
	// allowsUncordon is set by a test that uncordons a drained node.
	allowsUncordon atomic.Bool
}

// start starts the agent of a node, and stops that of an earlier node with its name.
func (s *scriptedWork) start(t *testing.T, n *corev1.Node) *agent {
	t.Helper()
	if earlier := s.running[n.Name]; earlier != nil {
		earlier.Stop()
	}
	name := n.Name
	s.running[name] = s.f.startAgent(t, n, &fleet.Work{
		Takes: func(int, stages.Task) time.Duration {
			if s.slow.Load() {
				return time.Minute
			}
			return 0
		},
		EditsStatus: func(_ int, spec *fettlev1alpha1.HostWorkSpec, status *fettlev1alpha1.HostWorkStatus) {
			s.edit(t, name, spec, status)
		},
	})
	return s.running[name]
}

// setBehavior sets the behavior of a node's agent, or removes it if change is nil.
func (s *scriptedWork) setBehavior(node string, change behavior) {
	s.behaviors.Store(node, change)
	s.running[node].ReportWork(0)
	s.f.deliverWrites()
}

// setUnsupported makes a node's agent report that it cannot run packages.
func (s *scriptedWork) setUnsupported(node string) { s.unsupported.Store(node, true) }

func (s *scriptedWork) edit(t *testing.T, node string, spec *fettlev1alpha1.HostWorkSpec, status *fettlev1alpha1.HostWorkStatus) {
	if _, is := s.unsupported.Load(node); is {
		*status = fettlev1alpha1.HostWorkStatus{Reason: "NoSystemd", Message: "this host does not run systemd"}
	}
	stored, _ := s.behaviors.Load(node)
	change, _ := stored.(behavior)
	for _, planned := range spec.Work {
		p := find(status.Work, func(p fettlev1alpha1.WorkProgress) bool { return p.NodeWright == planned.NodeWright })
		if p == nil || planned.Admission == nil {
			continue
		}
		if change != nil {
			change(&planned, p)
		}
		if planned.Admission.Drained && planned.Admission.Outcome == "" && !s.allowsUncordon.Load() {
			s.checkCordoned(t, node, planned.NodeWright)
		}
	}
}

// checkCordoned fails the test if a drained node is schedulable while its admission is still open.
func (s *scriptedWork) checkCordoned(t *testing.T, node, nodeWright string) {
	key := client.ObjectKey{Name: node}
	n, work := &corev1.Node{}, &fettlev1alpha1.HostWork{}
	if s.f.Get(t.Context(), key, n) != nil || n.Spec.Unschedulable || s.f.Get(t.Context(), key, work) != nil {
		return
	}
	if p := plannedOf(work, nodeWright); p != nil && p.Admission != nil && p.Admission.Outcome == "" {
		t.Errorf("node %s is marked as drained but is not cordoned", node)
	}
}

// failsUntilRetry makes an agent fail the package until a retry is requested.
func failsUntilRetry(planned *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
	if planned.Packages[0].Retry != "" {
		return
	}
	p.Status, p.Reason = nodewrightv1alpha1.StatusErroring, "StageFailed"
	for i := range p.Packages {
		p.Packages[i].State = "erroring"
	}
}

// failsVersion makes an agent fail one version of the package.
func failsVersion(version string) behavior {
	return func(planned *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
		if planned.Packages[0].Spec.Version == version {
			failsUntilRetry(planned, p)
		}
	}
}

// neverFinishes makes an agent stay in progress forever.
func neverFinishes(_ *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
	p.Status = nodewrightv1alpha1.StatusInProgress
}
