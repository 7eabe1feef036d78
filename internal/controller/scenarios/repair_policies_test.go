package scenarios

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
)

func obeysModes(p *pool) {
	p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{Cures: curedByAnyStep}})
	node, policy := p.Name(0), "repairpolicy/"+p.name
	p.apply(`{apiVersion: fettle.dev/v1alpha1, kind: RepairPolicy, metadata: {name: %[1]s}, spec: {nodeSelector: {matchLabels: {pool: %[1]s}}, %[2]s}}`, p.name, rebootsGPUs)
	p.breakCheck(0, gpuCheck)
	p.awaitState("the count", p.shows(policy, "{.status.nodes} {.status.wouldRepair} {.status.rules[0].wouldRepairNodes[0]}", "2 1 "+node))

	p.f.settle()
	mark := p.f.mark()
	p.label(p.Name(1), "example.com/unrelated", "true") // causes a planning pass
	p.f.settle()
	if writes := p.f.writesSince(mark); len(writes) > 0 {
		p.t.Errorf("an idle policy caused writes:\n%s", writes)
	}
	must.NoError(p.t, p.history(node)(p.t.Context()))

	p.patch(policy, "{mode: Approve}")
	p.awaitState("the request", p.history(node, "Waiting/Approval"))
	p.assertAtMostCordoned(0)
	p.patchOpen(node, "{approved: true}")
	p.awaitState("the repair", p.history(node, rebooted), p.inService(node))
	p.assertBoots(1, 0)
}

func endsInQuarantine(p *pool) {
	p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
	node := p.Name(0)
	p.policy("rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: [{reboot: {}}, {runPackage: {image: example.com/reset, version: 1.0.0}}]}]")
	p.breakCheck(0, gpuCheck)
	const failed = "Quarantined/StepsFailed reboot=NotVerified runPackage=NotVerified"
	quarantined := await.All(p.history(node, failed), p.TakesPods(node, false), p.Says(node, fettlev1alpha1.ConditionQuarantined, corev1.ConditionTrue, ""))
	p.awaitState("the quarantine", quarantined)
	p.stays(quarantined)

	must.NoError(p.t, p.ClearCheck(p.t.Context(), 0, gpuCheck))
	p.stays(quarantined)
	p.patchOpen(node, "{released: true}")
	p.awaitState("the release", p.history(node, failed), p.inService(node))
	p.assertBoots(1)
}

// remediatorCRD takes the plural and the kind.
const remediatorCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: %[1]s, kind: %[2]s}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]`

// powerCycles plays the remediator itself.
func powerCycles(p *pool) {
	p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
	node := p.Name(0)
	p.policy("rules:", "- name: dead", "  when: [{condition: Ready, status: Unknown}]", "  steps:",
		"  - external: {template: {apiVersion: example.org/v1, kind: MissingTemplate, name: bmc}}")
	p.awaitState("the warning about the template", p.policyIs(fettlev1alpha1.RepairPolicySpecWarning, true))
	p.apply(remediatorCRD, "powercycles", "PowerCycle")
	p.apply(remediatorCRD, "powercycletemplates", "PowerCycleTemplate")
	p.apply(`
apiVersion: example.com/v1
kind: PowerCycleTemplate
metadata: {namespace: default, name: bmc}
spec: {template: {spec: {agent: ipmi}}}`)
	if p.f.plane != nil {
		p.apply(`
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: power-cycle, labels: {rbac.ext-remediation/aggregate-to-ext-remediation: "true"}}
rules:
- {apiGroups: [example.com], resources: [powercycletemplates], verbs: [get]}
- {apiGroups: [example.com], resources: [powercycles], verbs: [get, list, watch, create, update, patch, delete]}`)
		p.awaitState("the remediator's role to apply", func(ctx context.Context) error {
			_, err := p.f.plane.Kubectl(ctx, "get", "powercycles", "--as="+simcluster.ControllerUser)
			return err
		})
	}
	p.policy("rules:", "- name: dead", "  when: [{condition: Ready, status: Unknown}]", "  steps:",
		"  - {restartUnits: {units: [kubelet]}"+p.inRealTime(", timeout: 2s")+"}",
		"  - external: {template: {apiVersion: example.com/v1, kind: PowerCycleTemplate, namespace: default, name: bmc}}")
	p.awaitState("the warning to end", p.policyIs(fettlev1alpha1.RepairPolicySpecWarning, false))
	p.blockDrain(node) // a dead kubelet never stops it
	must.NoError(p.t, p.KillNode(p.t.Context(), 0))
	request := "powercycle/default/" + node
	p.awaitState("the request", p.history(node, "Working/AwaitsRemediator restartUnits=TimedOut external="), p.shows(request, "{.spec.agent}", "ipmi"), p.TakesPods(node, false))

	must.NoError(p.t, p.RestoreNode(p.t.Context(), 0))
	p.awaitState("the node to return", p.history(node, "Succeeded/Verified restartUnits=TimedOut external=Succeeded"), p.inService(node), p.shows(request, "{.spec.agent}", ""))
	p.assertBoots(1)
}
