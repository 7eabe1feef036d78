package scenarios

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

const resumeOperation = `{apiVersion: fettle.dev/v1alpha1, kind: Operation, metadata: {name: %[1]s}, spec: {action: Resume, repairPolicy: %[1]s}}`

// In the stored cluster, haltAfterFailures has halted the policy "own".
func TestPolicyThatWasStoredAsHaltedStaysStopped(t *testing.T) {
	t.Parallel()
	const commit = "c6275df4-limits"
	for name, tc := range map[string]struct {
		inPlace bool
		// event happens before and after the resume.
		event func(*restorable)
	}{
		"upgraded": {true, func(p *restorable) { p.restart(time.Minute) }},
		"replaced": {true, func(p *restorable) { p.replace("RepairPolicy", time.Second) }},
		"restored": {false, func(p *restorable) { p.restore(p.backUp("Maintenance", "Operation", "RepairPolicy")) }},
	} {
		t.Run(name, func(t *testing.T) {
			simulateRestore(t, func(p *restorable) {
				p.leader.Stop()
				time.Sleep(3 * time.Hour)
				var nodes corev1.NodeList
				readStored(t, commit+"/nodes.yaml", &nodes)
				readStored(t, commit+"/repairpolicies.yaml", &fettlev1alpha1.RepairPolicyList{})
				faults := map[string]fettlev1alpha1.HostCheck{"failed-1": lostGPU, "failed-2": lostGPU, "unrepaired": lostGPU}
				p.Fleet = p.startReleasedNodes(releasedCluster{gpus: 2, faults: faults}, nodes.Items, &fleet.Work{})
				p.createStored(releasedObjects(t, commit, "nodes", "repairpolicies", "maintenances"), tc.inPlace)
				p.repairPolicy = "own"
				p.patch("repairpolicy/own", "{quarantine: {drain: true}}")
				p.f.createPod(t, "job", "failed-1")
				p.leader = p.f.startController(t)
				p.f.settle()

				tc.event(p)
				p.assertAfter(time.Hour, p.policyIs(fettlev1alpha1.RepairPolicyRuleHalted, true), p.history("unrepaired"), p.history("failed-1", "Quarantined/*"),
					p.shows("pod/"+namespace+"/job", "{.metadata.deletionTimestamp}", ""))

				p.apply(resumeOperation, "own")
				p.awaitState("the repair", p.history("unrepaired", "*/*"))
				tc.event(p)
				p.assertAfter(5*time.Minute, p.policyIs(fettlev1alpha1.RepairPolicyRuleHalted, false))
			})
		})
	}
}

func haltsAndResumes(p *pool) {
	const slow, later = 0, 1
	p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{Cures: func(i int, _ stages.Task) []string { return map[int][]string{later: {gpuCheck}}[i] }}})
	p.policy("limits: {maxActive: 3}", rebootsGPUs)
	p.breakCheck(slow, gpuCheck)
	p.awaitState("the first reboot", p.history(p.Name(slow), "Verifying/*"))
	p.storeHalt()
	p.awaitState("the halt", p.policyIs(fettlev1alpha1.RepairPolicyRuleHalted, true))

	p.breakCheck(later, gpuCheck)
	must.NoError(p.t, p.ClearCheck(p.t.Context(), slow, gpuCheck))
	p.awaitState("the recovered node to return", p.history(p.Name(slow), rebooted), p.inService(p.Name(slow)))
	p.stays(await.All(p.history(p.Name(later)), p.policyIs(fettlev1alpha1.RepairPolicyRuleHalted, true)))

	p.apply(resumeOperation, p.name)
	p.awaitState("the next repair", p.history(p.Name(later), rebooted), p.policyIs(fettlev1alpha1.RepairPolicyRuleHalted, false))
	p.assertBoots(1, 1, 0)
}

// storeHalt gives the pool's policy the condition with which 0.6.0 halted it.
func (p *pool) storeHalt() {
	halted := map[string]string{"type": "Halted", "status": "True", "reason": "TooManyFailures", "message": "1 failed", "lastTransitionTime": "2000-01-01T00:00:00Z"}
	patch := record.Encode(map[string]any{"status": map[string]any{"conditions": []any{halted}}})
	policy := &fettlev1alpha1.RepairPolicy{}
	policy.Name = p.name
	must.NoError(p.t, p.Client.Status().Patch(p.t.Context(), policy, client.RawPatch(types.MergePatchType, []byte(patch))))
}
