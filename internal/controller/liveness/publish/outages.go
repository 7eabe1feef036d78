package publish

import (
	"sync"
	"time"
)

// outageTracker records what was written for each silent agent. An agent may recover before the controller sees its
// Lease renewal, and its report must not be overwritten with Unknown right away.
type outageTracker struct {
	mu     sync.Mutex
	byNode map[string]*outage // guarded by mu
}

type outage struct {
	// since is when the outage started. It is zero while the agent is alive.
	since time.Time
	// nodeMarked and hostMarked are true once the Node and the Host, respectively, show this outage.
	nodeMarked, hostMarked bool
	// hadAgent is true if an agent reported before the outage.
	hadAgent bool
	// eventPending is true after a failed write to the node. The write may have succeeded with its response lost, and
	// no event was emitted.
	eventPending bool
	// mismatchSince is when the Node or Host started to contradict the verdict, or zero.
	mismatchSince time.Time
	// overdue is the start of the last outage that the Host was marked overdue for.
	overdue time.Time
}

// overdueShown reports whether the Host was already marked for this outage. An agent that runs but cannot renew its Lease
// overwrites the mark, and a second one would start a loop of writes.
func (s *outageTracker) overdueShown(node string, since time.Time) (shown bool) {
	s.withOutage(node, func(p *outage) { shown = p.overdue.Equal(since) })
	return shown
}

func (s *outageTracker) recordOverdue(node string, since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.get(node).overdue = since
}

// markDelay returns how long to wait before writing Unknown; 0 means now. If an earlier Unknown has disappeared, the
// agent overwrote it and should renew its Lease soon. Unknown is then written again only after another grace period.
func (s *outageTracker) markDelay(node string, since time.Time, nodeNeedsMark, hostNeedsMark bool, grace time.Duration, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.get(node)
	if !p.since.Equal(since) {
		*p = outage{since: since}
	}
	if overwritten := nodeNeedsMark && p.nodeMarked || hostNeedsMark && p.hostMarked; !overwritten {
		p.mismatchSince = time.Time{}
		p.nodeMarked = p.nodeMarked || !nodeNeedsMark
		p.hostMarked = p.hostMarked || !hostNeedsMark // already marked, possibly by the previous leader
		return 0
	}
	if p.mismatchSince.IsZero() {
		p.mismatchSince = now
	}
	if wait := p.mismatchSince.Add(grace).Sub(now); wait > 0 {
		return wait
	}
	*p = outage{since: since, hadAgent: p.hadAgent}
	return 0
}

// nudgeDelay returns how long to wait before nudging a live agent. 0 means now, and a negative value means that no
// nudge is needed.
func (s *outageTracker) nudgeDelay(node string, stale bool, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !stale {
		delete(s.byNode, node)
		return -1
	}
	p := s.get(node)
	if !p.since.IsZero() || p.mismatchSince.IsZero() {
		*p = outage{mismatchSince: now}
	}
	if wait := p.mismatchSince.Add(nudgeAfter).Sub(now); wait > 0 {
		return wait
	}
	p.mismatchSince = now
	return 0
}

func (s *outageTracker) recordHadAgent(node string) {
	s.withOutage(node, func(p *outage) { p.hadAgent = true })
}
func (s *outageTracker) recordFailedWrite(node string) {
	s.withOutage(node, func(p *outage) { p.eventPending = true })
}
func (s *outageTracker) recordNodeMarked(node string) {
	s.withOutage(node, func(p *outage) {
		p.nodeMarked = true
		p.eventPending = false
	})
}
func (s *outageTracker) recordHostMarked(node string) {
	s.withOutage(node, func(p *outage) { p.hostMarked = true })
}

func (s *outageTracker) withOutage(node string, mark func(*outage)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.byNode[node]; p != nil {
		mark(p)
	}
}

// isEventPending reports whether the event for this outage is still due because the response to the node write was
// lost.
func (s *outageTracker) isEventPending(node string) (unsure bool) {
	s.withOutage(node, func(p *outage) { unsure = p.eventPending })
	return unsure
}

// finish ends the outage of an agent that has recovered. It reports whether the agent had reported before and its node
// was marked.
func (s *outageTracker) finish(node string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.byNode[node]
	if p == nil || p.since.IsZero() {
		return false
	}
	delete(s.byNode, node)
	return p.nodeMarked && p.hadAgent
}

func (s *outageTracker) forget(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byNode, node)
}

// get returns the node's outage and creates it if necessary. The caller must hold mu.
func (s *outageTracker) get(node string) *outage {
	if s.byNode == nil {
		s.byNode = map[string]*outage{}
	}
	p := s.byNode[node]
	if p == nil {
		p = &outage{}
		s.byNode[node] = p
	}
	return p
}
