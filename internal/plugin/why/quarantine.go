package why

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// explainQuarantine adds the fault of a quarantine, and what has happened since.
func (e *nodeExplainer) explainQuarantine(m *fleet.Maintenance) {
	if f := m.Fault; f != nil {
		e.link("fault", f.Check, m.FaultName(), "%s%s", cmp.Or(reasons.WithoutCommands(f.Message), faults.Describe(f)), fleet.InBrackets(f.Subjects))
	}
	if len(m.ChangedParts) > 0 {
		e.link("parts", "", "", "%s", m.PartChanges)
	}
	switch a := m.Recheck; {
	case m.Verifying:
		e.link("release", "", "", "the node returns to service if it passes its verification")
	case a != nil && a.EndTime != nil:
		e.link("release", "", "", "the verification failed %s ago%s", fleet.Age(a.EndTime.Time, e.Now), fleet.Detail(a.Message))
	}
	if m.WaitingFor != "" {
		e.explainMaintenanceWait(m)
	}
	switch {
	case m.Verifying:
		e.offerTicket(rankOptional)
	case m.Result == maintenance.DrainTimedOut:
		e.act("Wait for the pods, or stop their jobs; the repair then continues", e.podsCommand())
		e.offerTicket(rankInspect)
	default:
		e.offerTicket(rankFix)
		e.actRelease()
	}
}

// explainSafety shows whether a quarantined node is safe to switch off.
func (e *nodeExplainer) explainSafety() {
	safety := e.summary.SafeToSwitchOff
	if safety.Status != "" {
		e.link("switch off", "", "", "%s", safety.Message)
	}
	if safety.Status == metav1.ConditionFalse {
		e.offer(rankOptional, "See the pods that remain", e.podsCommand())
	}
}

func (e *nodeExplainer) offerTicket(r rank) {
	e.offer(r, "Print the ticket for a technician or the cloud provider", e.hints.Plugin("ticket", e.node.Name))
}

func (e *nodeExplainer) actRelease() {
	e.act("After the node is fixed, verify it and end its quarantine", e.hints.Plugin("release", e.node.Name, "--wait"))
}

func (e *nodeExplainer) explainMovedParts() {
	for _, move := range e.MovedParts(e.node.Name) {
		e.link("warning", "", maintenance.EventFailedPart, "%s", move)
		e.offer(rankInspect, "See how the part failed on the other node", e.hints.Plugin("ticket", "maintenance/"+move.Maintenance))
	}
}
