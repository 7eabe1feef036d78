package fleet

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/roles"
)

// readerWith returns the hints for a user who has only these roles.
func readerWith(has ...string) Hints {
	h := hints
	h.Lacks = func(need roles.Need) bool { return !slices.Contains(has, need.Role) }
	return h
}

func TestAdviceNamesTheRoleThatTheReaderLacks(t *testing.T) {
	onCall := readerWith(roles.Technician, roles.Viewer, roles.OnCall)
	for got, want := range map[string]string{
		onCall.Plugin("retry", "w"):                        "kubectl fettle retry w",
		onCall.Plugin("rollback", "w"):                     "kubectl fettle rollback w # needs the role fettle-operator",
		onCall.Kubectl("delete", "pod", "-n", "ml", "job"): "kubectl delete pod -n ml job # needs the role edit in namespace ml",
		onCall.rejoin("a"): "kubectl fettle join a | ssh a sudo install -m 0600 /dev/stdin /etc/fettle/kubeconfig" +
			" # needs the role fettle-operator in namespace fettle-system",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	x, _ := cluster(t, agentInPod, failingCheck("bmc", "FanFailed")).WhyNode("a", onCall)
	inOrder(t, x.flat(), "kubectl get host a -o yaml", "!kubectl exec")
	viewer := readerWith(roles.Viewer)
	viewer.Program = "printf '[%s]'"
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", viewer.Plugin("retry", "w")).Output(); err != nil || string(out) != "[retry][w]" {
		t.Errorf("a shell reads %s: %v", out, err)
	}
}

func TestTicketNamesTheRolesThatATechnicianLacks(t *testing.T) {
	admin := readerWith(roles.Technician, roles.Viewer, roles.OnCall, roles.Operator)
	o := cluster(t, reporting(`{check: rdma, status: degraded, reason: InfiniBandFlapping}`),
		`hosts: [{status: {faults: [{check: kernel-log, reason: HardwareError, class: NeedsService, remembered: true}]}}]`)
	ticket := o.Ticket("a", "", admin)
	for got, want := range map[string]string{
		ticket.DrainCommand:             "# needs the role fettle-on-call",
		ticket.ReturnCommand:            "# needs the role fettle-on-call",
		ticket.SilenceCommands[0]:       "# needs the role fettle-on-call",
		ticket.AgentCommands[0].Command: "# needs the role fettle-operator in namespace fettle-system",
	} {
		if _, note := roles.CutNote(got); note != want {
			t.Errorf("%q lacks %q", got, want)
		}
	}
	if got := cluster(t, requested, started, asHold, drained).Ticket("a", "", admin).ReturnCommand; got != "kubectl fettle release a --wait" {
		t.Errorf("a technician may end a hold, but the ticket has %q", got)
	}
}
