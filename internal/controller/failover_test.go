package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/property"
)

// TestRolloutSurvivesLeaderFailover runs a rollout with two controller processes. The leader is killed or paused
// midway, and comes back after the other has taken over. The admitted and cordoned nodes must never exceed the budget,
// each node must be admitted once, and the rollout must complete.
func TestRolloutSurvivesLeaderFailover(t *testing.T) {
	t.Parallel()
	const nodes, budget = 20, 3
	w := newFixture(t)
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/nodewright/nodewright.nvidia.com_nodewrights.yaml", "../../deploy/nodewright/nodewright.nvidia.com_deploymentpolicies.yaml"); err != nil {
		t.Fatal(err)
	}
	binary := programs.Path(t, "controller")
	for i := range nodes {
		name := fmt.Sprintf("n%02d", i)
		w.addNode(t, name, "gpu")
		w.setNodeCondition(t, name, "Ready", "True")
	}
	seen := w.recordRollout(t)
	nw := &nodewrightv1alpha1.NodeWright{ObjectMeta: metav1.ObjectMeta{Name: "tuning"}}
	nw.Spec.InterruptionBudget = &nodewrightv1alpha1.InterruptionBudget{Count: new(int32(budget))}
	nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{"sysctl": {Version: "1.0.0", Image: "example.com/sysctl",
		Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{"containerd"}}}}
	fleet := &fettlev1alpha1.FleetPolicy{ObjectMeta: metav1.ObjectMeta{Name: fettlev1alpha1.FleetPolicyName},
		Spec: fettlev1alpha1.FleetPolicySpec{Disruption: &fettlev1alpha1.DisruptionPolicy{MaxUnavailable: intstr.FromInt32(budget)}}}
	for _, o := range []client.Object{fleet, nw} {
		if err := w.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}

	startReplica := func() *process.Process {
		return w.startBinary(t, binary, "--leader-elect=true", "--metrics-bind-address=0", "--host-lifecycle-grace-period=30m")
	}
	lastHolder := "" // the most recent leader
	waitForLeader := func() {
		t.Helper()
		w.eventually(t, "another replica leads", func() (bool, string) {
			lease := &coordinationv1.Lease{}
			if err := w.Get(t.Context(), client.ObjectKey{Namespace: "fettle-system", Name: LeaderLease}, lease); err != nil {
				return false, err.Error()
			}
			holder := ""
			if lease.Spec.HolderIdentity != nil {
				holder = *lease.Spec.HolderIdentity
			}
			if holder == "" || holder == lastHolder {
				return false, holder
			}
			lastHolder = holder
			return true, holder
		})
	}
	w.reportOnHosts(t)
	agents := &slowAgents{fixture: w, done: map[string]bool{}}
	leader := startReplica()
	waitForLeader()
	standby := startReplica()
	random := property.Rand(t)
	done := 0
	for _, paused := range []bool{true, false, true} {
		done += 1 + random.IntN(3)
		agents.runUntilDone(t, done)
		if paused {
			leader.Signal(syscall.SIGSTOP)
		} else {
			leader.Kill()
		}
		done += random.IntN(2) // admitted nodes continue in the meantime
		agents.runUntilDone(t, done)
		waitForLeader()
		done += 1 + random.IntN(2)
		agents.runUntilDone(t, done)
		if paused { // it acts as the leader until it next reads the Lease
			leader.Signal(syscall.SIGCONT)
			<-leader.Done()
		}
		leader, standby = standby, startReplica()
	}
	agents.runUntilDone(t, nodes)
	w.eventually(t, "all nodes are complete and uncordoned", func() (bool, string) {
		agents.reportOnce(t, nodes)
		if err := w.Get(t.Context(), client.ObjectKeyFromObject(nw), nw); err != nil {
			return false, err.Error()
		}
		cordoned := 0
		for i := range nodes {
			if w.getNode(t, fmt.Sprintf("n%02d", i)).Spec.Unschedulable {
				cordoned++
			}
		}
		return nw.Status.Status == nodewrightv1alpha1.StatusComplete && cordoned == 0, fmt.Sprint(nw.Status.Status, nw.Status.CompleteNodes, cordoned)
	})
	standby.Kill()
	leader.Kill()
	seen.check(t, nodes, budget)
}

// slowAgents simulates agents that finish their work only when the test allows it.
type slowAgents struct {
	*fixture
	done map[string]bool
}

// runUntilDone lets the agents report until count nodes are done.
func (a *slowAgents) runUntilDone(t *testing.T, count int) {
	t.Helper()
	a.eventually(t, fmt.Sprintf("%d nodes are done", count), func() (bool, string) {
		a.reportOnce(t, count)
		return len(a.done) >= count, fmt.Sprint(slices.Sorted(maps.Keys(a.done)))
	})
}

