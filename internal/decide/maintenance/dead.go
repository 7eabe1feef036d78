package maintenance

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// deadAfter is how long a node must be silent before it counts as dead. Kubernetes evicts its pods after the same time.
const deadAfter = 5 * time.Minute

// firstResultsTime is how long a node may need after its return to report on its work and its checks.
const firstResultsTime = time.Minute

// DeadAt returns when a silent node counts as dead.
func (h Health) DeadAt() (at time.Time, silent bool) {
	since, silent := h.SilentSince()
	if !silent {
		return time.Time{}, false
	}
	return h.Unobserved.Deadline(since, deadAfter), true
}

// SilentSince returns since when neither the node's kubelet nor its agent reports. Ready=False is a report of the kubelet.
func (h Health) SilentSince() (_ time.Time, silent bool) {
	status, since := h.kubeletStatus()
	if h.Reporting || status != corev1.ConditionUnknown {
		return time.Time{}, false
	}
	agent := h.agentCondition()
	if agent == nil || agent.Status != metav1.ConditionUnknown {
		return since, true
	}
	if agent.LastTransitionTime.After(since) {
		since = agent.LastTransitionTime.Time
	}
	return since, true
}

func (h Health) silent() bool {
	_, silent := h.DeadAt()
	return silent
}

func (h Health) dead(now time.Time) bool {
	at, silent := h.DeadAt()
	return silent && !now.Before(at)
}

// away reports whether the node is not Ready, or has an agent that does not report.
func (h Health) away() bool { return !h.ready() || h.agentIsSilent() }

// agentPrecedesBoot reports whether the node has rebooted during an attempt, and its agent has not reported since. Such an agent
// can still count as reporting, because its silence is expected.
func (h Health) agentPrecedesBoot(a *fettlev1alpha1.Attempt) bool {
	if h.Agent == nil { // a restored Host has no status
		return hasRequestedAgent(a)
	}
	return h.Agent.BootID == a.BootIDBefore && isOtherBoot(a.BootIDBefore, h.bootID())
}

// awaySince reports whether the node is away, or has returned after a time.
func (h Health) awaySince(t time.Time) bool {
	if _, since := h.kubeletStatus(); h.away() || since.After(t) {
		return true
	}
	agent := h.agentCondition()
	return agent != nil && agent.LastTransitionTime.After(t)
}

// notReadyBefore reports whether the node has not been Ready since before a time.
func (h Health) notReadyBefore(t time.Time) bool {
	c := h.condition(string(corev1.NodeReady))
	return c != nil && !h.ready() && c.LastTransitionTime.Time.Before(t)
}
