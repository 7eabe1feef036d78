package scenarios

import (
	"os"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

var failsEveryTask = &fleet.Work{Fails: func(int, stages.Task) bool { return true }}

func TestCordonSurvivesTheLossOfItsObjects(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, event := range map[string]func(*restorable){
		"the Node stays":         func(p *restorable) { p.restore(p.backUp("Maintenance")) },
		"the Node returns first": func(p *restorable) { p.restore(p.backUp("Node", "Maintenance")) },
		"the Node returns last":  func(p *restorable) { p.restore(p.backUp("Maintenance", "Node")) },
		"only the Node is lost":  func(p *restorable) { p.restore(p.backUp("Node")) },
		"replaced twice": func(p *restorable) {
			p.replace("Maintenance", 0)
			p.f.settle()
			p.replace("Maintenance", 10*time.Second)
		},
	} {
		for step, state := range map[string]string{"hold": "OnHold/*", "reboot": "Quarantined/StepsFailed reboot=Failed"} {
			t.Run(step+": "+name, func(t *testing.T) {
				simulateRestore(t, func(p *restorable) {
					p.start(fleet.Options{Nodes: 3, Work: failsEveryTask})
					node := p.Name(0)
					request := p.request(node, "[{"+step+": {}}]")
					p.awaitState("the cordon", p.history(node, state))
					p.f.settle()
					end := p.forbidUncordon(node)
					event(p)
					p.awaitState("the same state", p.history(node, state))
					p.stays(p.history(node, state))
					end()
					p.patch(request, "{released: true, cancelled: true}")
					p.awaitState("the release", p.inService(node))
				})
			})
		}
	}
}

func TestMissingMaintenanceKeepsItsNodeUntilUncordon(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Cures: curedByAnyStep}})
		node := p.Name(0)
		p.request(node, "[{hold: {}}]")
		p.awaitState("the hold", p.history(node, "OnHold/*"))
		p.policy(rebootsGPUs)
		p.breakCheck(0, gpuCheck)
		p.lose(p.backUp("Maintenance"))
		p.awaitState("the report", p.Says(node, fettlev1alpha1.ConditionQuarantined, corev1.ConditionTrue, ""), p.TakesPods(node, false), p.history(node))
		p.patch("node/"+node, "{unschedulable: false}")
		p.awaitState("the repair", p.history(node, rebooted), p.inService(node), p.shows("node/"+node, `{.metadata.annotations.fettle\.dev/maintenance-records}`, ""))
	})
}

func TestRecreatedRequestRunsAgainOnlyAfterAnHour(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 1, Work: rebootsInAMinute})
		node := p.Name(0)
		p.request(node, reboot)
		p.awaitState("the reboot", p.history(node, "Working/*"))
		time.Sleep(10 * time.Second)
		for _, tc := range []struct {
			delay time.Duration
			boots int
		}{{0, 1}, {10 * time.Minute, 1}, {61 * time.Minute, 2}, {0, 2}} {
			p.replace("Maintenance", tc.delay)
			p.awaitState("the end", p.history(node, "[SC]*/*"), p.inService(node))
			p.assertBoots(tc.boots)
		}
	})
}

func TestOperationRebootsEachNodeOnce(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 1}}")
		p.start(fleet.Options{Nodes: 3, Work: rebootsInAMinute})
		for i := range 3 {
			p.rollOut(p.Name(i))
		}
		complete := p.rolloutIs(nodewrightv1alpha1.StatusComplete)
		p.awaitState("the rollout", complete)
		p.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Operation, metadata: {name: again}, spec: {action: Rerun, nodeWright: %s, package: kernel, stage: interrupt}}`, p.name)
		p.f.settle()
		unfinished := p.backUp("Operation")
		for _, event := range []func(){
			func() { p.restore(unfinished) },
			func() { p.restore(unfinished) },
			func() { p.restore(p.backUp("Operation")) },
			func() { p.replace("Operation", time.Minute) },
		} {
			event()
			time.Sleep(5 * time.Minute)
			p.awaitState("the reruns", complete)
			p.assertBoots(2, 2, 2)
		}
	})
}

// The file is a backup of the objects of 05541c18 after they got their records.
func TestStoredRecordsOpen(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{}})
		p.leader.Stop()
		backup, err := os.ReadFile("testdata/records.yaml")
		must.NoError(p.t, err)
		p.apply("%s", backup)
		p.f.startController(p.t)
		p.awaitStoredOutcomes()
		p.stays(p.policyIs(fettlev1alpha1.RepairPolicyRuleHalted, true))
		var ops fettlev1alpha1.OperationList
		must.NoError(p.t, p.Client.List(p.t.Context(), &ops))
		for _, op := range ops.Items {
			if op.Status.Phase != fettlev1alpha1.OperationDone {
				p.t.Errorf("Operation %s has the status %+v", op.Name, op.Status)
			}
		}
	})
}
