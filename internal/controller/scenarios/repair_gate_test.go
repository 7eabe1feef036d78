package scenarios

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func TestRequestedRebootsStopAtAClosedGateAcrossLeaders(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		nodes := f.sim.StartFleet(fleet.Options{Nodes: 3, Work: &fleet.Work{Takes: func(int, stages.Task) time.Duration { return time.Minute }}})
		router := &corev1.ConfigMap{Namespace: "default", Name: "router"}
		policy := &fettlev1alpha1.FleetPolicy{Name: fettlev1alpha1.FleetPolicyName}
		policy.Spec.HealthGate = &fettlev1alpha1.HealthGate{Objects: []fettlev1alpha1.GateObject{
			{APIVersion: "v1", Kind: "ConfigMap", Namespace: "default", Name: "router"},
			{APIVersion: "v1", Kind: "ConfigMap", Namespace: "default", Name: "broken-before"},
		}}
		f.create(t, router.DeepCopy(), policy)
		first := f.startController(t)
		time.Sleep(time.Minute)
		for i := range nodes.Size() {
			f.create(t, &fettlev1alpha1.Maintenance{
				Name: nodes.Name(i),
				Spec: fettlev1alpha1.MaintenanceSpec{NodeName: nodes.Name(i), Steps: []fettlev1alpha1.MaintenanceStep{{Reboot: &fettlev1alpha1.EmptyStep{}}}},
			})
		}
		expectBoots := func(when string, want ...int) {
			t.Helper()
			time.Sleep(5 * time.Minute)
			if got := []int{nodes.Boots(0), nodes.Boots(1), nodes.Boots(2)}; !slices.Equal(got, want) {
				t.Fatalf("%s: got the reboots %v, want %v", when, got, want)
			}
		}
		time.Sleep(30 * time.Second)
		must.NoError(t, f.Delete(t.Context(), router))
		expectBoots("after the object broke", 1, 0, 0)
		first.Stop()
		f.startController(t)
		expectBoots("under a new leader", 1, 0, 0)
		f.create(t, router.DeepCopy())
		expectBoots("after the object recovered", 1, 1, 1)
	})
}
