package rollout

import (
	"errors"
	"os/exec"
	"testing"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/programs"
)

// The edit breaks a service, and has an interrupt that the rollback lacks.
func TestWaitFollowsAConfigEditAndItsRollbackRestartsTheService(t *testing.T) {
	t.Parallel()
	f := newFleet(t, stack.Options{Nodes: []string{"edit-a", "edit-b"}})
	const dropIn = "/etc/systemd/system/" + witness + ".d"
	plugin := func(args ...string) (string, int) {
		out, err := exec.CommandContext(t.Context(), programs.Path(t, "kubectl-fettle"), append(args, "--kubeconfig="+f.ControlPlane.Kubeconfig())...).CombinedOutput()
		if exit, failed := errors.AsType[*exec.ExitError](err); failed {
			return string(out), exit.ExitCode()
		} else if err != nil {
			t.Fatal(err)
		}
		return string(out), 0
	}
	restart := nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{witness}}
	f.roll(t, "edit", restart, map[string]string{"config.sh": "rm -rf " + dropIn})
	await.For(t, "the first config", f.complete("edit"))

	f.kubectl(t, "patch", "nodewright", "edit", "--type=merge", `--patch={"spec":{"packages":{"scripts":{"stageTimeout":"20s",
		"configMap":{"config.sh":"mkdir -p `+dropIn+`; (echo '[Service]'; echo ExecStartPre=/bin/false) > `+dropIn+`/bad.conf"},
		"configInterrupts":{"config.sh":{"type":"service","services":["`+witness+`"]}}}}}}`)
	if out, code := plugin("wait", "nodewright/edit", "--timeout=5m"); code != 2 {
		t.Fatalf("wait has exited with %d:\n%s", code, out)
	}

	if out, code := plugin("rollback", "edit", "--yes"); code != 0 {
		t.Fatalf("rollback has exited with %d:\n%s", code, out)
	}
	await.For(t, "the rollback", f.complete("edit"))
	for _, node := range f.names {
		f.run(t, node, "systemctl is-active "+witness)
	}
}
