package plan_test

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/plugin/forecast"
	"github.com/fettle-dev/fettle/internal/plugin/plan"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/tier"
)

// trial is a random cluster under the real controller. Its work takes an hour, so no node finishes.
type trial struct {
	*simcluster.Cluster
	t      *testing.T
	random *rand.Rand
	nodes  *fleet.Fleet
}

func (c *trial) oneIn(n int) bool { return c.random.IntN(n) == 0 }

func (c *trial) create(object client.Object) { must.NoError(c.t, c.Create(c.t.Context(), object)) }

func (c *trial) patchNode(i int, patch string) {
	node := &corev1.Node{Name: c.nodes.Name(i)}
	must.NoError(c.t, c.Patch(c.t.Context(), node, client.RawPatch(types.MergePatchType, []byte(patch))))
}

func (c *trial) label(i int, key, value string) {
	c.patchNode(i, fmt.Sprintf(`{"metadata":{"labels":{%q:%q}}}`, key, value))
}

var reboot = fettlev1alpha1.MaintenanceStep{Reboot: &fettlev1alpha1.EmptyStep{}}

func (c *trial) maintenance(prefix string, i int, step fettlev1alpha1.MaintenanceStep, urgency fettlev1alpha1.Urgency) *fettlev1alpha1.Maintenance {
	return &fettlev1alpha1.Maintenance{
		Name: prefix + c.nodes.Name(i),
		Spec: fettlev1alpha1.MaintenanceSpec{NodeName: c.nodes.Name(i), Steps: []fettlev1alpha1.MaintenanceStep{step}, Urgency: urgency},
	}
}

// addPolicy creates a FleetPolicy whose gate needs an object.
func (c *trial) addPolicy(gate *corev1.ConfigMap) {
	policy := &fettlev1alpha1.FleetPolicy{Name: fettlev1alpha1.FleetPolicyName}
	policy.Spec.HealthGate = &fettlev1alpha1.HealthGate{Objects: []fettlev1alpha1.GateObject{{APIVersion: "v1", Kind: "ConfigMap", Namespace: gate.Namespace, Name: gate.Name}}}
	if !c.oneIn(4) {
		policy.Spec.Disruption = &fettlev1alpha1.DisruptionPolicy{MaxUnavailable: intstr.FromInt(2 + c.random.IntN(6))}
		if c.oneIn(3) {
			policy.Spec.Disruption.TopologyKey = "rack"
		}
	}
	policy.Spec.Windows = []fettlev1alpha1.Window{{ // simulated time starts at midnight
		Name: "noon", Start: "12:00", Duration: metav1.Duration{Duration: time.Hour}, NodeSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"window": "noon"}},
	}}
	c.create(policy)
}

// disturb gives a node a random state that can keep work from starting.
func (c *trial) disturb(i int) {
	c.label(i, "rack", fmt.Sprint(c.random.IntN(2)))
	if c.oneIn(4) {
		c.label(i, planner.ControlPlaneLabel, "")
	}
	switch c.random.IntN(20) {
	case 0:
		c.label(i, "nvidia.com/gpu-driver-upgrade-state", "drain-required")
	case 1:
		c.create(&coordinationv1.Lease{
			Namespace: view.LeaseNamespace, Name: view.LeasePrefix + c.nodes.Name(i),
			Spec: coordinationv1.LeaseSpec{HolderIdentity: new("remediator"), LeaseDurationSeconds: new(int32(3600)), RenewTime: new(metav1.NowMicro())},
		})
	case 2:
		c.label(i, "window", "noon")
	case 3:
		c.label(i, nodewrightv1alpha1.IgnoreLabel, "true")
	case 4:
		c.patchNode(i, `{"spec":{"unschedulable":true}}`)
	case 5:
		c.patchNode(i, `{"spec":{"taints":[{"key":"dedicated","effect":"NoSchedule"}]}}`)
	case 6:
		c.create(c.maintenance("old-", i, reboot, fettlev1alpha1.UrgencyPlanned))
	case 7:
		c.create(c.maintenance("old-", i, fettlev1alpha1.MaintenanceStep{Hold: &fettlev1alpha1.EmptyStep{}}, fettlev1alpha1.UrgencyUrgent))
	case 8:
		c.create(c.maintenance("old-", i, fettlev1alpha1.MaintenanceStep{Quarantine: &fettlev1alpha1.EmptyStep{}}, fettlev1alpha1.UrgencyUrgent))
	case 9:
		must.NoError(c.t, c.nodes.KillNode(c.t.Context(), i))
	}
}

// admitted returns the nodes on which the NodeWright or a new Maintenance has started.
func (c *trial) admitted() sets.Set[string] {
	nodes := sets.New[string]()
	var works fettlev1alpha1.HostWorkList
	var maintenances fettlev1alpha1.MaintenanceList
	must.NoError(c.t, errors.Join(c.List(c.t.Context(), &works), c.List(c.t.Context(), &maintenances)))
	for _, work := range works.Items {
		if view.HasOpenAdmission(view.PlannedOf(&work, "kernel")) {
			nodes.Insert(work.Name)
		}
	}
	for _, m := range maintenances.Items {
		if strings.HasPrefix(m.Name, "new-") && m.Active() {
			nodes.Insert(m.Spec.NodeName)
		}
	}
	return nodes
}

