package daemonset

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// clockJumps checks that jumps of the node's clock have no effect. The controller times heartbeats with its own clock,
// and the agent tracks durations instead of wall clock times.
func clockJumps(t *testing.T, w *fixture) {
	h := w.record(t)
	for _, jump := range []string{"+2 hours", "-2 hours"} {
		before := heartbeatsSoFar(h)
		w.guest(t, "date", "--set", jump)
		await.Within(waitTimeout).For(t, "heartbeats after a jump of "+jump, func(context.Context) error {
			if n := heartbeatsSoFar(h) - before; n < 3 {
				return fmt.Errorf("got %d heartbeats, want 3", n)
			}
			return nil
		})
		must.NoError(t, w.healthy()(t.Context()))
	}
	assertNeverSilent(t, h.read(t, w))
}

func heartbeatsSoFar(h *history) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return countHeartbeats(h.versions)
}

// statusAndConfigMapEdit runs `nodeagent status` in the pod, and checks that the agent applies edits of its ConfigMap.
func statusAndConfigMapEdit(t *testing.T, w *fixture) {
	type status struct {
		Agent         struct{ ID string }
		Configuration struct {
			Generation int
			Fault      string
		}
		Health  struct{ Status string }
		Cluster struct {
			Lease      struct{ Held bool }
			Publishing struct{ Current bool }
		}
	}
	queryStatus := func() (s status) {
		t.Helper()
		out := w.kubectl(t, "exec", "--namespace="+namespace, "daemonset/nodeagent", "--", "/usr/bin/nodeagent", "status", "--output=json")
		must.NoError(t, json.Unmarshal([]byte(out), &s))
		return s
	}
	if s := queryStatus(); s.Agent.ID != w.agent(t).ID || s.Health.Status != "Degraded" || !s.Cluster.Lease.Held || !s.Cluster.Publishing.Current {
		t.Errorf("unexpected status %+v", s)
	}
	if out := w.guest(t, "cat", "/run/fettle/status.json"); !strings.Contains(out, w.agent(t).ID) {
		t.Errorf("the status file on the node lacks the agent's ID: %s", out)
	}

	before := w.agent(t)
	w.configure(t, "checks:\n- name: clock\n  severity: info\n- name: rack\n  kind: file\n  path: /etc/hostname\n  condition: fettle.dev/RackReady\n")
	await.Within(waitTimeout).For(t, "the new condition",
		w.Says(nodeName, "fettle.dev/RackReady", corev1.ConditionTrue, "OK"),
		w.Says(nodeName, "fettle.dev/KernelReady", corev1.ConditionTrue, "OK"),
	)
	w.configure(t, "checks:\n- name: clock\n  severity: loud\n")
	await.Within(waitTimeout).For(t, "the error to be reported", w.Says(nodeName, "fettle.dev/AgentReady", corev1.ConditionTrue, "ConfigurationInvalid"))
	if message := stack.FindCondition(w.node(t), "fettle.dev/AgentReady").Message; !strings.Contains(message, "/etc/fettle/nodeagent.yaml:3: checks[clock].severity") {
		t.Errorf("the message does not name the file and line: %s", message)
	}
	must.NoError(t, w.Says(nodeName, "fettle.dev/RackReady", corev1.ConditionTrue, "OK")(t.Context()))
	w.configure(t, "")
	await.Within(waitTimeout).For(t, "the node to be healthy and the condition to be removed", w.healthy(), w.lacksCondition("fettle.dev/RackReady"))
	if now := w.agent(t); now.ID != before.ID {
		t.Errorf("got agent %s, want %s to keep running", now.ID, before.ID)
	}
}

// withoutFlapping returns entries that turn off flap detection for the checks that the full tier breaks repeatedly.
func withoutFlapping() (entries string) {
	for _, check := range []string{"agent-config", "agent-heartbeat", "cni-addresses", "cni-config", "kubelet", "service-proxy", "systemd-units"} {
		entries += "- name: " + check + "\n  flapping: {changes: 0}\n"
	}
	return entries
}

// configure writes nodeagent.yaml to the agents' ConfigMap. text is a list of checks or empty.
func (w *fixture) configure(t *testing.T, text string) {
	t.Helper()
	if text == "" {
		text = "checks:\n"
	}
	body, err := json.Marshal(map[string]any{"data": map[string]string{"nodeagent.yaml": text + withoutFlapping() + "# edited\n"}})
	must.NoError(t, err)
	w.kubectl(t, "patch", "configmap", "nodeagent-config", "--namespace="+namespace, "--patch="+string(body))
}

func (w *fixture) lacksCondition(condition string) assertion {
	return func(ctx context.Context) error {
		node, err := w.GetNode(ctx, nodeName)
		if err == nil && stack.FindCondition(node, condition) != nil {
			err = errors.New("the node still has the condition " + condition)
		}
		return err
	}
}

// removal uninstalls the release while a readiness taint is set and a NodeWright has its finalizer.
func removal(t *testing.T, w *fixture) {
	ctx := t.Context()
	w.kubectl(t, "patch", "nodereadinessrule", "network-ready", "--type=json", `--patch=[{"op":"replace","path":"/spec/conditions/0/requiredStatus","value":"False"}]`)
	await.Within(waitTimeout).For(t, "the taint", w.Tainted(nodeName, networkTaint, true))

	_, err := w.Helm.Run(ctx, "uninstall", "fettle")
	must.NoError(t, err)
	out, err := w.ControlPlane.Kubectl(ctx, "logs", "job/fettle-cleanup", "--namespace=fettle-system")
	must.NoError(t, err)
	if !strings.Contains(out, "Nodes cleaned up: 1") {
		t.Errorf("the log lacks the report of the cleanup:\n%s", out)
	}
	await.Within(waitTimeout).For(t, "the agent's pod to be deleted", func(ctx context.Context) error {
		pods, err := w.pods(ctx, "nodeagent")
		if err == nil && len(pods) > 0 {
			err = fmt.Errorf("%d pods of the agent are left", len(pods))
		}
		return err
	})
	node := w.node(t)
	if len(node.Spec.Taints) != 0 || node.Spec.Unschedulable {
		t.Errorf("the node has the spec %+v", node.Spec)
	}
	for _, c := range node.Status.Conditions {
		if strings.Contains(string(c.Type), "/") {
			t.Errorf("the node still has the condition %s", c.Type)
		}
	}
	if _, err := w.lease(ctx); !apierrors.IsNotFound(err) {
		t.Errorf("the agent's Lease was not deleted (error %v)", err)
	}
	if left := w.kubectl(t, "get", "hosts,validatingwebhookconfigurations", "--output=name"); left != "" {
		t.Errorf("not deleted: %s", left)
	}
	if finalizers := w.kubectl(t, "get", "nodewright", "bounded", "--output=jsonpath={.metadata.finalizers}"); finalizers != "" {
		t.Errorf("the NodeWright has the finalizers %s", finalizers)
	}
	w.guest(t, "test", "-s", "/var/lib/bounded/boots") // the package stays installed
}
