package scenarios

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// useRemediator applies a template of a kind, and a policy that uses it for GPU faults.
func (p *pool) useRemediator(kind, payload string) {
	p.t.Helper()
	p.apply(remediatorCRD, strings.ToLower(kind)+"templates", kind+"Template")
	p.apply("{apiVersion: example.com/v1, kind: %sTemplate, metadata: {namespace: default, name: bmc}, spec: {template: {spec: %s}}}", kind, payload)
	p.policy("rules:", "- name: gpu", "  when: [{check: "+gpuCheck+"}]",
		"  steps: [{external: {template: {apiVersion: example.com/v1, kind: "+kind+"Template, namespace: default, name: bmc}}}]")
}

// The GPU recovers only after the request is deleted, as with a remediator whose taint keeps the driver's pod away.
func TestRemediatorRequestIsDeletedBeforeTheVerification(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		node := p.Name(0)
		p.apply(remediatorCRD, "powercycles", "PowerCycle")
		p.useRemediator("PowerCycle", "{agent: ipmi}")
		p.breakCheck(0, gpuCheck)
		exists := p.shows("powercycle/default/"+node, "{.spec.agent}", "ipmi")
		p.awaitState("the request", exists)
		p.f.setCondition(p.t, node, "Ready", corev1.ConditionUnknown)
		p.stays(exists)
		p.apply(`{apiVersion: example.com/v1, kind: PowerCycle, metadata: {namespace: default, name: %s}, status: {conditions: [{type: Succeeded, status: "True"}]}}`, node)
		p.stays(exists)

		p.f.setCondition(p.t, node, "Ready", corev1.ConditionTrue)
		deleted := await.All(p.shows("powercycle/default/"+node, "{.spec.agent}", ""), p.history(node, "Verifying/*"), p.TakesPods(node, false))
		p.awaitState("the deletion", deleted)
		p.stays(deleted)
		must.NoError(p.t, p.ClearCheck(p.t.Context(), 0, gpuCheck))
		p.awaitState("the node to return", p.history(node, "Succeeded/Verified external=Succeeded"), p.inService(node))
	}))
}

func TestRemediatorThatCannotWorkIsReportedInDryRun(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ kind, installed, payload string }{
		"it needs a Machine":             {"Metal3Remediation", "Metal3Remediation", "{}"},
		"the kind of request is missing": {"PowerCycle", "Other", "{}"},
		"the payload is not an object":   {"PowerCycle", "PowerCycle", "text"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
				p.apply(remediatorCRD, strings.ToLower(tc.installed)+"s", tc.installed)
				p.useRemediator(tc.kind, tc.payload)
				p.patch("repairpolicy/"+p.name, "{mode: DryRun}")
				time.Sleep(3 * time.Minute)
				must.NoError(p.t, p.policyIs(fettlev1alpha1.RepairPolicySpecWarning, true)(p.t.Context()))
			}))
		})
	}
}

func TestRemediatorLeasesInAnotherNamespace(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		p := &pool{Stack: &stack.Stack{Client: f}, t: t, f: f, name: "gpus"}
		f.startController(t, func(o *controller.Options) { o.Medik8sLeaseNamespace = "fencing" })
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		node := p.Name(0)
		p.apply("{apiVersion: v1, kind: Namespace, metadata: {name: fencing}}")
		p.apply(`{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {namespace: fencing, name: node-%s},
  spec: {holderIdentity: node-maintenance, leaseDurationSeconds: 300, renewTime: %q}}`, node, time.Now().UTC().Format(metav1.RFC3339Micro))
		f.settle()
		p.request(node, "[{hold: {}}]")
		p.awaitState("the request to wait", p.history(node, "Waiting/OtherController"))
		p.awaitState("the Lease to be taken", p.shows("lease/fencing/node-"+node, "{.spec.holderIdentity}", "fettle"))
	})
}