// reportOnce makes each agent report once. At most count nodes finish in total.
func (a *slowAgents) reportOnce(t *testing.T, count int) {
	t.Helper()
	var works fettlev1alpha1.HostWorkList
	if err := a.List(t.Context(), &works); err != nil {
		t.Fatal(err)
	}
	for i := range works.Items {
		work := &works.Items[i]
		was := work.DeepCopy()
		work.Status.Work = nil
		for j := range work.Spec.Work {
			p := &work.Spec.Work[j]
			if p.Admission.Drained && len(a.done) < count {
				a.done[work.Name] = true
			}
			progress := fettlev1alpha1.WorkProgress{NodeWright: p.NodeWright, UID: p.UID, Revision: p.Revision, AdmissionID: p.Admission.ID,
				Status: nodewrightv1alpha1.StatusInProgress, NeedsDrain: true, Ended: p.Admission.Outcome != ""}
			if a.done[work.Name] {
				progress.Status = nodewrightv1alpha1.StatusComplete
			}
			work.Status.Work = append(work.Status.Work, progress)
		}
		if err := a.Status().Patch(t.Context(), work, client.MergeFrom(was)); client.IgnoreNotFound(err) != nil {
			t.Fatal(err)
		}
	}
}

// rolloutRecorder records what watches on the API server show during a rollout.
type rolloutRecorder struct {
	stop func()
	// cordoned holds the cordoned nodes, and open those with an open admission. maxCordoned and maxOpen are their peak
	// sizes.
	cordoned, open       map[string]bool
	maxCordoned, maxOpen int
	// admissions holds the admission IDs of each node.
	admissions map[string]map[string]bool
	failures   []string
}

// recordRollout starts to watch Nodes and HostWorks.
func (f *fixture) recordRollout(t *testing.T) *rolloutRecorder {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	s := &rolloutRecorder{cordoned: map[string]bool{}, open: map[string]bool{}, admissions: map[string]map[string]bool{}}
	var ends []func()
	for _, of := range []struct {
		list client.ObjectList
		take func(client.Object)
	}{
		{&corev1.NodeList{}, s.observeNode}, {&fettlev1alpha1.HostWorkList{}, s.observeWork},
	} {
		versions, err := f.Watch(ctx, of.list)
		if err != nil {
			t.Fatal(err)
		}
		done := make(chan string, 1)
		go func() {
			for e := range versions.ResultChan() {
				if object, is := e.Object.(client.Object); is && e.Type != watch.Deleted {
					of.take(object)
				}
			}
			failure := ""
			if ctx.Err() == nil {
				failure = fmt.Sprintf("the watch of %T ended early", of.list)
			}
			done <- failure
		}()
		ends = append(ends, func() {
			versions.Stop()
			if failure := <-done; failure != "" {
				s.failures = append(s.failures, failure)
			}
		})
	}
	ended := false
	s.stop = func() {
		if ended {
			return
		}
		ended = true
		cancel()
		for _, end := range ends {
			end()
		}
	}
	t.Cleanup(s.stop)
	return s
}

func (s *rolloutRecorder) observeNode(o client.Object) {
	if node, is := o.(*corev1.Node); is && node.Spec.Unschedulable {
		s.cordoned[node.Name] = true
	} else {
		delete(s.cordoned, o.GetName())
	}
	s.maxCordoned = max(s.maxCordoned, len(s.cordoned))
}

func (s *rolloutRecorder) observeWork(o client.Object) {
	work, is := o.(*fettlev1alpha1.HostWork)
	if !is {
		return
	}
	delete(s.open, work.Name)
	for i := range work.Spec.Work {
		a := work.Spec.Work[i].Admission
		if s.admissions[work.Name] == nil {
			s.admissions[work.Name] = map[string]bool{}
		}
		s.admissions[work.Name][a.ID] = true
		if a.Outcome == "" {
			s.open[work.Name] = true
		}
	}
	s.maxOpen = max(s.maxOpen, len(s.open))
}

// check stops the recording. It fails the test unless the budget was respected and each node was admitted once.
func (s *rolloutRecorder) check(t *testing.T, nodes, budget int) {
	t.Helper()
	s.stop()
	for _, failure := range s.failures {
		t.Error(failure)
	}
	if s.maxOpen > budget || s.maxCordoned > budget {
		t.Errorf("%d nodes were admitted and %d cordoned at once, want at most %d", s.maxOpen, s.maxCordoned, budget)
	}
	if s.maxOpen < budget {
		t.Errorf("at most %d nodes were admitted at once, so the budget of %d was not tested", s.maxOpen, budget)
	}
	for node, ids := range s.admissions {
		if len(ids) != 1 {
			t.Errorf("%s was admitted %d times, want 1", node, len(ids))
		}
	}
	if len(s.admissions) != nodes {
		t.Errorf("%d nodes were admitted, want all", len(s.admissions))
	}
}
