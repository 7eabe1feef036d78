package fleet_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// fixture holds a control plane and a fleet. The test acts as the controller.
type fixture struct {
	t     *testing.T
	api   client.Client
	nodes *kubernetes.Clientset
	plane *controlplane.ControlPlane
	fleet *fleet.Fleet
}

func newFixture(t *testing.T, nodes int, work *fleet.Work) *fixture {
	t.Helper()
	p := &fixture{t: t, plane: controlplane.ForTest(t, controlplane.Options{Audit: true})}
	root, err := controlplane.RepoRoot()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.plane.Apply(t.Context(), root+"/deploy/crds"); err != nil {
		t.Fatal(err)
	}
	scheme := runtime.NewScheme()
	if err := fettlev1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	if p.api, err = client.New(p.plane.Config(), client.Options{Scheme: scheme}); err != nil {
		t.Fatal(err)
	}
	if p.nodes, err = kubernetes.NewForConfig(p.plane.Config()); err != nil {
		t.Fatal(err)
	}
	p.fleet = fleet.ForTest(t, p.plane, fleet.Options{Nodes: nodes, Work: work})
	return p
}

// withT returns a copy of the fixture for a subtest.
func (p fixture) withT(t *testing.T) *fixture {
	p.t = t
	return &p
}

func (p *fixture) node(i int) *corev1.Node {
	p.t.Helper()
	node, err := p.nodes.CoreV1().Nodes().Get(p.t.Context(), p.fleet.Name(i), metav1.GetOptions{})
	if err != nil {
		p.t.Fatal(err)
	}
	return node
}

// admit creates a HostWork with an admission and one package that has an interrupt.
func (p *fixture) admit(i int, interrupt nodewrightv1alpha1.InterruptType) *fettlev1alpha1.HostWork {
	p.t.Helper()
	work := &fettlev1alpha1.HostWork{
		Name: p.fleet.Name(i),
		Spec: fettlev1alpha1.HostWorkSpec{NodeUID: p.node(i).UID, FormatVersion: fettlev1alpha1.HostWorkFormat, Work: []fettlev1alpha1.PlannedWork{{
			NodeWright: "tuning", UID: "of-tuning", Generation: 1, Revision: "first",
			Packages: []fettlev1alpha1.PlannedPackage{{
				Name: "tuned", Desired: fettlev1alpha1.DesiredApplied,
				Spec: nodewrightv1alpha1.Package{Version: "1.0.0", Image: "registry.example.com/tuned", Interrupt: &nodewrightv1alpha1.Interrupt{Type: interrupt}},
			}},
			Admission: &fettlev1alpha1.Admission{ID: "admission-1", NotAfter: metav1.NewTime(time.Now().Add(time.Hour))},
		}}},
	}
	if err := p.api.Create(p.t.Context(), work); err != nil {
		p.t.Fatal(err)
	}
	return work
}

// updateWork patches the planned work.
func (p *fixture) updateWork(work *fettlev1alpha1.HostWork, mutate func(*fettlev1alpha1.PlannedWork)) {
	p.t.Helper()
	before := client.MergeFrom(work.DeepCopy())
	mutate(&work.Spec.Work[0])
	if err := p.api.Patch(p.t.Context(), work, before); err != nil {
		p.t.Fatal(err)
	}
}

func (p *fixture) markDrained(work *fettlev1alpha1.HostWork) {
	p.t.Helper()
	p.updateWork(work, func(w *fettlev1alpha1.PlannedWork) { w.Admission.Drained = true })
}

// awaitProgress waits until the progress that the agent reports satisfies holds, and returns it.
func (p *fixture) awaitProgress(work *fettlev1alpha1.HostWork, what string, holds func(fettlev1alpha1.WorkProgress) bool) fettlev1alpha1.WorkProgress {
	p.t.Helper()
	var reported fettlev1alpha1.WorkProgress
	await.Within(time.Minute).Until(p.t, work.Name+" "+what, func(ctx context.Context) bool {
		if err := p.api.Get(ctx, client.ObjectKeyFromObject(work), work); err != nil || len(work.Status.Work) == 0 {
			return false
		}
		reported = work.Status.Work[0]
		return holds(reported)
	})
	return reported
}

