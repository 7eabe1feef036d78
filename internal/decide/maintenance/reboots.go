package maintenance

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/text"
)

// agentPrecedesBoot reports whether the node has rebooted during an attempt, and its agent has not reported since. Such an agent
// can still count as reporting, because its silence is expected.
func agentPrecedesBoot(h faults.Health, a *fettlev1alpha1.Attempt) bool {
	if h.Agent == nil { // a restored Host has no status
		return hasRequestedAgent(a)
	}
	return h.Agent.BootID == a.BootIDBefore && isOtherBoot(a.BootIDBefore, bootID(h))
}

// bootID returns the kubelet's boot ID, or else the agent's.
func bootID(h faults.Health) string {
	if id := h.Node.Status.NodeInfo.BootID; id != "" || h.Agent == nil {
		return id
	}
	return h.Agent.BootID
}

// isOtherBoot reports whether two boot IDs are known and differ.
func isOtherBoot(was, is string) bool {
	known := was != "" && is != ""
	return known && was != is
}

// rebootedAfter reports whether the node has rebooted since the action of an attempt.
func rebootedAfter(h faults.Health, a *fettlev1alpha1.Attempt) bool {
	return hasActed(a) && a.BootIDBefore != bootID(h)
}

// reportedBoot returns the boot that Checks are from, within the limit of the CRD.
func reportedBoot(h faults.Health) string {
	const limit = 64
	if h.Agent == nil {
		return text.Truncate(bootID(h), limit)
	}
	return text.Truncate(h.Agent.BootID, limit)
}
