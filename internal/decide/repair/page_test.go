package repair

import (
	"fmt"
	"os"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/progress"
	"github.com/fettle-dev/fettle/internal/reasons"
)

const pagePath = "../../../docs/reference/maintenance.md"

func TestReferencePageIsUpToDate(t *testing.T) {
	if *update {
		if err := os.WriteFile(pagePath, []byte(page()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(pagePath); err != nil || string(got) != page() {
		t.Errorf("%s is out of date; run make generate (error: %v)", pagePath, err)
	}
}

// policyConditions lists the conditions of a RepairPolicy besides Ready with the mode as its reason.
var policyConditions = [][5]string{
	{fettlev1alpha1.RepairPolicyReady, "False", Invalid, "a selector or a package is invalid", "correct the field that the message names"},
	{fettlev1alpha1.RepairPolicyReady, "True", Paused, "`spec.paused` is true, or the policy was stored as halted", "run `kubectl fettle repairs resume POLICY`"},
	{progress.Stalled, "True", Invalid, "the policy has no effect until it is edited", "correct the field that the message names"},
	{fettlev1alpha1.RepairPolicyRuleHalted, "True", NodesHarmed, "a Planned rule has harmed three of 50 consecutive nodes, or an urgent one three in a row", "fix the cause, then run `kubectl fettle repairs resume POLICY`"},
	{fettlev1alpha1.RepairPolicyRuleHalted, "True", strings.Join(storedHaltReasons, "`, `"), "the policy was stored with this halt, which now stops all its rules", "check its quarantined nodes, then run `kubectl fettle repairs resume POLICY`"},
	{fettlev1alpha1.RepairPolicySharedCause, "True", SimultaneousFaults, "an incident: a fault began on three or more nodes within ten minutes, and no repair has cured it", "find the common cause; the nodes return by themselves"},
	{fettlev1alpha1.RepairPolicyStorm, "True", TooManyMatches, "a fault is a storm", "find the common cause; to see how to silence a false alarm, run `kubectl fettle status`"},
	{fettlev1alpha1.RepairPolicySpecWarning, "True", UnknownName, "a check, reason or condition is probably misspelled, and no node reports it", "use the name in the message; for a reason of your own check, also set `check`"},
	{fettlev1alpha1.RepairPolicySpecWarning, "True", NeverMatches, "an entry of `when` cannot match, for example because its check never reports its reason", "correct the entry as the message describes"},
	{fettlev1alpha1.RepairPolicySpecWarning, "True", MatchesHealthy, "an entry of `when` has the healthy status of a condition, and is ignored", "set `status` to the faulty one"},
	{fettlev1alpha1.RepairPolicySpecWarning, "True", TemplateUnusable, "the template of an `external` step cannot be read, so the step would fail", "install the remediator and its template; the controller checks again every minute"},
	{fettlev1alpha1.RepairPolicySpecWarning, "True", KeyNotAllowed, "a `provider` step would fail: the controller may not set its label or annotation", "add the key to the chart value `controller.providerKeys`"},
	{fettlev1alpha1.RepairPolicySpecWarning, "True", CannotReplace, "a `replace` step would fail: the controller may not delete Nodes, or Karpenter does not manage a selected node", "set the chart value `controller.deleteNodes`, or narrow `nodeSelector`"},
	{fettlev1alpha1.RepairPolicySpecWarning, "True", NoProtectedPods, "a rule has `whenIdle`, but `podNonInterruptLabels` is empty, so every node counts as idle", "select the jobs, or remove that field"},
}

var events = [][4]string{
	{maintenance.EventStarted, "Normal", "Node", "the node was admitted"},
	{maintenance.EventStepFailed, "Warning", "Node", "a step failed, timed out or was not verified"},
	{maintenance.EventFinished, "Normal or Warning", "Node", fmt.Sprintf("the Maintenance ended without a quarantine; it is a warning for `%s`, `%s`, `%s` and `%s`", maintenance.FaultPersists, maintenance.NotStarted, maintenance.StillTerminating, maintenance.Expired)},
	{maintenance.EventQuarantined, "Warning", "Node", "the node was quarantined"},
	{maintenance.EventReleased, "Normal", "Node", "the quarantine has ended"},
	{maintenance.EventPartChanged, "Normal", "Node", "a part of a quarantined node was replaced"},
	{maintenance.EventFailedPart, "Warning", "Node", "the node has a part that has failed on another node"},
	{maintenance.EventPodHit, "Warning", "The pod's controller, or else the Pod", "the pod has a faulty GPU, or has failed with one"},
	{maintenance.EventPodAwaited, "Normal or Warning", "The pod's controller, or else the Pod", "work on the node waits for the pod; it is a warning if the pod has crashed on a faulty GPU and cannot be evicted"},
	{maintenance.EventPodSpared, "Normal", "The pod's controller, or else the Pod", "a request has ended or lost its date, so the [announced eviction](requests.md#what-a-jobs-owner-sees) does not happen"},
	{maintenance.EventPodEvicted, "Normal or Warning", "The pod's controller, or else the Pod", "Fettle evicted or deleted the pod; it is a warning for urgent work and for a pod that has crashed on a faulty GPU"},
	{"RepairHalted", "Warning", "RepairPolicy", "the condition `RuleHalted` was added"},
	{"RepairSharedCause", "Warning", "RepairPolicy", "the condition `SharedCause` was added"},
	{"RepairStorm", "Warning", "RepairPolicy", "the condition `Storm` was added"},
}

// page generates the reference page.
func page() string {
	var p strings.Builder
	table := func(all reasons.Table) {
		p.WriteString("| Reason | When | What to do |\n|---|---|---|\n")
		for _, r := range all {
			fmt.Fprintf(&p, "| `%s` | %s | %s |\n", r.Name, r.Description, r.Advice())
		}
	}
	p.WriteString("# Reasons and events of maintenance and repair\n\n" +
		"Generated by `make generate`. Types and reasons are part of the API. The [API reference](api.md#maintenance)\n" +
		"describes the fields, and [Node metadata](nodes.md#maintenance) what is written to the Node.\n\n" +
		"## Why a Maintenance waits\n\n" +
		"These are the values of `status.waitingFor.reason`. During a drain or a step, it can also be a\n" +
		"[reason of the drain or of the node's work](rollouts.md#conditions).\n\n")
	table(maintenance.Waits)
	p.WriteString("\n## Why a Maintenance has ended\n\nThese are the values of `status.reason`.\n\n")
	table(maintenance.Results)
	p.WriteString("\n## Conditions of a RepairPolicy\n\n`Ready` is always present. The other conditions are present only while they are `True`.\n\n" +
		"| Condition | Status | Reason | When | What to do |\n|---|---|---|---|---|\n")
	for _, mode := range []fettlev1alpha1.RepairMode{fettlev1alpha1.RepairDryRun, fettlev1alpha1.RepairApprove, fettlev1alpha1.RepairAutomatic} {
		fmt.Fprintf(&p, "| `%s` | True | `%s` | %s | nothing |\n", fettlev1alpha1.RepairPolicyReady, mode, modeMessages[mode])
	}
	for _, c := range policyConditions {
		fmt.Fprintf(&p, "| `%s` | %s | `%s` | %s | %s |\n", c[0], c[1], c[2], c[3], c[4])
	}
	p.WriteString("\n## Events\n\n| Reason | Type | On | When |\n|---|---|---|---|\n")
	for _, e := range events {
		fmt.Fprintf(&p, "| `%s` | %s | %s | %s |\n", e[0], e[1], e[2], e[3])
	}
	return p.String()
}
