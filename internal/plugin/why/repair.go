package why

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/history"
)

// explainRepairs explains why a faulty node has no repair. A node that has one is explained by its Maintenance.
func (e *nodeExplainer) explainRepairs() {
	if e.summary.Verdict == fleet.Quarantined || e.summary.Verdict == fleet.InMaintenance ||
		slices.ContainsFunc(e.history, func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.Repair != nil && !m.Finished() }) {
		return
	}
	health := faults.Of(e.node, e.host)
	var selecting, others []*fettlev1alpha1.RepairPolicy
	for _, policy := range e.OrderedRepairPolicies() {
		switch matches := slices.ContainsFunc(policy.Spec.Rules, func(r fettlev1alpha1.RepairRule) bool { return health.Match(r.When) != nil }); {
		case matches && repair.Selector(&policy.Spec)(e.node):
			selecting = append(selecting, policy)
		case matches:
			others = append(others, policy)
		}
	}
	for _, policy := range selecting {
		e.explainPolicy(policy, health)
	}
	switch faulty := e.summary.IsFaulty(); {
	case len(selecting) > 0:
	case len(others) > 0:
		e.link("repair", others[0].Name, "NotSelected", "a rule matches the fault, but %s", e.whyNotSelected())
	case faulty && len(e.RepairPolicies) > 0:
		e.link("repair", "", "NoRule", "no rule of a RepairPolicy matches this fault")
	}
}

func (e *nodeExplainer) whyNotSelected() string {
	if nodewrightv1alpha1.IsIgnored(e.node.Labels) {
		return "the node has the ignore label"
	}
	if roles := planner.ControlPlaneRoles(e.node.Labels); len(roles) > 0 {
		return "nodeSelector selects a control plane node only if it matches and names the label " + roles[0]
	}
	return "nodeSelector does not select the node"
}

// explainPolicy explains a policy that selects the node and has a rule for its fault.
func (e *nodeExplainer) explainPolicy(policy *fettlev1alpha1.RepairPolicy, health faults.Health) {
	wanted, deferred := e.wantedRepair(policy, health)
	at := slices.IndexFunc(policy.Spec.Rules, func(r fettlev1alpha1.RepairRule) bool {
		return wanted == nil && health.Match(r.When) != nil || wanted != nil && r.Name == wanted.Spec.Repair.Rule
	})
	rule := &policy.Spec.Rules[at]
	fault := health.Match(rule.When)
	link := func(reason, format string, args ...any) {
		e.link("repair", policy.Name, reason, "rule %s matches, but %s", rule.Name, fmt.Sprintf(format, args...))
	}
	ready := apimeta.FindStatusCondition(policy.Status.Conditions, fettlev1alpha1.RepairPolicyReady)
	storm := fleet.StormOn(policy, rule, health)
	switch {
	case ready != nil && ready.Reason == repair.Invalid:
		link(ready.Reason, "the policy is invalid%s", fleet.Detail(ready.Message))
		e.act("Correct the RepairPolicy", advice.EditRepairPolicy(e.Objects, policy.Name, e.hints))
	case fleet.IsRuleHalted(policy, rule.Name):
		link(string(planner.Halted), "it is halted%s", fleet.Detail(fleet.MessageOf(policy, fettlev1alpha1.RepairPolicyRuleHalted)))
		e.actOnHalt(policy.Name)
	case policy.Spec.Paused:
		link(repair.Paused, "the policy is paused")
		e.act("Let the policy continue", e.hints.Plugin("repairs", "resume", policy.Name))
	case e.WorkFinding(e.node).Verdict == fleet.Updating && health.Reporting:
		link(string(planner.RolloutInProgress), "a rollout works on the node")
	case wanted == nil && fault.Due.After(e.Now):
		link("TooRecent", "the fault must last for another %s", fleet.Age(e.Now, history.Later(fault.Due, e.Now.Add(time.Second))))
	case wanted == nil && !deferred.IsZero():
		link("NotRepeated", "%s; the next repair is due at %s", e.whyNotRepeated(policy, rule), deferred.UTC().Format(time.RFC3339))
	case wanted == nil:
		link("NotRepeated", "%s", e.whyNotRepeated(policy, rule))
	case cmp.Or(policy.Spec.Mode, fettlev1alpha1.RepairDryRun) == fettlev1alpha1.RepairDryRun:
		link(string(fettlev1alpha1.RepairDryRun), "the policy is in dry run; it would try %s", fleet.DescribeSteps(fleet.Steps(&wanted.Spec)))
		e.offer(rankResume, "To let the policy repair its nodes, each after your approval, change its mode",
			cmp.Or(advice.InValues(policy, "repairPolicy.spec.mode=Approve"), e.hints.Kubectl("patch", "repairpolicy", policy.Name, "--type=merge", "-p", `{"spec":{"mode":"Approve"}}`)))
	case e.Pause() != nil:
		link(fleet.ReasonFleetPaused, "the fleet is paused")
		e.actResumeFleet()
	case e.Policy != nil && e.Policy.Status.Verdict != "" && !breaker.Verdict(e.Policy.Status.Verdict).AllowsMarking():
		link(string(planner.FleetStopped), "nothing starts while the fleet state is %s", e.Policy.Status.Verdict)
		e.explainFleetVerdict()
	case storm != nil:
		link(string(planner.Storm), "%s is a storm on %d %s; it closes at most %d, and only nodes without jobs are repaired", storm.Reason, storm.Nodes, fleet.PoolName(storm.GPUPool), storm.Limit)
		e.actStorm()
	default:
		link("Pending", "the controller has not requested the repair yet")
	}
}

