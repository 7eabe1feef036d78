package scenarios

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// TestRuleFields tests the fields that the upstream node readiness controller lacks.
func TestRuleFields(t *testing.T) {
	t.Parallel()
	withController(t, "suspend leaves nodes unchanged until it is unset", func(t *testing.T, f *fixture) {
		f.addNode(t, "suspend-1", "suspend")
		f.addNode(t, "suspend-2", "suspend")
		f.setCondition(t, "suspend-2", network, "True")
		f.createRule(t, "suspend", "suspend")
		f.waitForTaints(t, "suspend-1", "r.example.com/suspend=pending:NoSchedule")
		f.editRule(t, "suspend", suspend(true))
		f.waitForRuleObserved(t, "suspend")
		f.setCondition(t, "suspend-1", network, "True")
		f.setCondition(t, "suspend-2", network, "False")
		f.settle()
		f.waitForTaints(t, "suspend-1", "r.example.com/suspend=pending:NoSchedule")
		f.waitForTaints(t, "suspend-2")
		f.editRule(t, "suspend", suspend(false))
		f.waitForTaints(t, "suspend-1")
		f.waitForTaints(t, "suspend-2", "r.example.com/suspend=pending:NoSchedule")
	})

	withController(t, "multiple taints are added, changed and removed together", func(t *testing.T, f *fixture) {
		f.addNode(t, "several", "several")
		extraTaints := func(keys ...string) func(*rule) {
			return func(r *rule) {
				r.Spec.Taints = nil
				for _, key := range keys {
					r.Spec.Taints = append(r.Spec.Taints, readinessv1alpha1.TaintSpec{Key: key, Effect: "NoSchedule"})
				}
			}
		}
		f.createRule(t, "several", "several", extraTaints("startup.example.com/a", "startup.example.com/b"))
		versions := f.watchNode(t, "several")
		whole := "r.example.com/several=pending:NoSchedule startup.example.com/a:NoSchedule startup.example.com/b:NoSchedule"
		seen := readUntil(t, versions, "all taints", func(n *corev1.Node) bool { return taintsOf(n) == whole })
		f.editRule(t, "several", extraTaints("startup.example.com/b", "startup.example.com/c"))
		moved := "r.example.com/several=pending:NoSchedule startup.example.com/b:NoSchedule startup.example.com/c:NoSchedule"
		seen = append(seen, readUntil(t, versions, "the changed taints", func(n *corev1.Node) bool { return taintsOf(n) == moved })...)
		f.setCondition(t, "several", network, "True")
		seen = append(seen, readUntil(t, versions, "no taints", func(n *corev1.Node) bool { return taintsOf(n) == "" })...)
		for _, n := range seen {
			if got := taintsOf(n); got != "" && got != whole && got != moved {
				t.Errorf("a node version has only some of the taints: %s", got)
			}
		}
	})

	withController(t, "NoExecute requires allowEviction, and the node stays tainted when that changes", func(t *testing.T, f *fixture) {
		f.addNode(t, "eviction", "eviction")
		f.createRule(t, "eviction", "eviction", func(r *rule) { r.Spec.Taint.Effect = "NoExecute" })
		f.waitForTaints(t, "eviction", "r.example.com/eviction=pending:NoSchedule")
		versions := f.watchNode(t, "eviction")
		f.editRule(t, "eviction", func(r *rule) { r.Spec.AllowEviction = true })
		seen := readUntil(t, versions, "NoExecute", func(n *corev1.Node) bool { return taintsOf(n) == "r.example.com/eviction=pending:NoExecute" })
		f.editRule(t, "eviction", func(r *rule) { r.Spec.AllowEviction = false })
		seen = append(seen, readUntil(t, versions, "NoSchedule", func(n *corev1.Node) bool { return taintsOf(n) == "r.example.com/eviction=pending:NoSchedule" })...)
		for _, n := range seen {
			if taintsOf(n) == "" {
				t.Errorf("a node version has no taint: %s", describeNodes(seen...))
			}
		}
	})

	withController(t, "for delays taint changes, except on a new node", func(t *testing.T, f *fixture) {
		const adding, removing = 20 * time.Second, 30 * time.Second
		f.createRule(t, "lasting", "lasting", holdFor(adding, removing))
		f.addNode(t, "lasting", "lasting")
		f.waitForTaints(t, "lasting", "r.example.com/lasting=pending:NoSchedule")
		since := time.Now()
		f.setCondition(t, "lasting", network, "True")
		f.waitForTaints(t, "lasting")
		if took := time.Since(since); took < removing {
			t.Errorf("the taint was removed too early, after %s", took)
		}
		since = time.Now()
		f.setCondition(t, "lasting", network, "False")
		f.waitForTaints(t, "lasting", "r.example.com/lasting=pending:NoSchedule")
		if took := time.Since(since); took < adding {
			t.Errorf("the taint was added too early, after %s", took)
		}
	})

	withController(t, "maxAge holds a node whose reporter has stopped", func(t *testing.T, f *fixture) {
		const age = 3 * time.Second
		f.addNode(t, "ageing", "ageing")
		f.setCondition(t, "ageing", network, "True")
		f.createRule(t, "ageing", "ageing", maxAge(age))
		clock := time.Now().Add(-24 * time.Hour) // the reporter's clock is skewed
		since := time.Now()
		f.setHeartbeat(t, "ageing", network, clock)
		f.waitForTaints(t, "ageing", "r.example.com/ageing=pending:NoSchedule")
		if took := time.Since(since); took < age {
			t.Errorf("tainted too early, %s after the last heartbeat", took)
		}
		f.setHeartbeat(t, "ageing", network, clock.Add(time.Hour))
		f.waitForTaints(t, "ageing")
	})

	withController(t, "maxAge does not hold a node whose reporter is a live agent", func(t *testing.T, f *fixture) {
		alive := f.startAgent(t, f.addNode(t, "agents-own", "agents"), nil)
		owns := client.RawPatch(types.MergePatchType, []byte(`{"status":{"conditionTypes":["`+network+`"]}}`))
		must.NoError(t, f.Status().Patch(t.Context(), f.waitForHost(t, alive.node), owns))
		f.addNode(t, "agents-other", "agents")
		for _, name := range []string{"agents-own", "agents-other"} {
			f.setCondition(t, name, network, "True")
		}
		f.createRule(t, "agents", "agents", maxAge(3*time.Second))
		f.waitForTaints(t, "agents-other", "r.example.com/agents=pending:NoSchedule")
		f.editRule(t, "agents", func(r *rule) { r.Spec.Taint.Value = "late" }) // triggers another reconcile of both nodes
		f.waitForTaints(t, "agents-other", "r.example.com/agents=late:NoSchedule")
		f.waitForRuleObserved(t, "agents")
		f.waitForTaints(t, "agents-own")
	})

	withController(t, "heartbeats alone cause no writes", func(t *testing.T, f *fixture) {
		f.addNode(t, "beating", "beating")
		f.setCondition(t, "beating", network, "True")
		f.createRule(t, "beating", "beating", maxAge(time.Hour))
		f.waitForRuleObserved(t, "beating")
		f.settle()
		mark := f.mark()
		for i := range 20 {
			f.setHeartbeat(t, "beating", network, time.Now().Add(time.Duration(i)*time.Second))
		}
		f.setCondition(t, "beating", "example.com/Other", "True") // no rule requires it
		f.settle()
		if mine := f.writesSince(mark).Where(func(r memapi.Request) bool { return r.Resource != "hosts" }); len(mine) > 0 {
			t.Errorf("unexpected writes:\n%s", mine)
		}
	})

	withController(t, "maxTainted spares nodes, except new ones", func(t *testing.T, f *fixture) {
		held := "r.example.com/bounded=pending:NoSchedule"
		names := []string{"bounded-1", "bounded-2", "bounded-3", "bounded-4", "bounded-5"}
		for _, name := range names {
			f.addNode(t, name, "bounded")
			f.setCondition(t, name, network, "True")
		}
		f.createRule(t, "bounded", "bounded", maxTainted("20%"))
		for _, name := range names {
			f.waiter().Observed(t, "node "+name+" is evaluated by the rule", func() (bool, string) {
				evaluatedBy := f.node(t, name).Annotations[taints.EvaluatedByAnnotation]
				return evaluatedBy != "", evaluatedBy
			})
		}
		f.setCondition(t, "bounded-3", network, "False")
		f.waitForTaints(t, "bounded-3", held)
		for _, name := range []string{"bounded-1", "bounded-2", "bounded-4"} {
			f.setCondition(t, name, network, "False")
		}
		f.settle()
		for _, name := range []string{"bounded-1", "bounded-2", "bounded-4"} {
			f.waitForTaints(t, name)
		}
		f.addNode(t, "bounded-6", "bounded")
		f.waitForTaints(t, "bounded-6", held) // the limit for six nodes is two, which is now reached
		f.settle()
		f.waitForTaints(t, "bounded-1")
		f.setCondition(t, "bounded-3", network, "True")
		f.waitForTaints(t, "bounded-3")
		f.waitForTaints(t, "bounded-1", held)
		f.settle()
		f.waitForTaints(t, "bounded-2")
		f.editRule(t, "bounded", maxTainted("100%"))
		f.waitForTaints(t, "bounded-2", held)
		f.waitForTaints(t, "bounded-4", held)
	})

	withController(t, "a rebooted node has to pass its bootstrap again", func(t *testing.T, f *fixture) {
		f.addNode(t, "rebooted", "rebooted")
		f.reportBoot(t, f.node(t, "rebooted"), "boot-1")
		f.setCondition(t, "rebooted", network, "True")
		f.setHeartbeat(t, "rebooted", network, time.Now())
		r := f.createRule(t, "rebooted", "rebooted", bootstrapOnly, func(r *rule) { r.Spec.RegateOnReboot = true })
		key := readinessv1alpha1.BootstrapMarkerPrefix + string(r.UID)
		marked := func(boot string) {
			t.Helper()
			f.waiter().Observed(t, "the node has a marker for "+boot, func() (bool, string) {
				marker := f.node(t, "rebooted").Annotations[key]
				return marker == `{"rule-name":"rebooted","boot-id":"`+boot+`"}`, marker
			})
		}
		marked("boot-1")
		f.setCondition(t, "rebooted", network, "False")
		f.settle()
		f.waitForTaints(t, "rebooted")
		f.setCondition(t, "rebooted", network, "True")
		f.reportBoot(t, f.node(t, "rebooted"), "boot-2") // the condition is now from the previous boot
		f.waitForTaints(t, "rebooted", "r.example.com/rebooted=pending:NoSchedule")
		if _, there := f.node(t, "rebooted").Annotations[key]; there {
			t.Error("the held node still has a bootstrap marker")
		}
		f.setHeartbeat(t, "rebooted", network, time.Now().Add(time.Minute))
		marked("boot-2")
		f.waitForTaints(t, "rebooted")
	})

	withController(t, "a fault stays when its reporter dies", func(t *testing.T, f *fixture) {
		f.addNode(t, "deadlocked", "deadlocked")
		f.setCondition(t, "deadlocked", "KernelDeadlock", "True")
		f.setHeartbeat(t, "deadlocked", "KernelDeadlock", time.Now())
		f.createRule(t, "deadlocked", "deadlocked", maxAge(10*time.Second), func(r *rule) {
			c := &r.Spec.Conditions[0]
			c.Type, c.RequiredStatus, c.DefaultStatus = "KernelDeadlock", "False", "False"
		})
		f.waitForTaints(t, "deadlocked", "r.example.com/deadlocked=pending:NoSchedule")
		f.waiter().Observed(t, "the condition is stale", func() (bool, string) {
			// A label makes the controller write the status again.
			f.patch(t, f.node(t, "deadlocked"), fmt.Sprintf(`{"metadata":{"labels":{"tick":"%d"}}}`, time.Now().Unix()))
			status := f.getRule(t, "deadlocked").Status
			if taintsOf(f.node(t, "deadlocked")) == "" {
				t.Fatal("the node was released while it shows KernelDeadlock=True")
			}
			return len(status.NodeEvaluations) == 1 && status.NodeEvaluations[0].ConditionResults[0].Stale, fmt.Sprint(status)
		})
	})
}

