package monitor

import (
	"cmp"
	"time"

	"github.com/fettle-dev/fettle/internal/controller/liveness"
)

// agent is the state of one agent. Only the goroutine of Monitor.Start accesses it.
type agent struct {
	node     string
	hostUID  string // empty while there is no Host
	reported bool
	progress liveness.Progress
	// duration is the Lease duration, and requestedGrace is the grace period that the Lease implies. Both are zero
	// without a Lease.
	duration, requestedGrace time.Duration

	// firstSeen is when the Host was first observed.
	firstSeen time.Time
	history   liveness.History
	// verdict is computed from the history. published and publishedProcess are the values that callers see.
	verdict, published liveness.Verdict
	publishedProcess   Process
	// alreadyUnknown is true if the current silence was already published in the cluster before this leader saw the
	// Host.
	alreadyUnknown bool
	// hasConditions is true if the Node's conditions are the only trace of the agent, because its Lease and Host were
	// both deleted.
	hasConditions bool
	// marked is true while the agent is marked as silent. unrecorded is true until the mark is stored in the watchdog
	// Lease. The mark has no effect until then, because the next leader would not know about it.
	marked, unrecorded bool
	// markedAt is when the agent last counted against the fleet limit.
	markedAt time.Time
	// withheld is true if the agent is unmarked only because too many agents are silent.
	withheld bool
	bucket   bucket
	// restsUntil is zero unless the agent is at restIndex in agenda.resting.
	restsUntil time.Time
	restIndex  int
	// confirming is true while a live read of the Lease is in progress.
	confirming bool
}

func (a *agent) observation() liveness.Observation {
	return liveness.Observation{UID: a.hostUID, Progress: a.progress, Reported: a.reported}
}

// process describes the process that holds the Lease.
func (a *agent) process(limits liveness.Limits) Process {
	return Process{Holder: a.progress.Holder, HeartbeatSeen: a.history.LastChange.After(a.firstSeen) && a.history.HeartbeatSeen, HeartbeatDeadline: a.firstSeen.Add(a.heartbeatTimeout(limits))}
}

// unmark clears the agent's mark.
func (a *agent) unmark() {
	a.marked, a.unrecorded, a.withheld, a.markedAt = false, false, false, time.Time{}
}

// neverAppeared reports whether there is no evidence that the agent ever ran. A Lease or node conditions count as
// evidence, even if the Host was recreated with an empty status.
func (a *agent) neverAppeared() bool { return a.noLeaseOrReport() && !a.hasConditions }

// noLeaseOrReport reports whether neither a Lease nor the Host shows that an agent ran.
func (a *agent) noLeaseOrReport() bool {
	return !a.history.HeartbeatSeen && !a.history.Reported && a.history.Progress == liveness.Progress{}
}

// expected reports whether the agent should be sending heartbeats. Only such agents count toward the fleet verdict.
func (a *agent) expected() bool { return !a.neverAppeared() && !a.alreadyUnknown && !a.marked }

// unobserved reports whether this leader has seen no heartbeat from the agent.
func (a *agent) unobserved() bool {
	return !a.history.HeartbeatSeen || a.history.LastChange.Before(a.firstSeen)
}

func (a *agent) unchangedFor(now time.Time) time.Duration { return now.Sub(a.history.LastChange) }

// leaseDuration returns how long the agent's Lease lasts. Without a Lease, it uses the usual ratio to the grace period.
func (a *agent) leaseDuration(limits liveness.Limits) time.Duration {
	return cmp.Or(a.duration, limits.Grace*4/5)
}

// lateAt returns the earliest time at which the lack of a heartbeat has any effect.
func (a *agent) lateAt(limits liveness.Limits) time.Time {
	wait := min(a.heartbeatTimeout(limits), a.leaseDuration(limits))
	if !a.history.HeartbeatSeen && !a.history.Reported {
		wait = min(wait, limits.StartupGrace)
	}
	return a.history.LastChange.Add(wait)
}

// heartbeatTimeout returns how long the agent may take between two heartbeats.
func (a *agent) heartbeatTimeout(limits liveness.Limits) time.Duration {
	return max(a.requestedGrace, limits.Grace) / 4
}

// missedHeartbeat reports whether the agent has missed a heartbeat. Such agents are included in the checkpoint.
func (a *agent) missedHeartbeat(now time.Time, limits liveness.Limits) bool {
	return a.unchangedFor(now) > a.heartbeatTimeout(limits)
}
