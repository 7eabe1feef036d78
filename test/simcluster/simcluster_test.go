package simcluster_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

func TestRolloutRebootsEachNodeOnceDespiteFaults(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		cordoned := sets.New[string]()
		c.OnWrite(func(w memapi.Write) {
			if node, ok := w.New.(*corev1.Node); ok {
				cordoned.Delete(node.Name)
				if node.Spec.Unschedulable && cordoned.Insert(node.Name).Len() > 1 {
					t.Errorf("%v are cordoned, with a budget of one", sets.List(cordoned))
				}
			}
		})
		nodes := c.StartFleet(fleet.Options{Nodes: 3, Work: &fleet.Work{Takes: func(int, stages.Task) time.Duration { return 20 * time.Second }}})
		c.ControllerConn.SetFaults(memapi.Faults{MaxWatchDelay: time.Second, LostResponses: 0.1})
		nw := &nodewrightv1alpha1.NodeWright{Name: "kernel"}
		nw.Spec.InterruptionBudget = &nodewrightv1alpha1.InterruptionBudget{Count: new(int32(1))}
		nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{
			"kernel": {Version: "1.0.0", Image: "example.com/kernel", Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot}},
		}
		if err := c.Create(t.Context(), nw); err != nil {
			t.Fatal(err)
		}
		first := c.StartController()
		time.Sleep(2 * time.Minute)
		first.Stop()
		c.StartController()
		time.Sleep(20 * time.Minute)

		if err := c.Get(t.Context(), client.ObjectKeyFromObject(nw), nw); err != nil || nw.Status.CompleteNodes != "3/3" {
			t.Errorf("got status %+v and error %v, want three complete nodes", nw.Status, err)
		}
		for i := range nodes.Size() {
			if boots := nodes.Boots(i); boots != 1 {
				t.Errorf("node %s rebooted %d times, want once", nodes.Name(i), boots)
			}
		}
	})
}

func TestAgentReportsItsFaultSoonAfterALostResponse(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		nodes := c.StartFleet(fleet.Options{Nodes: 1, LeaseInterval: time.Hour})
		c.StartController()
		time.Sleep(time.Minute)
		c.AgentConn.SetFaults(memapi.Faults{LostResponses: 1})
		if err := nodes.SetCheck(t.Context(), 0, fleet.Failure("gpu-devices", "GPULost")); err == nil {
			t.Fatal("the response was not lost")
		}
		c.AgentConn.SetFaults(memapi.Faults{})
		time.Sleep(5 * time.Second)

		if checks := memapi.Stored[*fettlev1alpha1.Host](c.API)[0].Status.Health.Checks; len(checks) != 1 {
			t.Errorf("got the checks %+v, want the lost GPU", checks)
		}
	})
}