// planned returns the nodes that the plan starts at once. It adds the reasons of the others to waits.
func (c *trial) planned(change forecast.Change, waits sets.Set[string]) sets.Set[string] {
	s := session.New(session.DefaultProgram, strings.NewReader(""), io.Discard, c.t.Output())
	s.UseConfig(c.Connect(simcluster.AdminUser).Config())
	p, err := plan.Make(c.t.Context(), s, change)
	must.NoError(c.t, err)
	nodes := sets.New[string]()
	for _, r := range p.NodeWrights {
		for _, b := range r.Batches {
			for i := 0; b.StartsNow && i < len(b.Nodes); i++ {
				nodes.Insert(b.Nodes[i].Name)
			}
		}
		for _, b := range r.Blocked {
			waits.Insert(b.Reason)
		}
	}
	for _, m := range p.Maintenances {
		waits.Insert(m.WaitingFor)
		if m.WaitingFor == "" {
			nodes.Insert(m.Node)
		}
	}
	return nodes
}

// prepare brings the cluster into a random state, and returns a random change.
func (c *trial) prepare() (change forecast.Change) {
	gate := &corev1.ConfigMap{Namespace: "default", Name: "router"}
	c.create(gate)
	c.create(&corev1.Namespace{Name: view.LeaseNamespace})
	c.addPolicy(gate)
	c.StartController()
	time.Sleep(20 * time.Second)
	for i := range c.nodes.Size() {
		c.disturb(i)
	}
	nw := &nodewrightv1alpha1.NodeWright{Name: "kernel"}
	nw.Spec.InterruptionBudget = &nodewrightv1alpha1.InterruptionBudget{Count: new(int32(1))}
	kernel := nodewrightv1alpha1.Package{Version: "1.0.0", Image: "example.com/kernel"}
	if !c.oneIn(5) {
		kernel.Interrupt = &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot}
	}
	nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{"kernel": kernel}
	time.Sleep(5 * time.Second)
	if c.oneIn(2) {
		c.create(nw)
	}
	time.Sleep(2 * time.Minute)
	if c.oneIn(3) {
		must.NoError(c.t, c.Delete(c.t.Context(), gate))
	}
	time.Sleep(5 * time.Second)
	if !c.oneIn(3) {
		nw.Spec.InterruptionBudget.Count = new(2 + c.random.Int32N(5))
		return forecast.Change{NodeWrights: []*nodewrightv1alpha1.NodeWright{nw}}
	}
	for i := range c.nodes.Size() {
		change.Maintenances = append(change.Maintenances, c.maintenance("new-", i, reboot, fettlev1alpha1.UrgencyPlanned))
	}
	return change
}

// apply makes the change between two passes of the scheduler. Otherwise the first Maintenance would be admitted before the others exist.
func (c *trial) apply(change forecast.Change) {
	c.label(0, "starts", "a-pass")
	synctest.Wait()
	for _, m := range change.Maintenances {
		c.create(m)
	}
	for _, nw := range change.NodeWrights {
		stored := &nodewrightv1alpha1.NodeWright{Name: nw.Name}
		_, err := controllerutil.CreateOrPatch(c.t.Context(), c, stored, func() error {
			stored.Spec = nw.Spec
			return nil
		})
		must.NoError(c.t, err)
	}
}

func TestPlanAndControllerAdmitTheSameFirstNodes(t *testing.T) {
	tier.Integration(t)
	const seeds = 40
	waits := sets.New[string]()
	ran := 0
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			ran++
			simcluster.Run(t, seed, func(t *testing.T, cluster *simcluster.Cluster) {
				c := &trial{Cluster: cluster, t: t, random: rand.New(rand.NewPCG(seed, 0))}
				c.nodes = c.StartFleet(fleet.Options{Nodes: 4 + c.random.IntN(5), Work: &fleet.Work{Takes: func(int, stages.Task) time.Duration { return time.Hour }}})
				change := c.prepare()
				before := c.admitted()
				want := c.planned(change, waits)
				c.apply(change)
				time.Sleep(10 * time.Second)
				if got := c.admitted().Difference(before); !got.Equal(want) {
					t.Errorf("the controller admitted %v, but the plan starts %v", sets.List(got), sets.List(want))
				}
			})
		})
	}
	for _, reason := range []planner.Reason{"", planner.OtherController, planner.WindowClosed, planner.GateClosed, planner.MaintenanceOpen, planner.ControlPlaneBusy, planner.BudgetSpent} {
		if ran == seeds && !waits.Has(string(reason)) {
			t.Errorf("no plan has the wait %q; add seeds", reason)
		}
	}
}
