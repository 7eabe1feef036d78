package plugin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// TestRollbackReturnsOnlyChangedNodes has one node that completes the bad version, one that fails, and one that never gets it.
// Their order varies: a node that is still returning from the first version goes first.
func TestRollbackReturnsOnlyChangedNodes(t *testing.T) {
	t.Parallel()
	for pool, tc := range map[string]struct{ resetsBatches, interrupted bool }{
		"undo-interrupted": {resetsBatches: true, interrupted: true},
		"undo-kept-halt":   {},
	} {
		t.Run(pool, func(t *testing.T) {
			t.Parallel()
			c := shared(t)
			hosts := &hostLog{}
			f := c.addNodes(t, pool, fleet.Options{Nodes: 3, Work: hosts.work()})
			c.apply(t, fmt.Sprintf(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: DeploymentPolicy, metadata: {name: %s}, spec: {resetBatchStateOnCompletion: %t,
  default: {budget: {count: 1}, strategy: {fixed: {initialBatch: 1, batchThreshold: 100, failureThreshold: 1, safetyLimit: 100}}}}}`, pool, tc.resetsBatches))
			apply := func(version string) {
				c.apply(t, packagesOn(pool, "deploymentPolicy: "+pool, "back: {uninstall: {enabled: true}, interrupt: {type: reboot}, version: "+version))
			}
			apply("1.0.0")
			c.awaitStatus(t, pool, nodewrightv1alpha1.StatusComplete)
			hosts.breakTasks("upgrade back 1.1.0", 1)
			apply("1.1.0")
			c.mustKubectl(t, "wait", "nodewright/"+pool, "--for=condition=Halted", "--timeout=3m")
			changed := nodesThatRan(hosts.take(), "upgrade back 1.1.0")
			if len(changed) != 2 {
				t.Fatalf("the bad version has reached the nodes %v, want two", changed)
			}
			unchanged := 0 + 1 + 2 - changed[0] - changed[1]

			if tc.interrupted {
				c.interruptRollback(t, pool)
			}
			contains(t, c.outputOf(t, "rollback", pool, "-y"), "2 to change", "1 up to date", "rolled back to revision 1", "Nothing is uninstalled", "revert it there too")
			c.awaitStatus(t, pool, nodewrightv1alpha1.StatusComplete)
			ran := hosts.take()
			unwanted := func(task string) bool {
				return strings.HasPrefix(task, fmt.Sprint(unchanged, " ")) || strings.Contains(task, "1.1.0") || strings.Contains(task, "uninstall")
			}
			if !slices.Equal(nodesThatRan(ran, "apply back 1.0.0"), changed) || slices.ContainsFunc(ran, unwanted) || f.Boots(unchanged) != 1 {
				t.Errorf("the rollback of the nodes %v ran %q, and the unchanged node has rebooted %d times in total", changed, ran, f.Boots(unchanged))
			}
			if nw := c.nodeWright(t, pool); !nw.Spec.Packages["back"].Uninstall.Enabled || nw.Annotations["fettle.dev/rollback"] != "" {
				t.Errorf("the first write is not undone: %v %+v", nw.Annotations, nw.Spec)
			}
		})
	}
}

// An ordinary edit of a configMap waits until all nodes have the previous one. A rollback must not spread it like that.
func TestRollbackOfAConfigMapIsNotDeferred(t *testing.T) {
	t.Parallel()
	const pool = "undo-config"
	c := shared(t)
	hosts := &hostLog{}
	f := c.addNodes(t, pool, fleet.Options{Nodes: 2, Work: hosts.work()})
	apply := func(value string) {
		c.apply(t, packagesOn(pool, "", "conf: {version: 1.0.0, configMap: {a: "+value+"}"))
	}
	apply("good")
	c.awaitStatus(t, pool, nodewrightv1alpha1.StatusComplete)
	hosts.take()
	c.mustKubectl(t, "taint", "node", f.Name(1), "example.com/later:NoSchedule")
	apply("bad")
	hosts.expect(t, "0 config conf 1.0.0")
	c.outputOf(t, "pause", pool, "-y")

	c.outputOf(t, "rollback", pool, "-y")
	c.mustKubectl(t, "wait", "--namespace=fettle-system", "configmap/"+pool+"-conf-1.0.0", "--for=jsonpath={.data.a}=good", "--timeout=3m")
	c.mustKubectl(t, "taint", "node", f.Name(1), "example.com/later-")
	c.outputOf(t, "resume", pool, "-y")
	c.awaitStatus(t, pool, nodewrightv1alpha1.StatusComplete)
	hosts.expect(t, "0 config conf 1.0.0")
}

// nodesThatRan returns those of three nodes that have run a task, in ascending order.
func nodesThatRan(ran []string, task string) []int {
	return slices.DeleteFunc([]int{0, 1, 2}, func(i int) bool { return !slices.Contains(ran, fmt.Sprint(i, " ", task)) })
}

// take returns the tasks that have run since the last call.
func (h *hostLog) take() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	ran := h.ran
	h.ran = nil
	return ran
}

// interruptRollback runs a rollback as a user whose second write is rejected.
func (c *cluster) interruptRollback(t *testing.T, name string) {
	t.Helper()
	c.apply(t, fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: %[1]s}, spec: {
  matchConstraints: {resourceRules: [{apiGroups: ["*"], apiVersions: ["*"], resources: [nodewrights], operations: [UPDATE]}]},
  validations: [{expression: "request.userInfo.username != '%[1]s' || !object.spec.packages.back.uninstall.enabled", message: cut off}]}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: %[1]s}, spec: {policyName: %[1]s, validationActions: [Deny]}}`, name))
	user, err := c.KubeconfigFor(name, "system:masters")
	must.NoError(t, err)
	await.For(t, "the policy is active", func(context.Context) error {
		if r := finish(t, command(t, user, "pause", name, "--dry-run")); !strings.Contains(r.Stderr, "cut off") {
			return errors.New(r.String())
		}
		return nil
	})
	contains(t, finish(t, command(t, user, "rollback", name, "-y")).String(), "exit code 1", "is unfinished", "--to-revision=1")
	c.awaitStatus(t, name, nodewrightv1alpha1.StatusPaused)
}
