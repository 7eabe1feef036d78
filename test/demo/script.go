package main

import (
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

var introduction = fmt.Sprintf(`
Real:       etcd, the API server, kubectl, and Fettle's controller and plugin.
Simulated:  %d nodes in %d racks, with their agents, GPUs, pods, packages and
            reboots. The command fettle-demo breaks and replaces their parts.
Settings:   the shipped rules and policies, turned on, with Jobs protected
            and the load test of the GPUs. Their waits take seconds, and the
            limit of repairs per hour is off. A default install only reports.

`, nodeCount, racks)

func (c *cluster) script() []step {
	return []step{
		c.waitStep("the repair policy", c.repairsCoverAllNodes),
		c.waitStep("the storage pods", c.storageRuns),
		say("The fleet is healthy. Racks a to d run training jobs."),
		c.show("kubectl fettle status --wait"),

		say("1 of 7: A fan has stopped. The others cool the node, so it keeps working."),
		c.waitStep("the job", c.jobRunsOn("gpu-d4")),
		c.show("fettle-demo break gpu-d4 fan"),
		c.show("kubectl fettle ticket gpu-d4"),
		say("The technician swaps the fan under the running job, and the ticket ends."),
		c.show("fettle-demo fix gpu-d4"),
		c.show("kubectl fettle ticket"),
		c.show("kubectl get pods --namespace=" + jobPod("gpu-d4").Namespace + " --field-selector=spec.nodeName=gpu-d4"),

		say("2 of 7: A GPU falls off the bus."),
		c.show("fettle-demo break gpu-a3 gpu"),
		c.waitStep("the taint", c.nodeIs("gpu-a3", isTainted)),
		c.waitStep("the repair to start", c.repairIs("gpu-a3", hasStarted)),
		c.show("kubectl fettle why gpu-a3"),
		say("Fettle drains the node, reboots it, and tests the GPUs under load."),
		do(func() { c.jobs.mayStop.Store(true) }),
		c.show("kubectl fettle wait gpu-a3"),
		c.waitStep("the repair", c.repairIs("gpu-a3", hasSucceeded)),
		c.show("kubectl fettle history gpu-a3"),

		say("3 of 7: An InfiniBand link fails. The node takes no new job, but the one", "that runs may finish."),
		c.show("fettle-demo break gpu-b5 link"),
		c.waitStep("the taint", c.nodeIs("gpu-b5", isTainted)),
		c.show("kubectl fettle hosts --by reason"),
		say("The repair starts when the link has stayed down for a while."),
		c.waitStep("the repair to wait for the job", c.repairIs("gpu-b5", waitsForJobOn("gpu-b5"))),
		c.show("kubectl fettle why gpu-b5"),
		say("The job finishes. A reboot does not bring the link back, so Fettle", "quarantines the node and writes the ticket."),
		do(func() { c.jobs.mayFinish.Store(true) }),
		c.waitStep("the quarantine", c.repairIs("gpu-b5", isSafeToSwitchOff)),
		c.show("kubectl fettle ticket gpu-b5"),

		say("4 of 7: The technician replaces the card. Fettle notices the new serial", "number, verifies the node and returns it to service."),
		c.show("fettle-demo fix gpu-b5"),
		c.waitStep("the release", c.repairIs("gpu-b5", isReleased)),
		c.show("kubectl fettle wait gpu-b5"),
		c.show("kubectl fettle history gpu-b5"),

		say("5 of 7: A GPU's memory fails, and the spare is bad too. It passes all checks,", "but the load test finds wrong data, so the node stays in quarantine."),
		c.show("fettle-demo break gpu-f8 memory"),
		c.waitStep("the quarantine", c.repairIs("gpu-f8", isSafeToSwitchOff)),
		c.show("fettle-demo fix gpu-f8 --bad-spare"),
		c.waitStep("the load test", c.repairIs("gpu-f8", hasFailedRecheck)),
		c.show("kubectl fettle why gpu-f8"),
		say("The second spare passes."),
		c.show("fettle-demo fix gpu-f8"),
		c.show("kubectl fettle wait gpu-f8"),

		say("6 of 7: Two unused fan headers cause a false alarm. One command overrules it."),
		c.show("fettle-demo break gpu-c7 fans"),
		c.waitStep("the quarantine", c.repairIs("gpu-c7", isQuarantined)),
		c.show("kubectl fettle silence gpu-c7 FanFailed --part FAN7 --part FAN8 --comment unused --yes"),
		c.waitStep("the release", c.repairIs("gpu-c7", isReleased)),
		c.show("kubectl fettle wait gpu-c7"),
		say("The agents keep a record of all faults, also on a default install."),
		c.show("kubectl fettle faults"),

		say("7 of 7: A new driver goes to the inference racks, and does not load after", "the reboot. The first nodes fail the health gate, and the rollout halts."),
		c.show("kubectl apply -f " + badDriverFile),
		c.waitStep("the halt", c.rolloutIs("Halted")),
		c.show("kubectl fettle why nodewright/" + driverName),
		c.showBrokenHosts,
		say("A rollback repairs those nodes."),
		c.show("kubectl fettle rollback " + driverName + " --yes"),
		c.show("kubectl fettle rollout status " + driverName + " --watch"),

		c.waitStep("the budget", c.budgetIsFree),
		say("All nodes are back in service."),
		c.show("kubectl fettle status --wait"),
		say("The history shows what the faults and the bad rollout have cost."),
		c.show("kubectl fettle history --since 7d"),
	}
}

// showBrokenHosts finds its nodes when it runs, because the controller chooses them.
func (c *cluster) showBrokenHosts(ctx context.Context) error {
	return c.show("kubectl get hosts " + strings.Join(c.servers.withBadDriver(), " "))(ctx)
}

func hasStarted(s fettlev1alpha1.MaintenanceStatus) bool { return s.StartTime != nil }

func hasSucceeded(s fettlev1alpha1.MaintenanceStatus) bool {
	return s.Phase == fettlev1alpha1.MaintenanceSucceeded
}

func isQuarantined(s fettlev1alpha1.MaintenanceStatus) bool {
	return s.Phase == fettlev1alpha1.MaintenanceQuarantined
}

func isReleased(s fettlev1alpha1.MaintenanceStatus) bool { return s.ReleaseTime != nil }

func hasFailedRecheck(s fettlev1alpha1.MaintenanceStatus) bool {
	return s.Recheck != nil && s.Recheck.Result == fettlev1alpha1.AttemptFailed
}

// waitsForJobOn looks for the pod's name, because a repair also waits while the controller first lists the pods.
func waitsForJobOn(node string) func(fettlev1alpha1.MaintenanceStatus) bool {
	return func(s fettlev1alpha1.MaintenanceStatus) bool {
		return s.WaitingFor != nil && strings.Contains(s.WaitingFor.Message, jobPod(node).Name)
	}
}

func isSafeToSwitchOff(s fettlev1alpha1.MaintenanceStatus) bool {
	return meta.IsStatusConditionTrue(s.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff)
}
