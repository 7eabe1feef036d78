package health

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/text"
)

// Limits of a Record.
const (
	// MaxFaults and MaxFaultBytes limit the published list. The first matches the Host CRD.
	MaxFaults     = 64
	MaxFaultBytes = 8 << 10
	// maxStoredFaults limits the open faults too, because a check can keep naming new subjects.
	maxStoredFaults = 256
	// faultRetention is how long an ended fault is kept. It is dropped with a later change, so that it causes no write.
	faultRetention = 31 * 24 * time.Hour
)

// ClearFaultsCommand ends remembered faults on the host.
const ClearFaultsCommand = "nodeagent clear-faults"

// Apply returns the state of a check with its class. A remembered fault takes the place of any result that is not worse.
func (r *Record) Apply(c *Check, state CheckState) CheckState {
	state.Class = c.reason(state.Reason, state.Verdict).ClassAt(reasons.Severity(state.Verdict), 0)
	if state.Class == reasons.NeedsVisit { // the record decides, because a restored result lacks NoVisit
		state.Class = reasons.ForInformation
	}
	for i := range r.faults {
		f := &r.faults[i]
		if !f.countsFor(c.Name) {
			continue
		}
		heldByFlapping := state.Reason == ReasonFlapping && state.Verdict == f.Verdict
		switch {
		case f.Remembered && f.Reason == state.Reason && state.Verdict != OK: // a passing check has the reason of its silenced fault
			state.Result = state.only(append(state.faults(c.Name), f.HostFault)...)
		case f.Remembered && badness(f.Verdict) >= badness(state.Verdict):
			state.Result = f.result()
			state.Since = f.Start.Time
			state.Class = f.Class
		case f.Class.StopsJobs() && (f.Reason == state.Reason || heldByFlapping), f.Class == reasons.NeedsVisit && f.Reason == state.Reason:
			state.Class = f.Class
		}
	}
	return state
}

// result returns an open fault as the result of its check.
func (f *Fault) result() Result {
	message := f.Message
	if f.ReleaseID != "" {
		hint := "; remembered, because a reboot does not cure it; after the repair, run: " + ClearFaultsCommand + " " + f.Check
		message = text.Truncate(message, MaxMessage-len(hint)) + hint
	}
	return Result{Verdict: f.Verdict, Reason: f.Reason, Message: message, KernelLog: f.KernelLog}.only(f.HostFault)
}

// Cause returns the fault with which a check sets a closing condition to False. Of several, it prefers the reason that the
// check reports.
func (r *Record) Cause(c *Check, condition string, state CheckState) (cause Result, found bool) {
	for i := range r.faults {
		f := &r.faults[i]
		present := f.isKnown() || f.IsOpen() && state.Reason == ReasonFlapping
		if f.Check != c.Name || !present {
			continue
		}
		if reason := c.reason(f.Reason, f.Verdict); !reason.ClosesAs(f.Class) || reason.ClosingCondition(c.DefaultCondition) != condition {
			continue
		}
		if f.Reason == state.Reason || state.Reason == ReasonFlapping {
			return state.Result, true
		}
		cause = f.result()
		found = true
	}
	return cause, found
}

// List returns the most important faults that fit into MaxFaults and MaxFaultBytes, in that order. Their pods get the space
// that is left, but ended faults leave space for the pods that have a faulty GPU now.
func (r *Record) List() (list []fettlev1alpha1.HostFault) {
	free := MaxFaultBytes - len("[]")
	ranked := r.ranked()
	forHolders := 0
	for _, f := range ranked {
		if f.IsOpen() && len(f.Holders) > 0 {
			forHolders += len(`"pods":,`) + sizeInList(f.Holders)
		}
		bare := f.HostFault
		bare.Pods = nil
		if r.awaitsPods(f) {
			bare.PodList = fettlev1alpha1.PodsPending
		}
		size := sizeInList(bare)
		if size > free || !f.IsOpen() && size > free-forHolders || len(list) == MaxFaults {
			break
		}
		free -= size
		list = append(list, bare)
	}
	for i, pods := range fitPods(ranked[:len(list)], free) {
		list[i].Pods = pods
		isMissing := func(pod string) bool { return !slices.Contains(pods, pod) }
		if slices.ContainsFunc(ranked[i].Holders, isMissing) {
			list[i].PodList = ""
		}
	}
	return list
}

// sizeInList returns the bytes that an item adds to a JSON array.
func sizeInList(item any) int {
	encoded, _ := json.Marshal(item) // API types always encode
	return len(encoded) + len(",")
}

// Since returns the time since which List has every fault that has stopped jobs. listed is its length.
func (r *Record) Since(listed int) time.Time {
	since := r.since
	for _, f := range r.ranked()[listed:] {
		since = f.completeWithout(since)
	}
	return since
}

// completeWithout returns since when a list is complete after it has lost this entry.
func (f *Fault) completeWithout(since time.Time) time.Time {
	if f.Class.StopsJobs() && !f.IsOpen() && f.End.After(since) {
		return f.End.Time
	}
	return since
}

// ranked returns the entries by importance: open before ended, then by class, and then the latest first.
func (r *Record) ranked() []*Fault {
	all := make([]*Fault, len(r.faults))
	for i := range r.faults {
		all[i] = &r.faults[i]
	}
	slices.SortStableFunc(all, func(a, b *Fault) int {
		return cmp.Or(
			trueFirst(a.IsOpen(), b.IsOpen()),
			trueFirst(a.Remembered, b.Remembered),
			trueFirst(a.Class.OfHardware(), b.Class.OfHardware()),
			trueFirst(a.Class.StopsJobs(), b.Class.StopsJobs()),
			trueFirst(a.Class == reasons.NeedsVisit, b.Class == reasons.NeedsVisit),
			b.Start.Compare(a.Start.Time),
		)
	})
	return all
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// prune drops the old entries, and the least important ones beyond the limits.
func (r *Record) prune(at time.Time) {
	for rank, f := range r.ranked() {
		outdated := !f.IsOpen() && (rank >= MaxFaults || at.Sub(f.End.Time) > faultRetention)
		if outdated || rank >= maxStoredFaults {
			r.since = f.completeWithout(r.since)
			*f = Fault{}
		}
	}
	r.faults = slices.DeleteFunc(r.faults, func(f Fault) bool { return f.Equal(Fault{}) })
}
