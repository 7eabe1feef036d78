package plugin

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/pty"
)

func TestKubectlRunsAndCompletesBothNames(t *testing.T) {
	t.Parallel()
	c := shared(t)
	f := c.addNodes(t, "shell-names", fleet.Options{Nodes: 1})
	c.apply(t, tuningOn("shell-none", ""))
	dir := t.TempDir()
	for _, name := range []string{"kubectl-nodewright", "kubectl_complete-fettle", "kubectl_complete-nodewright"} {
		if err := os.Symlink(programs.Path(t, "kubectl-fettle"), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"fettle", "nodewright"} {
		contains(t, c.shell(t, "kubectl "+name+" why nope", dir).Stderr, "kubectl "+name+" hosts")
		for line, want := range map[string]string{
			"wh": "why", "why shell-na": f.Name(0), "why nodewright/shell-": "nodewright/shell-none", "rollout status shell-": "shell-none", "hosts -o y": "yaml",
		} {
			contains(t, c.shell(t, "kubectl __complete "+name+" "+line, dir).Stdout, want)
		}
	}
}

func TestStructuredOutputOfInspection(t *testing.T) {
	t.Parallel()
	c := shared(t)
	f := c.addNodes(t, "shell-json", fleet.Options{Nodes: 1})
	c.apply(t, tuningOn("shell-json", ""))
	c.outputOf(t, "wait", "nodewright/shell-json")
	for line, key := range map[string]string{
		"status": "problems", "hosts": "nodes", "hosts --by reason": "causes", "why " + f.Name(0): "chain", "why nodewright shell-json": "actions",
		"wait nodewright/shell-json": "waits", "rollout status": "rollouts", "rollout status shell-json -w": "compartments", "version": "agents",
	} {
		for format, start := range map[string]bool{"json": true, "yaml": false} {
			r := c.run(t, append(strings.Fields(line), "-o", format)...)
			var decoded map[string]any
			if err := yaml.Unmarshal([]byte(r.Stdout), &decoded); err != nil || decoded[key] == nil || strings.HasPrefix(r.Stdout, "{") != start {
				t.Errorf("%s -o %s has no key %s (%v): %s", line, format, key, err, r)
			}
		}
	}
}

// The speed of these commands rests on one request per kind, and on "why NODE" reading no other node.
func TestInspectionReadsOnlyWhatItNeeds(t *testing.T) {
	t.Parallel()
	c := shared(t)
	f := c.addNodes(t, "shell-reads", fleet.Options{Nodes: 1})
	for i, test := range []struct {
		args []string
		// whole are the kinds with an object per node that the command may list. It needs hostworks while a rollout runs, as those
		// of other tests do.
		whole string
	}{{[]string{"status"}, "nodes hosts hostworks"}, {[]string{"hosts"}, "nodes hosts hostworks"}, {[]string{"why", f.Name(0)}, ""}} {
		user := fmt.Sprint("shell-reads-", i)
		kubeconfig, err := c.KubeconfigFor(user, "system:masters")
		if err != nil {
			t.Fatal(err)
		}
		mark, err := c.Mark()
		if err != nil {
			t.Fatal(err)
		}
		finish(t, command(t, kubeconfig, test.args...))
		requests, err := c.RequestsSince(mark)
		if err != nil {
			t.Fatal(err)
		}
		requests = requests.By(user)
		wasted := requests.Where(func(r controlplane.Request) bool {
			large := r.Resource == "nodes" || r.Resource == "hosts" || r.Resource == "hostworks" || r.Resource == "pods"
			return r.Resource == "" || r.Verb == "list" && requests.Counts()[r.What()] > 1 ||
				large && !strings.Contains(r.Path, "fieldSelector") && !strings.Contains(test.whole, r.Resource)
		})
		if len(requests) == 0 || len(wasted) > 0 || len(requests.Writes()) > 0 {
			t.Errorf("%v made these requests:\n%s", test.args, requests)
		}
	}
}

// onTerminal runs the plugin with a pseudo-terminal as its output.
func (c *cluster) onTerminal(t *testing.T, env string, args ...string) string {
	t.Helper()
	var err error
	output := pty.Capture(t, 0, func(terminal *os.File) {
		cmd := command(t, c.Kubeconfig(), args...)
		cmd.Env = append(cmd.Env, env)
		cmd.Stdout = terminal
		err = cmd.Run()
	})
	if err != nil {
		t.Fatalf("%v:\n%s", err, output)
	}
	return output
}

func TestColorNeedsATerminalAndNoObjection(t *testing.T) {
	t.Parallel()
	c := shared(t)
	c.addNodes(t, "shell-color", fleet.Options{Nodes: 1})
	for env, want := range map[string]bool{"TERM=xterm": true, "NO_COLOR=1": false, "TERM=dumb": false} {
		output := c.onTerminal(t, env, "hosts", "-l", "pool=shell-color")
		if contains(t, output, "Healthy"); strings.Contains(output, "\x1b[") != want {
			t.Errorf("with %s: %q", env, output)
		}
	}
}