// wantedRepair returns the Maintenance that the fault and the history of the node call for. Otherwise it returns nil, and
// the time until which the history defers a repair, if any. It leaves out all that depends on other nodes, which the status of the
// policy has.
func (e *nodeExplainer) wantedRepair(policy *fettlev1alpha1.RepairPolicy, health faults.Health) (_ *fettlev1alpha1.Maintenance, deferred time.Time) {
	alone := fleet.Unstopped(policy, e.Now)
	alone.Status.Storms = nil
	result := repair.Evaluate(alone, repair.Fleet{Now: e.Now, Nodes: []repair.Node{{Health: health}}, History: map[string][]*fettlev1alpha1.Maintenance{e.node.Name: e.history}})
	if len(result.Repairs) == 0 {
		return nil, result.Deferred[e.node.Name]
	}
	return result.Repairs[0], time.Time{}
}

// whyNotRepeated describes what rules out a repair although its fault is due.
func (e *nodeExplainer) whyNotRepeated(policy *fettlev1alpha1.RepairPolicy, rule *fettlev1alpha1.RepairRule) string {
	for _, m := range slices.Backward(e.history) {
		if r := m.Spec.Repair; r != nil && r.Policy == policy.Name && r.Rule == rule.Name {
			last := fleet.SummarizeMaintenance(m)
			return fmt.Sprintf("it is not repeated after Maintenance %s, which ended %s ago as %s%s", last.Name, fleet.Age(last.Ended, e.Now), last.State(), fleet.Detail(last.Detail()))
		}
	}
	return "the policy requests no repair"
}

func (e *explainer) actOnHalt(policy string) {
	e.act("See the quarantined nodes", e.hints.Plugin("repairs", "list"))
	e.act("When you know the cause, resume the policy", e.hints.Plugin("repairs", "resume", policy))
}

// activateRule returns how to turn off suspend and dryRun. The chart has values for dryRun, but never sets suspend.
func activateRule(rule *readinessv1alpha1.NodeReadinessRule, hints advice.Hints) string {
	var ofChart readinessv1alpha1.NodeReadinessRuleSpec
	err := json.Unmarshal([]byte(rule.Annotations[fettlev1alpha1.ChartSpecAnnotation]), &ofChart)
	switch {
	case err != nil: // the chart did not create it
		return hints.Kubectl("edit", "nodereadinessrule", rule.Name)
	case rule.Spec.Suspend:
		return hints.Kubectl("patch", "nodereadinessrule", rule.Name, "--type=merge", "-p", `{"spec":{"suspend":null}}`)
	case !ofChart.DryRun: // this restores what the values give
		return hints.Kubectl("patch", "nodereadinessrule", rule.Name, "--type=merge", "-p", `{"spec":{"dryRun":false}}`)
	}
	return advice.InValues(rule, "exampleRules.enabled=true")
}
