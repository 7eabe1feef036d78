package scenarios

import (
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

var rebootsInAMinute = &fleet.Work{Takes: func(int, stages.Task) time.Duration { return time.Minute }}

// A backup from any phase is restored at once, or after the work has ended.
func TestRestoreRepeatsNoReboot(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, kind := range []string{"request", "repair"} {
		for _, phase := range []string{"Waiting", "Draining", "Working", "finished"} {
			for _, when := range []string{"at once", "afterwards"} {
				t.Run(kind+" "+phase+" "+when, func(t *testing.T) {
					simulateRestore(t, func(p *restorable) { restoresOneReboot(p, kind == "repair", phase, when == "at once") })
				})
			}
		}
	}
}

func restoresOneReboot(p *restorable, repairs bool, backupPhase string, atOnce bool) {
	p.start(fleet.Options{Nodes: 1, Work: rebootsInAMinute})
	node := p.Name(0)
	unblock := p.blockDrain(node)
	p.patch("node/"+node, "{taints: [{key: ToBeDeletedByClusterAutoscaler, effect: NoSchedule}]}")
	p.f.settle()
	result := "Succeeded/*"
	if repairs {
		result = "Quarantined/StepsFailed reboot=NotVerified"
		p.policy("verify: {timeout: 1m}", rebootsGPUs)
		p.breakCheck(0, gpuCheck)
	} else {
		p.request(node, reboot)
	}
	var restore func()
	reach := func(phase, state string) {
		p.awaitState(phase, p.history(node, state))
		time.Sleep(time.Second)
		if phase == backupPhase {
			saved := p.backUp("Maintenance", "RepairPolicy")
			restore = func() { p.restore(saved) }
			if atOnce {
				restore()
			}
		}
	}
	reach("Waiting", "Waiting/*")
	p.patch("node/"+node, "{taints: null}")
	reach("Draining", "Draining/*")
	unblock()
	reach("Working", "Working/*")
	reach("finished", result)
	if !atOnce {
		p.leader.Stop()
		p.f.patch(p.t, p.f.node(p.t, node), `{"metadata":{"annotations":null},"spec":{"unschedulable":null}}`) // as if it had registered again
		restore()
	}
	p.awaitState("the result", p.history(node, result), p.TakesPods(node, !repairs))
	p.stays(p.history(node, result))
	p.assertBoots(1)
}

// The agent of the new machine does not know that the reboot has happened.
func TestRestoredRequestDoesNotRebootTheSuccessorOfItsNode(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 1, Work: rebootsInAMinute})
		node := p.Name(0)
		request := p.request(node, reboot)
		p.awaitState("the reboot", p.history(node, "Working/*"), p.contains(request, "{.metadata.annotations}", "actionTime"))
		saved := p.backUp("Maintenance")
		p.leader.Stop()
		must.NoError(p.t, p.KillNode(p.t.Context(), 0))
		p.remove("node/" + node)
		must.NoError(p.t, p.Client.Delete(p.t.Context(), &coordinationv1.Lease{Namespace: fettlev1alpha1.LeaseNamespace, Name: node}))
		p.start(fleet.Options{Nodes: 1, Work: rebootsInAMinute, Machines: "new"})
		p.restore(saved)
		p.awaitState("the result", p.history(node, "Succeeded/*"), p.inService(node))
		p.assertBoots(0)
	})
}

func TestRestoreDelaysNoNewHoldOrQuarantine(t *testing.T) {
	t.Parallel()
	for _, action := range []string{"hold", "quarantine"} {
		t.Run(action, func(t *testing.T) {
			simulateRestore(t, func(p *restorable) {
				p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
				p.request(p.Name(0), reboot)
				p.awaitState("the reboot", p.history(p.Name(0), rebooted))
				p.replace("Maintenance", time.Second)
				p.request(p.Name(1), "[{"+action+": {}}]")
				p.assertAfter(10*time.Second, p.TakesPods(p.Name(1), false))
			})
		})
	}
}

func TestCopiedRecordSuppressesNoRequest(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		node := p.Name(0)
		request := p.request(node, reboot)
		p.awaitState("the reboot", p.history(node, rebooted), p.inService(node))
		renamed := p.backUp("Maintenance")[0]
		edited := renamed.DeepCopy()
		renamed.SetName("copy")
		p.f.create(p.t, renamed)
		p.awaitState("the copy", p.history(node, rebooted, rebooted), p.inService(node))
		p.remove(request)
		edited.Object["spec"].(map[string]any)["reason"] = "another firmware"
		p.f.create(p.t, edited)
		p.awaitState("the changed request", p.history(node, rebooted, rebooted))
		p.assertBoots(3)
	})
}

func TestReleasedMaintenancesGetTheirRecord(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{}})
		p.leader.Stop()
		var list fettlev1alpha1.MaintenanceList
		readStored(p.t, "05541c18/maintenances.yaml", &list)
		for _, m := range list.Items {
			m.Status.NodeUID = p.f.node(p.t, m.Spec.NodeName).UID
			p.createWithStatus(&m)
		}
		p.leader = p.f.startController(p.t)
		p.f.settle()
		p.restore(p.backUp("Maintenance"))
		p.awaitStoredOutcomes()
	})
}

func (p *restorable) awaitStoredOutcomes() {
	p.awaitState("the outcomes", p.history(p.Name(0), rebooted), p.history(p.Name(1), "Quarantined/StepsFailed reboot=Failed"), p.history(p.Name(2), "OnHold/*"))
	p.assertBoots(0, 0, 0)
}

func (p *restorable) createWithStatus(o client.Object) {
	o.SetResourceVersion("")
	o.SetUID("")
	created := o.DeepCopyObject().(client.Object)
	p.f.create(p.t, created)
	o.SetResourceVersion(created.GetResourceVersion())
	o.SetUID(created.GetUID())
	must.NoError(p.t, p.Client.Status().Update(p.t.Context(), o))
}

func TestRestoredRepairDrainsAgainBeforeItsNextStep(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		node := p.Name(0)
		p.policy("rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: [{runPackage: {image: example.com/reset, version: 1.0.0}}, {reboot: {}}]}]")
		p.breakCheck(0, gpuCheck)
		p.awaitState("the verification", p.history(node, "Verifying/*"))
		p.patch("node/"+node, "{unschedulable: false}")
		unblock := p.blockDrain(node)
		p.f.settle()
		p.restore(p.backUp("Maintenance"))
		p.awaitState("the second drain", p.evicting(node))
		p.assertBoots(0)
		unblock()
		p.awaitState("the reboot", p.hasBooted(0, 1))
	})
}
