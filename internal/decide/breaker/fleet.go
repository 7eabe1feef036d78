package breaker

import (
	"time"

	"github.com/fettle-dev/fettle/internal/reasons"
)

// Verdict determines how many silent agents the controller may mark, that is, set their conditions to Unknown.
type Verdict string

const (
	// Normal means that every silent agent is marked.
	Normal Verdict = "Normal"
	// Partial means that more agents are silent than may be marked in one window. The rest wait for the next window.
	Partial Verdict = "Partial"
	// Suspended means that so many agents are stale that none is marked.
	Suspended Verdict = "Suspended"
	// Blind means that the controller cannot observe Leases reliably.
	Blind Verdict = "Blind"
)

// Verdicts lists all verdicts from least to most severe.
var Verdicts = []Verdict{Normal, Partial, Suspended, Blind}

// AllowsMarking reports whether any silent agent may be marked. While it is false, no operation that makes a node
// unavailable may start.
func (v Verdict) AllowsMarking() bool { return v == Normal || v == Partial }

func (v Verdict) severity() int {
	for i, each := range Verdicts {
		if each == v {
			return i
		}
	}
	return 0 // the zero value ranks as Normal
}

// Limits are the thresholds for the fleet verdict.
type Limits struct {
	// Window is how long a marked agent counts against the limit.
	Window time.Duration
	// MaxMarked is the maximum number of agents marked per window.
	MaxMarked int
	// MaxMarkedPercent is the same limit as a percentage of all agents, from 0 to 100. The smaller limit applies, but
	// one agent is always allowed.
	MaxMarkedPercent int
	// SuspendAbovePercent is the percentage of stale or recently marked agents above which marking is suspended, from 0
	// to 100. Suspension also requires at least three such agents.
	SuspendAbovePercent int
	// Cooldown is how long a less severe verdict must be justified before it applies.
	Cooldown time.Duration
}

// DefaultLimits returns the limits that apply unless a policy sets others. They are modelled on
// kube-controller-manager's eviction rate (6 nodes per minute) and Karpenter's repair limit (20% of nodes).
func DefaultLimits() Limits {
	return Limits{Window: time.Minute, MaxMarked: 20, MaxMarkedPercent: 10, SuspendAbovePercent: 30, Cooldown: 2 * time.Minute}
}

// Allowed returns how many agents may be marked per window in a fleet of the given size.
func (l Limits) Allowed(agents int) int {
	return max(1, min(l.MaxMarked, agents*l.MaxMarkedPercent/100))
}

// minAgentsToSuspend is the smallest number of lost agents that can cause a suspension. Two nodes can plausibly fail
// together.
const minAgentsToSuspend = 3

func (l Limits) suspends(lost, agents int) bool {
	return lost >= minAgentsToSuspend && lost*100 > l.SuspendAbovePercent*agents
}

// Override is a verdict that an operator sets in place of the computed one. The zero value means no override.
type Override struct {
	Verdict Verdict
	// Until is when the override expires, by the controller's clock.
	Until time.Time
	// Reason is the operator's explanation.
	Reason string
}

// Active reports whether the override is set and has not expired.
func (o Override) Active(now time.Time) bool { return o.Verdict != "" && now.Before(o.Until) }

// Policy is the user's configuration for handling silent agents.
type Policy struct {
	Limits   Limits
	Override Override
}

// Visibility describes whether the controller can observe heartbeats.
type Visibility struct {
	// Verified is true once a change that the controller knows about has arrived by the same path as heartbeats. No
	// agent is marked before that.
	Verified bool
	// LostReason is the entry of Reasons that explains why heartbeats cannot be observed, or empty if they can.
	LostReason string
	// Message gives details for LostReason.
	Message string
}

