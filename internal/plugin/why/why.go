package why

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// explainer builds an Explanation.
type explainer struct {
	*fleet.Objects
	hints advice.Hints
	out   Explanation
	// candidates are all actions that would help. The explanation has the best of them.
	candidates []candidate
}

func newExplainer(o *fleet.Objects, subject string, hints advice.Hints) *explainer {
	return &explainer{Objects: o, hints: hints, out: Explanation{Subject: subject, Chain: []Link{}}}
}

// link adds a link, without the commands that its text names.
func (e *explainer) link(kind, name, reason, format string, args ...any) {
	e.out.Chain = append(e.out.Chain, Link{Kind: kind, Name: name, Reason: reason, Text: reasons.WithoutCommands(fmt.Sprintf(format, args...))})
}

// since returns " for 5m", or "" for the zero time.
func (e *explainer) since(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " for " + fleet.Age(t, e.Now)
}

// nodeExplainer explains one node.
type nodeExplainer struct {
	*explainer
	node *corev1.Node
	// host and work are empty if they do not exist.
	host    *fettlev1alpha1.Host
	work    *fettlev1alpha1.HostWork
	history []*fettlev1alpha1.Maintenance
	summary fleet.Node
	rules   []fleet.RuleResult
}

// nodeSteps add the links of a node in order, from cause to effect.
var nodeSteps = []func(*nodeExplainer){
	(*nodeExplainer).explainDowntime,
	(*nodeExplainer).explainKubelet,
	(*nodeExplainer).explainAgent,
	(*nodeExplainer).explainChecks,
	(*nodeExplainer).explainShortage,
	(*nodeExplainer).explainWorkloads,
	(*nodeExplainer).explainCrashedPods,
	(*nodeExplainer).explainSilences,
	(*nodeExplainer).explainConditions,
	(*nodeExplainer).explainRules,
	(*nodeExplainer).explainTaints,
	(*nodeExplainer).explainRepairs,
	(*nodeExplainer).explainCordon,
	(*nodeExplainer).explainStartup,
	(*nodeExplainer).explainMaintenances,
	(*nodeExplainer).explainKeptJobs,
	(*nodeExplainer).explainSafety,
	(*nodeExplainer).explainWork,
	(*nodeExplainer).explainDrivers,
	(*nodeExplainer).explainPlugins,
	(*nodeExplainer).explainStrandedPods,
	(*nodeExplainer).explainMovedParts,
	(*nodeExplainer).explainGPUTest,
	(*nodeExplainer).offerSilence,
}

// Node explains whether a node takes pods, if it exists. It uses what Loader.LoadNode reads.
func Node(o *fleet.Objects, name string, hints advice.Hints) (x Explanation, found bool) {
	node := fleet.Find(o.Nodes, name)
	if node == nil {
		return Explanation{}, false
	}
	e := &nodeExplainer{explainer: newExplainer(o, "node/"+name, hints), node: node, host: fleet.HostOf(node, fleet.Find(o.Hosts, name)), work: fleet.Find(o.HostWorks, name)}
	if e.work == nil || e.work.Spec.NodeUID != node.UID {
		e.work = &fettlev1alpha1.HostWork{}
	}
	e.history = o.HistoryOf(name)
	e.summary, e.rules = o.SummarizeWithWork(node, e.host, e.work, e.history), o.EvaluateRules(node)
	e.explainPause()
	e.explainController()
	for _, step := range nodeSteps {
		step(e)
	}
	if !e.summary.InService() {
		e.offerWait(rankFollow)
	}
	e.out.Summary = e.summarize()
	e.out.Actions = bestActions(e.candidates)
	e.out.Short = e.shorten()
	return e.out, true
}

func (e *nodeExplainer) offerWait(r rank) {
	e.offer(r, "Wait until the node is back in service", e.hints.Plugin("wait", e.node.Name))
}

func (e *nodeExplainer) summarize() string {
	n, pods := &e.summary, "takes no new pods"
	switch {
	case n.TakesPods && slices.ContainsFunc(e.node.Spec.Taints, capacity.Repels):
		pods = "takes only pods that tolerate its taints"
	case n.TakesPods:
		pods = "takes pods"
	}
	cause := ""
	if n.Source != "" {
		cause = fmt.Sprintf(" (%s, from %s)", n.Reason, n.Source)
	} else if len(n.Silenced) > 0 {
		cause = ", apart from " + fleet.Count(len(n.Silenced), "silenced fault")
	}
	return fmt.Sprintf("Node %s %s. State: %s%s.", n.Name, pods, n.Verdict.Label(), cause)
}

// explainController adds a link if no controller runs, because taints and rollouts then do not change.
func (e *explainer) explainController() {
	if p := status.ControllerProblem(e.Objects, e.hints); p != nil {
		e.link("controller", "", p.Reason, "%s", p.Message)
		if p.Reason != fleet.ReasonStarting {
			e.act("Find out why the controller does not run", p.Command)
		}
	}
}
