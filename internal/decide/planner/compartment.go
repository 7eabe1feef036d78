package planner

import (
	"time"

	"github.com/fettle-dev/fettle/internal/reasons"
)

// batchesFailed is the wait in a compartment that has reached its failureThreshold.
var batchesFailed = Wait{Halted, "too many batches failed" + reasons.Plugin.Run("to resume", "retry").Clause()}

// compartmentState holds the state of a compartment during one call to Admit.
type compartmentState struct {
	spec    *Compartment
	batches Batches
	counts  NodeCounts
	// working counts members that occupy a slot. resuming counts members of the current batch that must be admitted
	// again.
	working, resuming int
	// unresolved lists the failed members that still need an operator. Each also occupies a slot.
	unresolved []int
	// unverified counts the Unverified members that cannot be admitted now.
	unverified int
	// succeeded and failed count members of the current batch.
	succeeded, failed int
	// ready lists members that can be admitted. returning lists members that were on hold and can resume.
	ready, returning []int
}

// count adds a member to the counts. free is true if the member has no reason to wait.
func (p *compartmentState) count(i int, m *Member, ignored, free bool) {
	p.counts.Nodes++
	inBatch := p.inCurrentBatch(m)
	switch m.State {
	case Complete:
		p.counts.Complete++
		if inBatch {
			p.succeeded++
		}
	case Failed:
		p.counts.Failed++
		if inBatch {
			p.failed++
		}
		if !ignored && !m.Released && !m.NeedsNoSlot {
			p.unresolved = append(p.unresolved, i)
		}
	case Working:
		switch {
		case m.NeedsNoSlot:
		case free && m.OnHold:
			p.returning = append(p.returning, i)
		case !ignored:
			p.working++
		}
	case Idle:
		switch {
		case free:
			p.ready = append(p.ready, i)
			if p.continuesBatch(m) {
				p.resuming++
			}
		case m.Unverified && !ignored:
			p.unverified++
			p.unresolved = append(p.unresolved, i)
		}
	}
}

func (p *compartmentState) countLost() {
	for i := range p.spec.Lost {
		if p.inCurrentBatch(&p.spec.Lost[i]) {
			p.failed++
		}
	}
}

// continuesBatch reports whether an idle member needs no place in a new batch.
func (p *compartmentState) continuesBatch(m *Member) bool {
	return p.inCurrentBatch(m) || m.Unverified && p.spec.Strategy != nil
}

// inCurrentBatch reports whether a member was admitted in the current batch. It is false if the compartment has no
// strategy.
func (p *compartmentState) inCurrentBatch(m *Member) bool {
	return p.spec.Strategy != nil && p.batches.InCurrentBatch(m)
}

// InCurrentBatch reports whether a member was admitted in the batch that has not been evaluated yet. It compares whole
// seconds, which is what the API server stores. A recreated NodeWright numbers its batches anew, so the first inherits failures.
func (b Batches) InCurrentBatch(m *Member) bool {
	inherited := b.Number == 0 && m.State == Failed && m.Batch > 0
	return (m.Batch == b.Number+1 || inherited) && !m.Picked.Before(b.Began.Truncate(time.Second))
}

// PickTime returns the timestamp for new admissions. It is truncated to seconds, as in API objects, and is never before
// the start of the batches.
func (b Batches) PickTime(now time.Time) time.Time {
	if at := now.Truncate(time.Second); !at.Before(b.Began) {
		return at
	}
	return b.Began
}

// evaluateBatch closes the current batch once all its members have finished, except those on hold. The batch succeeds
// only if the gate is open, and fails as a whole if the gate stays closed for too long. gated reports that the gate
// blocks the batch.
func (p *compartmentState) evaluateBatch() (gated bool) {
	size := p.succeeded + p.failed
	if p.spec.Strategy == nil || p.spec.Frozen || p.working > 0 || p.resuming > 0 || size == 0 {
		return false
	}
	if next := p.spec.Strategy.Evaluate(p.batches, p.succeeded, p.failed); next.Failed || p.spec.Gate == "" {
		p.batches = next
		return false
	}
	if p.spec.Overdue {
		p.batches = p.spec.Strategy.Evaluate(p.batches, 0, size)
	}
	return true
}

// batchSlots returns how many new members may be admitted, and the reason for the others to wait.
func (p *compartmentState) batchSlots() (int, Wait) {
	switch {
	case p.batches.Stopped:
		return 0, batchesFailed
	case p.spec.Strategy == nil:
		return p.freeSlots(), p.slotWait()
	case p.unverified > 0:
		return 0, Wait{Reason: FailedFirst}
	case p.working > 0 || p.resuming > 0:
		return 0, Wait{Reason: Turn}
	}
	return p.spec.Strategy.Next(p.batches, p.counts), Wait{Reason: Turn}
}

// freeSlots returns how many more members may be in progress at the same time.
func (p *compartmentState) freeSlots() int {
	return max(p.counts.Ceiling-p.working-len(p.unresolved), 0)
}

// slotWait returns the Wait for a member that finds no free slot in its compartment.
func (p *compartmentState) slotWait() Wait {
	if len(p.unresolved) > 0 && len(p.unresolved) >= p.counts.Ceiling {
		return Wait{Reason: FailedFirst}
	}
	return Wait{Reason: Turn}
}