func isComplete(w fettlev1alpha1.WorkProgress) bool {
	return w.Status == nodewrightv1alpha1.StatusComplete
}

func needsDrain(w fettlev1alpha1.WorkProgress) bool { return w.NeedsDrain }

func TestAgentsRunTheirWork(t *testing.T) {
	tier.Full(t)
	const fails, reboots = 1, 2
	var failed atomic.Bool
	p := newFixture(t, 3, &fleet.Work{
		Fails: func(i int, task stages.Task) bool {
			return i == fails && task.Stage == stages.Config && !failed.Swap(true)
		},
	})

	t.Run("a service is restarted after the drain", func(t *testing.T) {
		p := p.withT(t)
		work := p.admit(0, nodewrightv1alpha1.InterruptService)
		if reported := p.awaitProgress(work, "needs a drain", needsDrain); reported.AdmissionID != "admission-1" || reported.Revision != "first" || len(reported.Packages) > 0 {
			t.Errorf("unexpected progress before the drain: %+v", reported)
		}
		p.markDrained(work)
		reported := p.awaitProgress(work, "is complete", isComplete)
		if reported.NeedsDrain || reported.AdmissionID != "admission-1" || len(reported.Packages) != 1 || reported.Packages[0].Stage != nodewrightv1alpha1.Stage(stages.PostInterrupt) {
			t.Errorf("unexpected progress after completion: %+v", reported)
		}
		requests, err := p.plane.Requests()
		if err != nil {
			t.Fatal(err)
		}
		written := requests.Where(func(r controlplane.Request) bool {
			return r.UserAgent == fleet.UserAgent && r.Resource == "hostworks" && r.Name == work.Name
		})
		// The writes are: waiting for the drain, interrupt started, and complete. The last two may be combined.
		if got := len(written.Writes()); got < 2 || got > 3 {
			t.Errorf("the agent wrote its progress %d times, want 2 or 3", got)
		}
	})

	t.Run("a failed stage is retried on request", func(t *testing.T) {
		p := p.withT(t)
		work := p.admit(fails, nodewrightv1alpha1.InterruptNoop)
		p.awaitProgress(work, "needs a drain", needsDrain)
		p.markDrained(work)
		reported := p.awaitProgress(work, "has failed permanently", func(w fettlev1alpha1.WorkProgress) bool {
			return w.Status == nodewrightv1alpha1.StatusErroring
		})
		if reported.Packages[0].Stage != nodewrightv1alpha1.Stage(stages.Config) || reported.Packages[0].Restarts != 1 || reported.Reason == "" {
			t.Errorf("unexpected progress after the failure: %+v", reported)
		}
		p.updateWork(work, func(w *fettlev1alpha1.PlannedWork) {
			w.Revision, w.Packages[0].Retry = "second", "please"
		})
		if reported = p.awaitProgress(work, "is complete", isComplete); reported.Revision != "second" || reported.Packages[0].Restarts != 0 {
			t.Errorf("unexpected progress after the retry: %+v", reported)
		}
	})

	t.Run("a rebooted host has a new boot ID", func(t *testing.T) {
		p := p.withT(t)
		before := p.node(reboots).Status.NodeInfo.BootID
		work := p.admit(reboots, nodewrightv1alpha1.InterruptReboot)
		p.awaitProgress(work, "needs a drain", needsDrain)
		p.markDrained(work)
		reported := p.awaitProgress(work, "is complete", isComplete)
		after := p.node(reboots).Status.NodeInfo.BootID
		if before == after || reported.Interrupt.BootIDBefore != before || work.Status.BootID != after {
			t.Errorf("boot ID was %q before and %q after the reboot; the agent reports %q and %+v", before, after, work.Status.BootID, reported.Interrupt)
		}
	})
}

