package why

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/internal/text"
)

// shorten returns the explanation without what only follows from its other links, and with one next step. It returns nil if
// that leaves out nothing.
func (e *nodeExplainer) shorten() *Explanation {
	short := &Explanation{Subject: e.out.Subject, Summary: e.out.Summary, Actions: e.nextActions()}
	shownParts := map[string]bool{}
	for _, l := range e.out.Chain {
		if e.isDetail(l) {
			continue
		}
		switch l.Kind {
		case "check":
			l.Text = withoutShownLines(l.Text, shownParts)
		case "rule":
			l.Text = e.shortenRule(l)
		case "maintenance":
			l.Text = e.shortenMaintenance(l)
		}
		if l.Text != "" {
			short.Chain = append(short.Chain, l)
		}
	}
	if slices.Equal(short.Chain, e.out.Chain) && slices.Equal(short.Actions, e.out.Actions) {
		return nil
	}
	return short
}

// isDetail reports whether another link has the cause of a link, or a fault that matters more.
func (e *nodeExplainer) isDetail(l Link) bool {
	switch l.Kind {
	case "agent":
		return e.summary.AgentSilent && e.summary.KubeletDown
	case "check":
		return e.isMinorCheck(l.Name)
	case "condition":
		return e.hasCauseOf(l.Name)
	case "taint":
		return slices.ContainsFunc(e.node.Spec.Taints, func(t corev1.Taint) bool { return t.ToString() == l.Name && e.isMinorTaint(t) })
	case "cordon":
		_, own := nodemeta.OwnCordon(e.node)
		return own && l.Reason == "" && e.hasLink("maintenance", "rollout")
	case "fault":
		return e.isReportedByCheck(l.Reason)
	}
	return false
}

func (e *nodeExplainer) hasLink(kinds ...string) bool {
	return slices.ContainsFunc(e.out.Chain, func(l Link) bool { return slices.Contains(kinds, l.Kind) })
}

func (e *nodeExplainer) isReportedByCheck(reason string) bool {
	return slices.ContainsFunc(e.out.Chain, func(l Link) bool { return l.Kind == "check" && l.Reason == reason && !e.isMinorCheck(l.Name) })
}

// isMinorCheck reports whether a check is for information, while another one keeps jobs off the node.
func (e *nodeExplainer) isMinorCheck(name string) bool {
	others := false
	for _, c := range e.host.Status.Health.Checks {
		if builtin.ClassOf(c).StopsJobs() {
			if c.Check == name {
				return false
			}
			others = true
		}
	}
	return others
}

// hasCauseOf reports whether a link explains why a condition fails.
func (e *nodeExplainer) hasCauseOf(conditionType string) bool {
	if conditionType == string(corev1.NodeReady) {
		return e.hasLink("kubelet")
	}
	c := fleet.Condition(e.node, conditionType)
	if c == nil {
		return false
	}
	ours := strings.HasPrefix(conditionType, fettlev1alpha1.ConditionPrefix)
	return e.isReportedByCheck(c.Reason) || ours && e.summary.AgentSilent
}

func (e *nodeExplainer) isMinorTaint(t corev1.Taint) bool {
	switch t.Key {
	case corev1.TaintNodeUnschedulable:
		return e.node.Spec.Unschedulable
	case corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable:
		return e.summary.KubeletDown
	}
	if len(e.Owners(e.node, t)) > 0 {
		return e.summary.Maintenance != ""
	}
	reserves := !slices.Contains(e.summary.Taints, t.ToString())
	return reserves && !e.summary.TakesPods
}

// withoutShownLines removes the parts that an earlier check has named. shown collects them.
func withoutShownLines(link string, shown map[string]bool) string {
	lines := strings.Split(link, "\n")
	kept := []string{lines[0]}
	for _, line := range lines[1:] {
		if !shown[line] {
			kept = append(kept, line)
		}
		shown[line] = true
	}
	return strings.Join(kept, "\n")
}

// shortenRule leaves out the requirements of a rule if other links explain them. Only a surprise about its taint then remains.
func (e *nodeExplainer) shortenRule(l Link) string {
	r := &e.rules[slices.IndexFunc(e.rules, func(r fleet.RuleResult) bool { return r.Rule.Name == l.Name })]
	onlyConditionsFail := len(r.Unmet) > 0 && len(r.Unmet) == len(r.UnmetTypes)
	switch {
	case !onlyConditionsFail, slices.ContainsFunc(r.UnmetTypes, func(c string) bool { return !e.hasCauseOf(c) }):
		return l.Text
	case e.summary.Maintenance != "" && e.summary.Cordoned:
		return ""
	}
	return ruleNote(r)
}

// shortenMaintenance returns the progress of a Maintenance in one line, with its cause unless another link has that.
func (e *nodeExplainer) shortenMaintenance(l Link) string {
	i := slices.IndexFunc(e.history, func(m *fettlev1alpha1.Maintenance) bool { return m.Name == l.Name })
	if i < 0 { // the user may not read it
		return l.Text
	}
	m := fleet.SummarizeMaintenance(e.history[i])
	line := cmp.Or(string(m.Phase), "Pending") + e.since(cmp.Or(m.Ended, m.Started, m.Created))
	isFaultShown := e.isReportedByCheck(m.FaultName()) || m.Fault != nil && m.Quarantines()
	if m.Policy == "" || !isFaultShown {
		line += fleet.Detail(m.Reason)
	}
	steps := describeAttempts(&m)
	if len(m.Attempts) == 0 {
		steps = []string{"steps: " + fleet.DescribeSteps(m.Steps)}
	}
	line = text.Join("; ", append([]string{line}, steps...)...)
	if last := len(m.Attempts) - 1; last >= 0 && m.Fault == nil && m.WaitingFor == "" {
		line += fleet.Detail(m.Attempts[last].Message)
	}
	return line
}

// nextActions returns the best command, then a silence or else the second best, and all that frees pods or protects other nodes.
// It has advice for manual work only while Fettle has none.
func (e *nodeExplainer) nextActions() (next []advice.Action) {
	hasCommand := slices.ContainsFunc(e.out.Actions, func(a advice.Action) bool { return a.Command != "" && e.rankOf(a) <= rankResume })
	needsAdvice := !e.hasLink("maintenance") || !hasCommand && e.hasLink(waitsFor)
	commands := 2
	if slices.ContainsFunc(e.candidates, func(c candidate) bool { return c.rank == rankOverrule }) {
		commands = 1
	}
	for _, a := range e.out.Actions {
		switch {
		case e.rankOf(a) >= rankFreePods, a.Values != "":
		case a.Command == "" && needsAdvice:
			needsAdvice = false
		case a.Command != "" && commands > 0:
			commands--
		default:
			continue
		}
		next = append(next, a)
	}
	return next
}

func (e *explainer) rankOf(a advice.Action) rank {
	best := rankOverrule
	for _, c := range e.candidates {
		if c.Action == a {
			best = min(best, c.rank)
		}
	}
	return best
}
