package why

import (
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
)

func (e *nodeExplainer) explainKeptJobs() {
	why := advice.WhyJobsStay(e.Objects, faults.Of(e.node, e.host), e.history)
	if why == (advice.KeptBy{}) || why.Reason == maintenance.PodsRemain { // explainSafety shows those pods
		return
	}
	e.link("jobs", "", advice.ReasonJobsKept, "%s", why.Message)
	command := why.Advice(e.node.Name, e.hints).Command
	if why.Reason == planner.SharedCause { // a resume would evict the jobs of the other nodes too
		command = e.hints.Plugin("repairs", "approve", e.node.Name)
	}
	e.offer(rankUrgent, "If a job hangs on the broken node, evict it", command)
}
