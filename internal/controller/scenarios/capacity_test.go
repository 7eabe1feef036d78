package scenarios

import (
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	pluginfleet "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/history"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

// capacityPool has three nodes with eight GPUs, and a rule that taints the unhealthy ones.
type capacityPool struct {
	*pool
	leader *simcluster.Controller
	began  time.Time
}

func onCapacityPool(t *testing.T, scenario func(*testing.T, *capacityPool)) {
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		p := &capacityPool{pool: &pool{Stack: &stack.Stack{Client: f}, t: t, f: f, name: "gpus"}, leader: f.startController(t)}
		p.start(fleet.Options{Nodes: 3, GPUs: 8, Work: &fleet.Work{Cures: curedByAnyStep, Takes: func(int, stages.Task) time.Duration { return time.Minute }}})
		f.createRule(t, "healthy", p.name, func(r *rule) { r.Spec.Conditions[0].Type = fettlev1alpha1.ConditionHealthy })
		time.Sleep(time.Minute)
		p.began = time.Now()
		scenario(t, p)
	})
}

// lost returns the leader's seconds of a unit, which is node or gpu, by cause and reason.
func (p *capacityPool) lost(unit string) map[string]float64 {
	families, err := p.leader.Metrics.Gather()
	must.NoError(p.t, err)
	seconds := map[string]float64{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if value := m.GetCounter().GetValue(); family.GetName() == "fettle_"+unit+"_out_of_service_seconds_total" && value >= 1 {
				seconds[m.GetLabel()[0].GetValue()+"/"+m.GetLabel()[1].GetValue()] = value
			}
		}
	}
	return seconds
}

func (p *capacityPool) assertLost(unit string, want map[string]float64) {
	p.t.Helper()
	if diff := cmp.Diff(want, p.lost(unit), cmpopts.EquateApprox(0.01, 0)); diff != "" {
		p.t.Errorf("%s seconds (-want +got):\n%s", unit, diff)
	}
}

func (p *capacityPool) retrospective() history.Retrospective {
	var nodes corev1.NodeList
	var maintenances fettlev1alpha1.MaintenanceList
	var watchdog coordinationv1.Lease
	must.NoError(p.t, p.f.List(p.t.Context(), &nodes))
	must.NoError(p.t, p.f.List(p.t.Context(), &maintenances))
	must.NoError(p.t, p.f.Get(p.t.Context(), client.ObjectKey{Namespace: fettlev1alpha1.LeaseNamespace, Name: fettlev1alpha1.CanaryLease}, &watchdog))
	o := pluginfleet.Objects{Now: time.Now(), Nodes: nodes.Items, Maintenances: maintenances.Items, Watchdog: &watchdog}
	return history.OfFleet(&o, p.began)
}

func (p *capacityPool) assertHistory(count int, seconds float64) {
	p.t.Helper()
	if r := p.retrospective(); !r.Complete || r.Total.Count != count || math.Abs(float64(r.Total.OutOfServiceSeconds)-seconds) > float64(count) {
		p.t.Errorf("want %d episodes and a total of %v seconds, got %+v", count, seconds, r)
	}
}

func TestCapacityOfATaintWithoutAMaintenance(t *testing.T) {
	t.Parallel()
	onCapacityPool(t, func(t *testing.T, p *capacityPool) {
		p.f.sim.OnWrite(func(w memapi.Write) {
			was, _ := w.Old.(*corev1.Node)
			is, _ := w.New.(*corev1.Node)
			if was != nil && is != nil && was.Annotations[capacity.LogAnnotation] != is.Annotations[capacity.LogAnnotation] && taintsOf(was) == taintsOf(is) {
				t.Error("the log had a write of its own")
			}
		})
		must.NoError(p.t, p.SetCheck(t.Context(), 0, fleet.Failure("cni-config", "CNIConfigInvalid")))
		time.Sleep(time.Minute)
		must.NoError(p.t, p.ClearCheck(t.Context(), 0, "cni-config"))
		time.Sleep(time.Minute)
		p.assertLost("node", map[string]float64{"fault/CNIConfigInvalid": 60})
		p.assertLost("gpu", map[string]float64{"fault/CNIConfigInvalid": 480})
		p.assertHistory(1, 60)
	})
}

func TestCapacityOfOverlappingCausesAcrossLeaders(t *testing.T) {
	t.Parallel()
	onCapacityPool(t, func(t *testing.T, p *capacityPool) {
		p.breakCheck(0, gpuCheck)
		time.Sleep(time.Minute)
		p.request(p.Name(0), "[{hold: {}}]")
		must.NoError(p.t, p.ChangeHardware(t.Context(), 0, func(h *fettlev1alpha1.HostHardware) { h.GPUs = nil }))
		time.Sleep(time.Minute)
		p.assertLost("node", map[string]float64{"fault/Simulated": 120})

		p.leader.Stop()
		p.leader = p.f.startController(t)
		time.Sleep(5 * time.Minute)
		must.NoError(p.t, p.ClearCheck(t.Context(), 0, gpuCheck))
		time.Sleep(time.Minute)
		want := map[string]float64{"fault/Simulated": 8 * 300, "request/hold": 8 * 60}
		p.assertLost("gpu", want)
		p.assertHistory(2, 480)

		must.NoError(p.t, p.f.Delete(t.Context(), p.f.node(t, p.Name(0))))
		time.Sleep(time.Minute)
		p.assertLost("gpu", want)
		if p.retrospective().Complete {
			t.Error("the history is complete without the deleted Node")
		}
	})
}

func TestCapacityCountersAgreeWithTheHistory(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	onCapacityPool(t, func(t *testing.T, p *capacityPool) {
		p.policy(rebootsGPUs)
		p.breakCheck(0, gpuCheck)
		p.rollOut(p.Name(1))
		time.Sleep(15 * time.Minute)
		must.NoError(p.t, p.KillNode(t.Context(), 2))
		time.Sleep(5 * time.Minute)
		must.NoError(p.t, p.RestoreNode(t.Context(), 2))
		time.Sleep(5 * time.Minute)
		lost := p.lost("node")
		if len(lost) != 3 {
			t.Errorf("got %v, want three reasons", lost)
		}
		p.assertHistory(3, lost["fault/Simulated"]+lost["rollout/WorkInProgress"]+lost["fault/NodeNotReady"])

		p.leader.Stop()
		time.Sleep(5 * time.Minute)
		p.f.startController(t)
		time.Sleep(time.Minute)
		if p.retrospective().Complete {
			t.Error("the history is complete although no controller ran for a while")
		}
	})
}

func TestCapacityOfANodeThatNeverEntersService(t *testing.T) {
	t.Parallel()
	onCapacityPool(t, func(t *testing.T, p *capacityPool) {
		p.f.addNode(t, "new", p.name)
		time.Sleep(nodemeta.StartupTime - time.Minute)
		if log := p.f.node(t, "new").Annotations[capacity.LogAnnotation]; log != "" {
			t.Errorf("a joining node has the log %s", log)
		}
		time.Sleep(3 * time.Minute)
		if lost := p.lost("node"); math.Round(lost["startup/Joining"]/60) != nodemeta.StartupTime.Minutes() {
			t.Errorf("got %v", lost)
		}
		p.assertHistory(1, 120)
	})
}
