package scenarios

import (
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	replaceStep  = "[{replace: {}}]"
	replacesGPUs = "rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: " + replaceStep + "}]"
	terminating  = "Working/AwaitsTermination replace="
	replaced     = "Succeeded/NodeReplaced replace=Succeeded"
	specWarning  = `{.status.conditions[?(@.type=="SpecWarning")].reason}`
)

// startWithKarpenter creates four nodes that have Karpenter's finalizer, and returns the first.
func (p *pool) startWithKarpenter() string {
	p.start(fleet.Options{Nodes: 4})
	for i := range p.Size() {
		p.f.patch(p.t, p.f.node(p.t, p.Name(i)), `{"metadata":{"finalizers":["karpenter.sh/termination"]}}`)
	}
	p.f.settle()
	return p.Name(0)
}

// terminate ends the instance of a deleted Node, as Karpenter would.
func (p *pool) terminate(i int) {
	must.NoError(p.t, p.KillNode(p.t.Context(), i))
	p.f.patch(p.t, p.f.node(p.t, p.Name(i)), `{"metadata":{"finalizers":null}}`)
}

func (p *pool) assertNotDeleted(node string) {
	p.t.Helper()
	p.f.settle()
	if p.f.node(p.t, node).DeletionTimestamp != nil {
		p.t.Fatalf("node %s was deleted", node)
	}
}

// forbidDeletion rejects the controller's requests to delete a Node, or all Nodes if the name is empty.
func (p *pool) forbidDeletion(node string) {
	p.f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
		if matches := node == "" || r.Name == node; matches && r.Verb == "delete" && r.Resource == "nodes" {
			return apierrors.NewForbidden(corev1.Resource("nodes"), r.Name, errors.New("denied"))
		}
		return nil
	}})
}

func TestReplace(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, scenario := range map[string]func(p *pool, node string){
		"it drains, deletes and counts for an hour": func(p *pool, node string) {
			unblock := p.blockDrain(node)
			p.policy("limits: {maxPerHour: 1}", "drainConfig: {timeout: 2h}", replacesGPUs)
			p.breakCheck(0, gpuCheck)
			p.awaitState("the drain", p.evicting(node))
			time.Sleep(50 * time.Minute)
			p.assertNotDeleted(node)
			unblock()
			p.awaitState("the deletion", p.history(node, terminating))
			p.patch("node/"+node, "{taints: [{key: karpenter.sh/disrupted, effect: NoSchedule}]}")
			p.stays(p.history(node, terminating))
			p.terminate(0)
			p.awaitState("the result", p.history(node, replaced), p.policyIs(fettlev1alpha1.RepairPolicySpecWarning, false))
			p.breakCheck(1, gpuCheck)
			time.Sleep(50 * time.Minute)
			p.stays(p.history(p.Name(1), "Waiting/MaxPerHour*"))
			p.awaitState("the next hour", p.history(p.Name(1), terminating))
		},
		"a Planned rule obeys the hourly limit": func(p *pool, node string) {
			p.policy("limits: {maxPerHour: 1}", "rules: [{name: gpu, urgency: Planned, when: [{check: "+gpuCheck+"}], steps: "+replaceStep+"}]")
			p.breakCheck(0, gpuCheck)
			p.awaitState("the deletion", p.history(node, terminating))
			p.terminate(0)
			p.breakCheck(1, gpuCheck)
			p.awaitState("the limit", p.history(node, replaced), p.history(p.Name(1), "Waiting/MaxPerHour*"))
		},
		"a repair that has waited for an hour obeys the limit again": func(p *pool, node string) {
			slow := p.runOnFirstNode("slow", func(pod *corev1.Pod) { pod.Spec.TerminationGracePeriodSeconds = new(int64(86400)) })
			p.policy("limits: {maxPerHour: 1}", "drainConfig: {timeout: 0s}", replacesGPUs)
			p.breakCheck(0, gpuCheck)
			time.Sleep(70 * time.Minute)
			p.breakCheck(1, gpuCheck)
			p.awaitState("the other deletion", p.history(p.Name(1), terminating))
			p.terminate(1)
			must.NoError(p.t, p.Client.Delete(p.t.Context(), slow, client.GracePeriodSeconds(0)))
			time.Sleep(50 * time.Minute)
			p.assertNotDeleted(node)
			p.awaitState("the next hour", p.history(node, terminating))
		},
		"of two late repairs, only one takes the last slot of the hour": func(p *pool, node string) {
			p.policy("limits: {maxPerHour: 2, maxActive: 2}", "drainConfig: {timeout: 0s}", replacesGPUs)
			var slow []*corev1.Pod
			for i := range 2 {
				slow = append(slow, p.runOnFirstNode(p.Name(i), func(pod *corev1.Pod) {
					pod.Spec.NodeName = p.Name(i)
					pod.Spec.TerminationGracePeriodSeconds = new(int64(86400))
				}))
				p.breakCheck(i, gpuCheck)
			}
			time.Sleep(61 * time.Minute)
			p.patch("repairpolicy/"+p.name, "{limits: {maxPerHour: 1}}")
			must.NoError(p.t, p.Client.Delete(p.t.Context(), slow[0], client.GracePeriodSeconds(0)))
			p.awaitState("the first deletion", p.history(node, terminating))
			must.NoError(p.t, p.Client.Delete(p.t.Context(), slow[1], client.GracePeriodSeconds(0)))
			time.Sleep(time.Minute)
			p.assertNotDeleted(p.Name(1))
		},
		"a Node that lingers stays cordoned and is no failure": func(p *pool, node string) {
			p.policy(replacesGPUs)
			p.breakCheck(0, gpuCheck)
			p.awaitState("the timeout", p.history(node, "Cancelled/StillTerminating *"))
			p.stays(p.shows("node/"+node, "{.spec.unschedulable}", "true"))
			p.terminate(0)
			p.stays(p.history(node, "Cancelled/StillTerminating *"))
		},
		"a stuck pod does not block a repair": func(p *pool, node string) {
			p.f.createPod(p.t, "stuck", node, "example.com/stuck")
			p.policy(replacesGPUs)
			p.breakCheck(0, gpuCheck)
			p.awaitState("the deletion", p.history(node, terminating))
		},
		"a dead node needs no drain after five minutes": func(p *pool, node string) {
			p.blockDrain(node)
			must.NoError(p.t, p.KillNode(p.t.Context(), 0))
			p.f.patch(p.t, p.f.node(p.t, node), `{"status":{"conditions":[{"type":"Ready","status":"Unknown","lastTransitionTime":"`+time.Now().Format(time.RFC3339)+`"}]}}`, "status")
			p.request(node, replaceStep)
			p.awaitState("the wait", p.history(node, "Draining/AwaitsKubelet *"))
			p.assertNotDeleted(node)
			p.awaitState("the deletion", p.history(node, terminating))
		},
		"without the finalizer it fails before the drain": func(p *pool, node string) {
			p.f.patch(p.t, p.f.node(p.t, node), `{"metadata":{"finalizers":null}}`)
			p.policy(replacesGPUs)
			p.awaitState("the warning", p.shows("repairpolicy/"+p.name, specWarning, "CannotReplace"))
			p.request(node, replaceStep)
			p.awaitState("the result", p.history(node, "Cancelled/NotStarted replace=Failed"))
			p.assertAtMostCordoned(0)
		},
		"a dry run shows the missing permission until it is granted": func(p *pool, _ string) {
			p.forbidDeletion("")
			p.policy(replacesGPUs)
			p.patch("repairpolicy/"+p.name, "{mode: DryRun}")
			p.awaitState("the warning", p.shows("repairpolicy/"+p.name, specWarning, "CannotReplace"))
			p.f.sim.ControllerConn.SetFaults(memapi.Faults{})
			p.awaitState("its end", p.policyIs(fettlev1alpha1.RepairPolicySpecWarning, false))
		},
		"a rejected deletion times out": func(p *pool, node string) {
			p.forbidDeletion(node)
			p.request(node, replaceStep)
			p.awaitState("the result", p.history(node, "Quarantined/StepsFailed replace=TimedOut"))
		},
		"a delayed deletion can be cancelled": func(p *pool, node string) {
			p.forbidDeletion(node)
			request := p.request(node, replaceStep)
			p.awaitState("the attempt", p.history(node, "Working/DeletingNode *"))
			p.patch(request, "{cancelled: true}")
			p.awaitState("the result", p.history(node, "Cancelled/Requested *"), p.inService(node))
		},
	} {
		t.Run(name, func(t *testing.T) { simulate(t, onPool(func(p *pool) { scenario(p, p.startWithKarpenter()) })) })
	}
}

