package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestReinstallNamesTheLockout deletes the namespaces under an agent that runs as a unit, applies the plain manifests again,
// and runs the command that the plugin prints.
func TestReinstallNamesTheLockout(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	for _, tc := range []struct {
		name, cause string
		cleanup     bool
	}{
		{name: "without the cleanup", cause: "the ServiceAccount fettle-system/nodeagent was recreated"},
		{name: "with the cleanup", cause: "no report since the ServiceAccount fettle-system/nodeagent was created", cleanup: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.cleanup {
				tier.Full(t)
			}
			t.Parallel()
			ctx := t.Context()
			binary := programs.Path(t, "kubectl-fettle")
			s := stack.ForTest(t, stack.Options{Nodes: []string{"unit"}})
			one := s.Nodes[0]
			must.NoError(t, s.ControlPlane.Apply(ctx, s.Path("deploy/plugin")))
			_, err := s.ControlPlane.Kubectl(ctx, "create", "clusterrolebinding", "viewer", "--clusterrole=fettle-viewer", "--user=viewer")
			must.NoError(t, err)
			plugin := func(args ...string) string {
				cmd := exec.CommandContext(ctx, binary, args...)
				cmd.Env = append(os.Environ(), "KUBECONFIG="+s.ControlPlane.Kubeconfig())
				out, _ := cmd.Output() // the exit status reflects the health
				return string(out)
			}
			namesCause := func(want bool) func(context.Context) error {
				return func(context.Context) error {
					for _, out := range []string{plugin("status", "--as=viewer"), plugin("why", one.Name, "--as=viewer")} {
						text := strings.Join(strings.Fields(out), " ")
						if strings.Contains(text, tc.cause) != want || strings.Contains(text, "fettle join") != want {
							return fmt.Errorf("want the cause and the command: %t, got:\n%s", want, out)
						}
					}
					return nil
				}
			}
			await.For(t, "a healthy node", networkHealthy(s, one))

			s.KillController()
			_, err = s.ControlPlane.Kubectl(ctx, "delete", "--filename="+s.Path("deploy/daemonset/00-namespaces.yaml"))
			must.NoError(t, err)
			const hint = "as by a reinstall of Fettle, or the cluster's signing keys changed; provide a new token: kubectl fettle join unit"
			await.For(t, "the agent to name the cause", journalContains(one.Machine, hint), statusContains(one, hint))
			if tc.cleanup {
				must.NoError(t, exec.CommandContext(ctx, s.Program("controller"), "cleanup", "--kubeconfig="+s.ControlPlane.Kubeconfig()).Run())
			}
			must.NoError(t, s.Install(ctx))
			must.NoError(t, s.StartController())
			await.For(t, "the plugin to name the cause", namesCause(true))

			why := plugin("why", one.Name)
			t.Log(plugin("status"), why)
			command := regexp.MustCompile(`fettle (join .*) \| ssh unit sudo (.*)`).FindStringSubmatch(why)
			if command == nil {
				t.Fatal("why prints no command that installs a kubeconfig")
			}
			_, err = one.Machine.Exec(ctx, "sh", "-c", `printf %s "$0" | `+command[2], plugin(strings.Fields(command[1])...))
			must.NoError(t, err)
			await.For(t, "the agent to report again", networkHealthy(s, one), namesCause(false), neverRestarted(one.Machine))
		})
	}
}
