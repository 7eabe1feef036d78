package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

const haltsAtFirstFailure = `{apiVersion: nodewright.nvidia.com/v1alpha1, kind: DeploymentPolicy, metadata: {name: one-by-one},
  spec: {default: {budget: {count: 1}, strategy: {fixed: {initialBatch: 1, batchThreshold: 100, failureThreshold: 1, safetyLimit: 100}}}}}`

// printedCommand returns the first command of the plugin in an output that starts with the given words and ends its line.
func printedCommand(t *testing.T, output, words string) string {
	t.Helper()
	found := regexp.MustCompile(`(?m)(kubectl fettle ` + words + `(?: [-=\w]+)*)(?:$|  )`).FindStringSubmatch(output)
	if found == nil {
		t.Fatalf("no command %q in:\n%s", words, output)
	}
	return found[1]
}

// TestStopAndUndoABadVersion takes every command of the incident from the plugin's output or help. The chart adds the webhook.
func TestStopAndUndoABadVersion(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := stack.ForTest(t, stack.Options{Nodes: []string{"undo-1", "undo-2"}, HelmFlags: []string{}})
	images, err := stack.StartRegistry(ctx)
	must.NoError(t, err)
	defer func() { must.NoError(t, images.Stop()) }()
	nodes, err := s.ByAge(ctx)
	must.NoError(t, err)
	home := t.TempDir()
	path := "PATH=" + filepath.Dir(programs.Path(t, "kubectl-fettle")) + ":$PATH; "
	run := func(command string) string {
		t.Helper()
		out, err := shell(ctx, s.ControlPlane, home, path+strings.ReplaceAll(command, "IMAGE", images.Repository("tune")))
		t.Logf("$ %s\n%s", command, out)
		must.NoError(t, err)
		return out
	}
	// traces returns the versions that have run on a node, its uninstalls, and the loss of /run in a reboot.
	traces := func(n *stack.Node) string {
		out, err := n.Machine.Exec(ctx, "sh", "-c", "cat /var/lib/tune.log; test -e /run/tune || echo rebooted")
		must.NoError(t, err)
		return strings.Join(strings.Fields(out), " ")
	}

	must.NoError(t, os.WriteFile(filepath.Join(home, "policy.yaml"), []byte(haltsAtFirstFailure), 0o600))
	await.For(t, "the webhook", func(ctx context.Context) error { return s.ControlPlane.Apply(ctx, filepath.Join(home, "policy.yaml")) })
	run(`nodeagent package init tune --image IMAGE
		echo 'echo good >> /var/lib/tune.log; touch /run/tune' >> tune/skyhook_dir/apply.sh
		echo 'echo uninstalled >> /var/lib/tune.log' >> tune/skyhook_dir/uninstall.sh
		nodeagent package push tune IMAGE
		kubectl apply -f tune/nodewright.yaml
		kubectl fettle wait nodewright/tune --timeout=5m`)
	run(`sed -i 's/1\.0\.0/1.1.0/' tune/config.json tune/nodewright.yaml
		sed -i 's/echo good/echo bad/; $a exit 100' tune/skyhook_dir/apply.sh
		printf '      interrupt: {type: reboot}\n  deploymentPolicy: one-by-one\n' >> tune/nodewright.yaml
		nodeagent package push tune IMAGE
		kubectl apply -f tune/nodewright.yaml
		kubectl wait nodewright/tune --for=condition=Halted --timeout=5m`)

	rollback := printedCommand(t, run("kubectl fettle why nodewright/tune || test $? = 2"), "rollback")
	paused := run(printedCommand(t, run("kubectl fettle pause --help"), "pause --all") + " -y")
	before := traces(nodes[0])
	rolledBack := run(rollback + " -y")
	if !strings.Contains(rolledBack, "1 to change") || !strings.Contains(rolledBack, "Nothing is uninstalled") {
		t.Error("rollback does not announce its effect")
	}
	must.NoError(t, stack.Holds(ctx, 3*time.Second, func(context.Context) error {
		if now := traces(nodes[0]); now != before {
			return errors.New("a stage ran during the pause: " + now)
		}
		return nil
	}))
	resumed := run(printedCommand(t, paused, "resume --all") + " -y")
	run(printedCommand(t, rolledBack, "rollout status") + " --timeout=5m")
	await.For(t, "both nodes to take pods", s.TakesPods(nodes[0].Name, true), s.TakesPods(nodes[1].Name, true))
	// status also reports the chart's pods, which do not run in a stack.
	if out := run(printedCommand(t, resumed, "status") + " || test $? = 2"); !strings.Contains(out, "2 of 2 take pods; 2 Healthy") {
		t.Error("the fleet is not healthy")
	}

	if got := traces(nodes[0]); !regexp.MustCompile(`^good (bad )+good$`).MatchString(got) {
		t.Errorf("the failed node has the traces %q", got)
	}
	if got := traces(nodes[1]); got != "good" {
		t.Errorf("the node that never got the bad version has the traces %q", got)
	}
}
