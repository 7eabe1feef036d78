package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

const agentReady = "fettle.dev/AgentReady"

// editedNode is a healthy node whose agent configuration a test edits.
type editedNode struct {
	*stack.Node
	t *testing.T
	// good is the configuration that the agent started with.
	good string
	// healthy checks that the agent reports a valid configuration and a working network.
	healthy func(context.Context) error
}

func newEditedNode(t *testing.T) (*stack.Stack, *editedNode) {
	t.Helper()
	s, n := healthyNode(t)
	good, err := n.Machine.ReadFile(t.Context(), stack.AgentConfigPath)
	must.NoError(t, err)
	healthy := await.All(s.Says(n.Name, agentReady, corev1.ConditionTrue, "OK"), networkHealthy(s, n))
	await.For(t, "the agent to be ready", healthy)
	must.NoError(t, configurationValid(n, true)(t.Context()))
	return s, &editedNode{Node: n, t: t, good: good, healthy: healthy}
}

func (n *editedNode) edit(text string) {
	n.t.Helper()
	must.NoError(n.t, n.Machine.WriteFile(n.t.Context(), stack.AgentConfigPath, text, 0o644))
}

// TestConfigurationIsReloaded makes valid and invalid edits to the configuration of a running agent.
func TestConfigurationIsReloaded(t *testing.T) {
	t.Parallel()
	t.Run("adding and removing a custom check adds and removes its condition", func(t *testing.T) {
		t.Parallel()
		ctx := t.Context()
		s, one := newEditedNode(t)
		one.edit(one.good + "checks:\n- name: marker\n  kind: file\n  condition: fettle.dev/RackReady\n  path: /etc/marker\n  interval: 1s\n  timeout: 500ms\n")
		await.For(t, "the new condition", s.Says(one.Name, "fettle.dev/RackReady", corev1.ConditionFalse, "FileMissing"))
		must.NoError(t, one.Machine.WriteFile(ctx, "/etc/marker", "", 0o644))
		await.For(t, "the new condition to be True", s.Says(one.Name, "fettle.dev/RackReady", corev1.ConditionTrue, "OK"))
		one.edit(one.good)
		await.For(t, "the condition to be removed", lacksCondition(s, one.Name, "fettle.dev/RackReady"))
		must.NoError(t, one.healthy(ctx))
	})

	t.Run("an overlay follows the labels of the Node", func(t *testing.T) {
		t.Parallel()
		const condition = "fettle.dev/LustreReady"
		s, one := newEditedNode(t)
		label := func(change string) {
			_, err := s.ControlPlane.Kubectl(t.Context(), "label", "--overwrite", "node", one.Name, change)
			must.NoError(t, err)
		}
		must.NoError(t, s.ApplyRules(t.Context(), []string{one.Name}, condition))
		isOpen := await.All(s.Says(one.Name, condition, corev1.ConditionTrue, "OK"), s.Tainted(one.Name, stack.TaintOf(condition), false))
		label("pool=training")
		one.edit(one.good + "checks: [{name: lustre, kind: file, path: /etc/passwd, condition: " + condition + ", disabled: true}]\n" +
			"overlays: [{name: training, nodeSelector: pool=training, checks: [{name: lustre, disabled: false}]}]\n")
		await.For(t, "the overlay for a label from before the file", isOpen)
		label("pool-")
		await.For(t, "the overlay to end", lacksCondition(s, one.Name, condition), s.Tainted(one.Name, stack.TaintOf(condition), true))
		label("pool=training")
		await.For(t, "the overlay for a new label", isOpen)
	})

	t.Run("an invalid configuration is reported and not applied, even after a restart", func(t *testing.T) {
		t.Parallel()
		ctx := t.Context()
		s, one := newEditedNode(t)
		cursor := journalCursor(t, one.Machine)
		one.edit(one.good + "checks:\n- name: cni-config\n  interval: often\n")
		await.For(t, "the error to be reported", s.Says(one.Name, agentReady, corev1.ConditionTrue, "ConfigurationInvalid"))
		await.For(t, "the metric to report the error", configurationValid(one.Node, false))
		await.For(t, "the journal to name the file and line", journalContains(one.Machine, stack.AgentConfigPath+":5", cursor))
		must.NoError(t, one.BreakCNI(ctx))
		await.For(t, "the checks to keep running", s.Says(one.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, "CNIConfigInvalid"))
		must.NoError(t, one.StopAgent(ctx))
		must.NoError(t, one.StartAgent(ctx))
		must.NoError(t, one.RepairCNI(ctx))
		await.For(t, "the last valid configuration to be in use", s.Says(one.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"))
		await.For(t, "the error to be reported", s.Says(one.Name, agentReady, corev1.ConditionTrue, "ConfigurationInvalid"))
		must.NoError(t, configurationValid(one.Node, false)(ctx))
		must.NoError(t, neverRestarted(one.Machine)(ctx))
		one.edit(one.good)
		await.For(t, "the node to be healthy", one.healthy)
		await.For(t, "the metric to report a valid configuration", configurationValid(one.Node, true))
	})

	t.Run("systemctl reload rejects an invalid configuration and applies a valid one", func(t *testing.T) {
		t.Parallel()
		ctx := t.Context()
		_, one := newEditedNode(t)
		one.edit(one.good + "surprise: true\n")
		if out, err := one.Machine.Exec(ctx, "systemctl", "reload", stack.AgentUnit); err == nil {
			t.Errorf("the reload of an invalid configuration succeeded: %s", out)
		}
		before := configurationGeneration(t, one.Node)
		one.edit(one.good + "checks:\n- name: spare\n  kind: mount\n  path: /\n  disabled: true\n")
		_, err := one.Machine.Exec(ctx, "systemctl", "reload", stack.AgentUnit)
		must.NoError(t, err)
		await.For(t, "a new generation", func(context.Context) error {
			if now := configurationGeneration(t, one.Node); now == before {
				return errors.New("the active configuration is still " + now)
			}
			return nil
		})
		one.edit(one.good)
		await.For(t, "the node to be healthy", one.healthy)
	})

	t.Run("the file is deleted and restored", func(t *testing.T) {
		t.Parallel()
		ctx := t.Context()
		s, one := newEditedNode(t)
		must.NoError(t, one.Machine.RemoveFile(ctx, stack.AgentConfigPath))
		await.For(t, "the error to be reported", s.Says(one.Name, agentReady, corev1.ConditionTrue, "ConfigurationInvalid"))
		must.NoError(t, stack.Holds(ctx, 3*time.Second, s.Says(one.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK")))
		one.edit(one.good)
		await.For(t, "the node to be healthy", one.healthy)
	})
}

// configurationValid checks the metric that reports whether the agent's newest configuration is active.
func configurationValid(n *stack.Node, want bool) func(context.Context) error {
	line := "fettle_config_valid 0"
	if want {
		line = "fettle_config_valid 1"
	}
	return func(ctx context.Context) error {
		out, err := n.Machine.Exec(ctx, "nodeagent", "metrics")
		if err != nil {
			return err
		}
		if !slices.Contains(strings.Split(out, "\n"), line) {
			return fmt.Errorf("the metrics do not contain %q", line)
		}
		return nil
	}
}

func configurationGeneration(t *testing.T, n *stack.Node) string {
	t.Helper()
	out, err := n.Machine.Exec(t.Context(), "sh", "-c", "nodeagent status --output=json | grep '\"generation\"'")
	must.NoError(t, err)
	return strings.TrimSpace(out)
}

// lacksCondition checks that the node does not have the condition.
func lacksCondition(s *stack.Stack, node, condition string) func(context.Context) error {
	return func(ctx context.Context) error {
		n, err := s.GetNode(ctx, node)
		if err != nil {
			return err
		}
		if c := stack.FindCondition(n, condition); c != nil {
			return fmt.Errorf("node %s still has condition %s: %s %s", node, condition, c.Status, c.Reason)
		}
		return nil
	}
}