// Observation is the state of the fleet at one point in time.
type Observation struct {
	// Agents is the number of agents expected to send heartbeats. It excludes those in planned downtime, those that
	// never reported, and those known to be silent.
	Agents int
	// Stale is the number of expected agents whose Lease has expired.
	Stale int
	// Waiting is the number of stale agents that are past their grace period and due to be marked.
	Waiting int
	// Unobserved is the number of agents that are not stale, but from which this leader has seen no heartbeat. They may
	// have stopped before it started.
	Unobserved int
	// Recovered is the number of agents marked within the window that have since recovered or were set aside. They do
	// not count as lost.
	Recovered int
	// SetAside counts the part of Agents, Stale and Unobserved whose nodes were taken out of service on purpose.
	SetAside Counts

	Visibility Visibility
}

// Counts are the fields of Observation for a part of the fleet.
type Counts struct{ Agents, Stale, Unobserved int }

// evidence returns the counts that can show an outage. Nodes that were set aside count neither for one nor against one, unless no
// agent at all is heard: too few nodes may be left in service to show it.
func (o Observation) evidence() Counts {
	all := Counts{o.Agents, o.Stale, o.Unobserved}
	if noneHeard := o.Stale+o.Unobserved == o.Agents; noneHeard && o.Agents > o.SetAside.Agents {
		return all
	}
	return Counts{all.Agents - o.SetAside.Agents, all.Stale - o.SetAside.Stale, all.Unobserved - o.SetAside.Unobserved}
}

// Reasons describes the reasons for fleet verdicts. The names are API, because alerts match on them.
var Reasons = reasons.Table{
	{Name: ReasonAgentsHeard, Severity: reasons.Info, Description: "heartbeats are arriving, and every silent agent is marked Unknown", Action: "nothing"},
	{Name: ReasonLimitReached, Severity: reasons.Degraded, Description: "more agents went silent than may be marked Unknown in one window; the rest are waiting",
		Action: "check what the silent nodes have in common; if they are really down and must be marked without delay, override the fleet state with Normal"},
	{Name: ReasonManyStale, Severity: reasons.Fatal, Description: "so many agent Leases expired at once that no agent is marked Unknown",
		Action: "check the network between the nodes and the API server, and the agent DaemonSet; if the nodes are off on purpose, cordon them; if they are really down, override the fleet state with Partial or Normal"},
	{Name: ReasonAPIUnreachable, Severity: reasons.Unknown, Description: "the API server does not respond to the controller, or returns errors",
		Action: "check the API server and the controller's connection to it"},
	{Name: ReasonLeasesForbidden, Severity: reasons.Unknown, Description: "the controller lacks permission to read agent Leases or to renew its watchdog Lease",
		Action: "apply deploy/controller, which contains the RBAC permissions"},
	{Name: ReasonLeasesMissing, Severity: reasons.Unknown, Description: "the Lease namespace is missing or is being deleted",
		Action: "apply deploy/controller, which contains the namespace; agents then recreate their Leases"},
	{Name: ReasonWatchStalled, Severity: reasons.Unknown, Description: "the API server responds, but the controller's Lease watch receives no updates",
		Action: "check the load on the API server and any proxies in front of it; if the problem persists, restart the controller"},
	{Name: ReasonNotOverridden, Severity: reasons.Info, Description: "the fleet state is not overridden", Action: "nothing"},
	{Name: ReasonOverrideExpired, Severity: reasons.Info, Description: "the override in the FleetPolicy has expired", Action: "remove the override, or set a later expiry time"},
	{Name: ReasonOverridden, Severity: reasons.Info, Description: "an operator has overridden the fleet state in the FleetPolicy", Action: "remove the override when it is no longer needed, or let it expire"},
}

// Names of the entries in Reasons.
const (
	ReasonAgentsHeard     = "AgentsHeard"
	ReasonLimitReached    = "LimitReached"
	ReasonManyStale       = "ManyStale"
	ReasonAPIUnreachable  = "APIUnreachable"
	ReasonLeasesForbidden = "LeasesForbidden"
	ReasonLeasesMissing   = "LeasesMissing"
	ReasonWatchStalled    = "WatchStalled"
	ReasonNotOverridden   = "NotOverridden"
	ReasonOverrideExpired = "OverrideExpired"
	ReasonOverridden      = "Overridden"
)