func TestReplaceNeedsItsPermission(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(replacesOnlyWithPermission))
}

func replacesOnlyWithPermission(p *pool) {
	node := p.startWithKarpenter()
	if p.f.sim != nil {
		p.forbidDeletion("")
	}
	p.request(node, replaceStep)
	p.awaitState("the failure", p.history(node, "Cancelled/NotStarted replace=Failed"))
	p.assertAtMostCordoned(0)

	if p.f.sim != nil {
		p.f.sim.ControllerConn.SetFaults(memapi.Faults{})
	} else {
		p.apply(`{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: delete-nodes}, rules: [{apiGroups: [""], resources: [nodes], verbs: [delete]}]}`)
		p.apply(`{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: delete-nodes},
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: delete-nodes}, subjects: [{kind: ServiceAccount, name: controller, namespace: %s}]}`, namespace)
	}
	p.f.settle()
	p.request(p.Name(1), replaceStep)
	p.awaitState("the deletion", p.history(p.Name(1), terminating))
	for i := range p.Size() { // a finalizer would keep the other Nodes beyond this test
		p.terminate(i)
	}
	p.awaitState("the result", p.history(p.Name(1), replaced))
}

func TestReplaceSparesASuccessor(t *testing.T) {
	t.Parallel()
	for backup, want := range map[string]string{"no backup": replaced, "during the drain": "Cancelled/NodeGone *", "after the deletion": replaced} {
		t.Run(backup, func(t *testing.T) {
			simulateRestore(t, func(p *restorable) {
				node := p.startWithKarpenter()
				unblock := p.blockDrain(node)
				p.request(node, replaceStep)
				p.awaitState("the drain", p.evicting(node))
				backups := map[string][]*unstructured.Unstructured{"during the drain": p.backUp("Maintenance")}
				unblock()
				p.awaitState("the deletion", p.history(node, terminating))
				p.f.settle()
				backups["after the deletion"] = p.backUp("Maintenance")

				p.leader.Stop()
				p.terminate(0)
				successor := readyNode(node, p.name, false)
				successor.Finalizers = []string{"karpenter.sh/termination"}
				p.f.create(p.t, successor)
				p.restore(backups[backup])
				p.awaitState("the result", p.history(node, want), p.inService(node))
				p.assertNotDeleted(node)
			})
		})
	}
}