// planReboot creates a HostWork with the reboot of a Maintenance.
func (p *fixture) planReboot(i int, drained bool) *fettlev1alpha1.HostWork {
	p.t.Helper()
	work := &fettlev1alpha1.HostWork{
		Name: p.fleet.Name(i),
		Spec: fettlev1alpha1.HostWorkSpec{NodeUID: p.node(i).UID, FormatVersion: fettlev1alpha1.MaintenanceFormat, Work: []fettlev1alpha1.PlannedWork{{
			NodeWright: fettlev1alpha1.MaintenanceWork, UID: "m-1", Generation: 1, Revision: "m-1",
			Maintenance: &fettlev1alpha1.PlannedMaintenance{Name: "m", Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot}},
			Admission:   &fettlev1alpha1.Admission{ID: "m-1", Drained: drained, NotAfter: metav1.NewTime(time.Now().Add(time.Hour))},
		}}},
	}
	if err := p.api.Create(p.t.Context(), work); err != nil {
		p.t.Fatal(err)
	}
	return work
}

func (p *fixture) condition(i int, name string) corev1.ConditionStatus {
	p.t.Helper()
	for _, c := range p.node(i).Status.Conditions {
		if string(c.Type) == name {
			return c.Status
		}
	}
	return ""
}

func TestAgentsRunMaintenance(t *testing.T) {
	tier.Full(t)
	p := newFixture(t, 3, &fleet.Work{Cures: func(int, stages.Task) []string { return []string{"xid"} }})
	t.Run("a reboot cures a check with two status writes", func(t *testing.T) {
		p := p.withT(t)
		must.NoError(t, p.fleet.SetCheck(t.Context(), 0, fettlev1alpha1.HostCheck{Check: "xid", Reason: "XidRebootRequired"}))
		must.NoError(t, p.fleet.SetCheck(t.Context(), 0, fettlev1alpha1.HostCheck{Check: "clock", Status: "degraded", Reason: "ClockUnsynchronized"}))
		if got := p.condition(0, fettlev1alpha1.ConditionHealthy); got != corev1.ConditionFalse {
			t.Errorf("Healthy is %s while a check is fatal", got)
		}
		work := p.planReboot(0, true)
		reported := p.awaitProgress(work, "is complete", isComplete)
		if len(reported.Failing) != 1 || reported.Failing[0].Check != "clock" || len(reported.Unverified) > 0 || p.fleet.Boots(0) != 1 ||
			p.condition(0, fettlev1alpha1.ConditionHealthy) != corev1.ConditionTrue {
			t.Errorf("unexpected progress after %d boots: %+v", p.fleet.Boots(0), reported)
		}
		requests, err := p.plane.Requests()
		must.NoError(t, err)
		written := requests.Where(func(r controlplane.Request) bool { return r.UserAgent == fleet.UserAgent && r.Resource == "hostworks" })
		if got := len(written.Writes()); got > 2 {
			t.Errorf("the agent wrote its progress %d times, want at most 2", got)
		}
		must.NoError(t, p.fleet.ClearCheck(t.Context(), 0, "clock"))
		p.awaitProgress(work, "has no failing check", func(w fettlev1alpha1.WorkProgress) bool { return len(w.Failing) == 0 })
	})

	t.Run("a reboot by someone else counts", func(t *testing.T) {
		p := p.withT(t)
		before, work := p.node(1).Status.NodeInfo.BootID, p.planReboot(1, false)
		p.awaitProgress(work, "needs a drain", needsDrain)
		must.NoError(t, p.fleet.Reboot(t.Context(), 1, 0))
		if reported := p.awaitProgress(work, "is complete", isComplete); reported.Interrupt.BootIDBefore != before || p.fleet.Boots(1) != 1 {
			t.Errorf("unexpected interrupt after %d boots: %+v", p.fleet.Boots(1), reported.Interrupt)
		}
	})

	t.Run("a killed node comes back with a new boot", func(t *testing.T) {
		p := p.withT(t)
		must.NoError(t, p.fleet.KillNode(t.Context(), 2))
		if got := p.condition(2, "Ready"); got != corev1.ConditionUnknown {
			t.Errorf("Ready is %s on a killed node", got)
		}
		must.NoError(t, p.fleet.RestoreNode(t.Context(), 2))
		if got := p.condition(2, "Ready"); got != corev1.ConditionTrue || p.fleet.Boots(2) != 1 {
			t.Errorf("Ready is %s after %d boots", got, p.fleet.Boots(2))
		}
	})
}