func TestOnlyNodesThatJoinedWithoutAControllerAreNew(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		stop := f.startController(t).Stop
		const held = "r.example.com/away=pending:NoSchedule"
		f.addNode(t, "away-known", "away")
		f.setCondition(t, "away-known", network, "True")
		f.addNode(t, "away-held", "away")
		f.createRule(t, "away", "away", holdFor(time.Hour, time.Hour))
		f.waitForTaints(t, "away-held", held)
		f.waiter().Observed(t, "the node is evaluated by the rule", func() (bool, string) {
			evaluatedBy := f.node(t, "away-known").Annotations[taints.EvaluatedByAnnotation]
			return evaluatedBy != "", evaluatedBy
		})
		stop()
		f.setCondition(t, "away-known", network, "False")
		f.setCondition(t, "away-held", network, "True")
		f.addNode(t, "away-new", "away")
		f.startController(t)
		f.waitForTaints(t, "away-new", held)
		f.settle()
		f.waitForTaints(t, "away-known")
		f.waitForTaints(t, "away-held", held)
	})
}

func TestNodeIsNeverSchedulableBetweenItsRebootAndANewReport(t *testing.T) {
	t.Parallel()
	for _, mode := range []readinessv1alpha1.EnforcementMode{readinessv1alpha1.EnforcementModeBootstrapOnly, readinessv1alpha1.EnforcementModeContinuous} {
		withController(t, string(mode), func(t *testing.T, f *fixture) {
			name := string(mode)
			taint := "r.example.com/" + name + "=pending:NoSchedule"
			node := f.addNode(t, name, name)
			f.reportBoot(t, f.node(t, name), "boot-1")
			f.setCondition(t, name, network, "True")
			f.setHeartbeat(t, name, network, time.Now())
			f.createRule(t, name, name, func(r *rule) { r.Spec.EnforcementMode, r.Spec.RegateOnReboot = mode, true })
			f.waitForRuleStatus(t, name, "True", "Enforced", readinessv1alpha1.NodeCounts{Selected: 1, Ready: 1})

			f.setCondition(t, name, "Ready", "Unknown")
			f.waitForTaints(t, name, taint)
			f.setCondition(t, name, "Ready", "True") // the node was only unreachable and did not reboot
			f.waitForTaints(t, name)

			f.setCondition(t, name, "Ready", "False")
			f.waitForTaints(t, name, taint)
			versions := f.watchNode(t, name)
			f.patch(t, node, `{"status":{"nodeInfo":{"bootID":"boot-2"},"conditions":[{"type":"Ready","status":"True"}]}}`, "status")
			p := f.objects(t)
			p.awaitState("the condition to be stale", p.shows("rule/"+name, "{.status.nodeEvaluations[0].conditionResults[0].stale}", "true"))
			reported := time.Now().Add(time.Minute).Truncate(time.Second)
			f.setHeartbeat(t, name, network, reported)
			seen := readUntil(t, versions, "the taint is removed", func(n *corev1.Node) bool { return taintsOf(n) == "" })
			if c := conditionOf(seen[len(seen)-1], network); !c.LastHeartbeatTime.Time.Equal(reported) {
				t.Errorf("released by a condition from before the reboot: %v", c)
			}
		})
	}
}
