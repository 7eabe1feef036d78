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
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/tier"
)

// player plays the controller by hand.
type player struct {
	t     *testing.T
	api   client.Client
	nodes *kubernetes.Clientset
	plane *controlplane.ControlPlane
	fleet *fleet.Fleet
}

func newPlayer(t *testing.T, nodes int, work *fleet.Work) *player {
	t.Helper()
	p := &player{t: t, plane: controlplane.ForTest(t, controlplane.Options{Audit: true})}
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

// in has a part of a test fail by itself.
func (p player) in(t *testing.T) *player {
	p.t = t
	return &p
}

func (p *player) node(i int) *corev1.Node {
	p.t.Helper()
	node, err := p.nodes.CoreV1().Nodes().Get(p.t.Context(), p.fleet.Name(i), metav1.GetOptions{})
	if err != nil {
		p.t.Fatal(err)
	}
	return node
}

// admit plans a package that ends in an interrupt, and lets the node in.
func (p *player) admit(i int, interrupt nodewrightv1alpha1.InterruptType) *fettlev1alpha1.HostWork {
	p.t.Helper()
	work := &fettlev1alpha1.HostWork{
		ObjectMeta: metav1.ObjectMeta{Name: p.fleet.Name(i)},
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

// change changes the plan.
func (p *player) change(work *fettlev1alpha1.HostWork, how func(*fettlev1alpha1.PlannedWork)) {
	p.t.Helper()
	before := client.MergeFrom(work.DeepCopy())
	how(&work.Spec.Work[0])
	if err := p.api.Patch(p.t.Context(), work, before); err != nil {
		p.t.Fatal(err)
	}
}

func (p *player) drained(work *fettlev1alpha1.HostWork) {
	p.t.Helper()
	p.change(work, func(w *fettlev1alpha1.PlannedWork) { w.Admission.Drained = true })
}

// tells waits until the agent tells of its work what holds.
func (p *player) tells(work *fettlev1alpha1.HostWork, what string, holds func(fettlev1alpha1.WorkProgress) bool) fettlev1alpha1.WorkProgress {
	p.t.Helper()
	var said fettlev1alpha1.WorkProgress
	await(p.t, work.Name+" "+what, func(ctx context.Context) bool {
		if err := p.api.Get(ctx, client.ObjectKeyFromObject(work), work); err != nil || len(work.Status.Work) == 0 {
			return false
		}
		said = work.Status.Work[0]
		return holds(said)
	})
	return said
}

func isComplete(w fettlev1alpha1.WorkProgress) bool {
	return w.Status == nodewrightv1alpha1.StatusComplete
}

func needsDrain(w fettlev1alpha1.WorkProgress) bool { return w.NeedsDrain }

func TestAgentsCarryOutTheirWork(t *testing.T) {
	tier.Full(t)
	const fails, reboots = 1, 2
	var failed atomic.Bool
	p := newPlayer(t, 3, &fleet.Work{
		Fails: func(i int, task stages.Task) bool {
			return i == fails && task.Stage == stages.Config && !failed.Swap(true)
		},
	})

	t.Run("a service is restarted once pods have left", func(t *testing.T) {
		p := p.in(t)
		work := p.admit(0, nodewrightv1alpha1.InterruptService)
		if said := p.tells(work, "needs a drain", needsDrain); said.AdmissionID != "admission-1" || said.Revision != "first" || len(said.Packages) > 0 {
			t.Errorf("before the drain the agent tells %+v", said)
		}
		p.drained(work)
		said := p.tells(work, "is complete", isComplete)
		if said.NeedsDrain || said.AdmissionID != "admission-1" || len(said.Packages) != 1 || said.Packages[0].Stage != nodewrightv1alpha1.Stage(stages.PostInterrupt) {
			t.Errorf("complete, the agent tells %+v", said)
		}
		requests, err := p.plane.Requests()
		if err != nil {
			t.Fatal(err)
		}
		written := requests.Where(func(r controlplane.Request) bool {
			return r.UserAgent == fleet.UserAgent && r.Resource == "hostworks" && r.Name == work.Name
		})
		// that it waits for the drain, that the interrupt begins, that all is done; the begin may fall together with the end
		if got := len(written.Writes()); got < 2 || got > 3 {
			t.Errorf("the agent wrote its progress %d times, want 2 or 3", got)
		}
	})

	t.Run("a stage that failed is tried again when that is asked for", func(t *testing.T) {
		p := p.in(t)
		work := p.admit(fails, nodewrightv1alpha1.InterruptNoop)
		p.tells(work, "needs a drain", needsDrain)
		p.drained(work)
		said := p.tells(work, "has given up", func(w fettlev1alpha1.WorkProgress) bool {
			return w.Status == nodewrightv1alpha1.StatusErroring
		})
		if said.Packages[0].Stage != nodewrightv1alpha1.Stage(stages.Config) || said.Packages[0].Restarts != 1 || said.Reason == "" {
			t.Errorf("the agent tells %+v", said)
		}
		p.change(work, func(w *fettlev1alpha1.PlannedWork) {
			w.Revision, w.Packages[0].Retry = "second", "please"
		})
		if said = p.tells(work, "is complete", isComplete); said.Revision != "second" || said.Packages[0].Restarts != 0 {
			t.Errorf("after it was asked to try again the agent tells %+v", said)
		}
	})

	t.Run("a host that is rebooted comes back with another boot", func(t *testing.T) {
		p := p.in(t)
		before := p.node(reboots).Status.NodeInfo.BootID
		work := p.admit(reboots, nodewrightv1alpha1.InterruptReboot)
		p.tells(work, "needs a drain", needsDrain)
		p.drained(work)
		said := p.tells(work, "is complete", isComplete)
		after := p.node(reboots).Status.NodeInfo.BootID
		if before == after || said.Interrupt.BootIDBefore != before || work.Status.BootID != after {
			t.Errorf("boot %q came before and %q after, and the agent tells of %q in %+v", before, after, work.Status.BootID, said.Interrupt)
		}
	})
}
