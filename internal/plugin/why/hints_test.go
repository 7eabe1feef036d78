package why

import (
	"os/exec"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/roles"
)

func TestAdviceNamesTheRoleThatTheReaderLacks(t *testing.T) {
	onCall := fleettest.ReaderWith(roles.Technician, roles.Viewer, roles.OnCall)
	for got, want := range map[string]string{
		onCall.Plugin("retry", "w"):                        "kubectl fettle retry w",
		onCall.Plugin("rollback", "w"):                     "kubectl fettle rollback w # needs the role fettle-operator",
		onCall.Kubectl("delete", "pod", "-n", "ml", "job"): "kubectl delete pod -n ml job # needs the role edit in namespace ml",
		onCall.Rejoin("a"): "kubectl fettle join a | ssh a sudo install -m 0600 /dev/stdin /etc/fettle/kubeconfig" +
			" # needs the role fettle-operator in namespace fettle-system",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	x, _ := Node(fleettest.Cluster(t, agentInPod, fleettest.FailingCheck("bmc", "FanFailed")), "a", onCall)
	fleettest.InOrder(t, x.flat(), "kubectl get host a -o yaml", "!kubectl exec")
	viewer := fleettest.ReaderWith(roles.Viewer)
	viewer.Program = "printf '[%s]'"
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", viewer.Plugin("retry", "w")).Output(); err != nil || string(out) != "[retry][w]" {
		t.Errorf("a shell reads %s: %v", out, err)
	}
}
