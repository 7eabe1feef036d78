package fleet

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// ReasonAccountRecreated means that an agent that runs as a unit has a token of an earlier ServiceAccount.
const ReasonAccountRecreated = "ServiceAccountRecreated"

// tokenSlack covers the ten seconds for which the API server caches a valid token, and a small error of the host's clock.
const tokenSlack = 20 * time.Second

// mayBeLockedOut is true for a silent unit, and for a Host without a report: the cleanup of an uninstall deletes the Hosts, and
// with them the record of how each agent runs.
func mayBeLockedOut(host *fettlev1alpha1.Host) bool {
	verdict := AgentFinding(host).Verdict
	return verdict == Unknown || verdict == Silent && RunsAsUnit(host)
}

func (o *Objects) anyMayBeLockedOut() bool {
	hosts := Index(o.Hosts)
	for i := range o.Nodes {
		if mayBeLockedOut(HostOf(&o.Nodes[i], hosts[o.Nodes[i].Name])) {
			return true
		}
	}
	return false
}

// AgentFindingWithCause is AgentFinding, but names a new ServiceAccount as the cause if the agent has never used it.
func (o *Objects) AgentFindingWithCause(node *corev1.Node, host *fettlev1alpha1.Host) Node {
	f := AgentFinding(host)
	if o.AgentAccount == nil || !mayBeLockedOut(host) {
		return f
	}
	created := o.AgentAccount.CreationTimestamp.Time
	if !node.CreationTimestamp.Time.Before(created) || o.reportedSince(node.Name, host, created) {
		return f
	}
	account := "the ServiceAccount " + o.AgentAccount.Namespace + "/" + o.AgentAccount.Name
	if RunsAsUnit(host) {
		f.Reason = ReasonAccountRecreated
		f.Message = account + " was recreated, so each agent that runs as a systemd unit needs a new token"
		return f
	}
	f.Message = "no report since " + account + " was created; a systemd unit needs a new token: kubectl fettle join NODE"
	return f
}

// reportedSince reports whether the API server has accepted the agent's token after a time.
func (o *Objects) reportedSince(node string, host *fettlev1alpha1.Host, since time.Time) bool {
	if agent := host.Status.Agent; agent != nil && !agent.StartedAt.Time.Before(since) {
		return true
	}
	lease := o.AgentLeases[node]
	return lease != nil && lease.Spec.RenewTime != nil && lease.Spec.RenewTime.After(since.Add(tokenSlack))
}
