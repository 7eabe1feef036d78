package health

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Snapshot is the state that must survive a restart. It omits checks that have nothing to save.
//
// It does not include counts of consecutive runs: they restart from zero, and an unsettled check runs again soon. It
// also omits the time of the last run, so that a host on which nothing changes causes no writes.
type Snapshot struct {
	// BootID identifies the boot in which the snapshot was taken.
	BootID string `json:"bootID"`
	// BootTime is when that boot began, by the wall clock that the other times refer to. It is zero if unknown.
	BootTime time.Time    `json:"bootTime,omitzero"`
	Checks   []SavedCheck `json:"checks,omitempty"`
	Faults   []Fault      `json:"faults,omitempty"`
	// FaultsSince is since when Faults is complete.
	FaultsSince time.Time `json:"faultsSince,omitzero"`
	// Silences are those of the cluster. After a reboot, the checks run before the API server is reachable.
	Silences []fettlev1alpha1.SilencedFault `json:"silences,omitempty"`
}

// SavedCheck is the saved state of one check. Times are wall-clock times in UTC. Each is paired with the age of the
// boot at that time (see Boot), which is zero if unknown.
type SavedCheck struct {
	Check      string `json:"check"`
	Condition  string `json:"condition"`
	Definition string `json:"definition,omitempty"`
	// Verdict and Reason are the last reported values. Verdict is empty if nothing was reported. Message is saved only
	// for a failing check.
	Verdict Verdict `json:"verdict,omitempty"`
	Reason  string  `json:"reason,omitempty"`
	Message string  `json:"message,omitempty"`
	// Subjects, Codes and KernelLog belong to the last reported result.
	Subjects  Subjects  `json:"subjects,omitempty"`
	Codes     Codes     `json:"codes,omitempty"`
	KernelLog KernelLog `json:"kernelLog,omitempty"`
	// Since is when the check reached this verdict and reason. Worsened is when its verdict last got worse.
	Since       time.Time     `json:"since,omitzero"`
	SinceAge    time.Duration `json:"sinceAge,omitzero"`
	Worsened    time.Time     `json:"worsened,omitzero"`
	WorsenedAge time.Duration `json:"worsenedAge,omitzero"`
	// Found is the outcome of the check's runs, if it differs from the reported one.
	Found Finding `json:"found,omitzero"`
	// Exempt is true if the next change of the verdict does not count as flapping.
	Exempt bool `json:"exempt,omitempty"`
	// Latch is a fatal verdict that can clear only after a reboot.
	Latch *Latch `json:"latch,omitempty"`
	// Changes are the recent verdict changes, oldest first. There are at most as many as the flapping threshold.
	Changes []Change `json:"changes,omitempty"`
	// Flapping is the result at which a flapping check is held.
	Flapping *SavedResult `json:"flapping,omitempty"`
	// Fault and ServiceFault are the faults of hardware in a snapshot from before 0.5.0, which has no Faults.
	Fault        SavedResult `json:"fault,omitzero"`
	ServiceFault SavedResult `json:"serviceFault,omitzero"`
}

// Finding is a verdict with its reason.
type Finding struct {
	Verdict Verdict `json:"verdict"`
	Reason  string  `json:"reason"`
}

// SavedResult is the stored form of a failing Result.
type SavedResult struct {
	Verdict Verdict `json:"verdict"`
	Reason  string  `json:"reason"`
	Message string  `json:"message"`
}

// Latch is a fatal finding and the boot in which it was last observed.
type Latch struct {
	Reason    string    `json:"reason"`
	Message   string    `json:"message"`
	BootID    string    `json:"bootID"`
	Subjects  Subjects  `json:"subjects,omitempty"`
	Codes     Codes     `json:"codes,omitempty"`
	KernelLog KernelLog `json:"kernelLog,omitempty"`
}

// LostLatch is a latched fault that was discarded without a reboot, because its check was removed, redefined or no
// longer latches.
type LostLatch struct {
	Check, Condition string
	Latch
}

// Change records the time of a verdict change and the previous finding.
type Change struct {
	At   time.Time     `json:"at"`
	Age  time.Duration `json:"age,omitzero"` // age of the boot, as in SavedCheck
	From Finding       `json:"from"`
}

// fingerprint is the saved part of a checkTracker in comparable form.
type fingerprint struct {
	reported        Result
	since, worsened time.Time
	found           Finding
	exempt          bool
	worst           Result
	latched         bool
	latch           Latch
	changes         int
	lastChange      time.Time
}

func (s *checkTracker) fingerprint() fingerprint {
	m := fingerprint{reported: s.reported, since: s.since, worsened: s.worsened, found: s.found, exempt: s.exempt, worst: s.worst, latched: s.latched, latch: s.latch, changes: len(s.changes)}
	if badness(m.reported.Verdict) == 0 {
		m.reported.Message, m.reported.Subjects = "", ""
		m.reported.Codes = ""
		m.reported.KernelLog = ""
	}
	if m.changes > 0 {
		m.lastChange = s.changes[m.changes-1].At
	}
	return m
}

// Revision returns a counter that increases whenever the result of Snapshot changes.
func (e *Engine) Revision() uint64 { return e.revision }

// Snapshot returns the state to pass to Restore in the next process. The result shares no memory with the engine.
func (e *Engine) Snapshot() Snapshot {
	snapshot := Snapshot{
		BootID: e.boot.id, BootTime: e.boot.wallStart,
		Faults: slices.Clone(e.record.faults), FaultsSince: e.record.since, Silences: slices.Clone(e.record.silences),
	}
	for i, c := range e.checks {
		if r, ok := e.trackers[i].save(c, e.boot); ok {
			snapshot.Checks = append(snapshot.Checks, r)
		}
	}
	return snapshot
}

func (s *checkTracker) save(c Check, boot boot) (SavedCheck, bool) {
	m := s.fingerprint()
	r := SavedCheck{
		Check: c.Name, Condition: c.Condition, Definition: c.Definition,
		Verdict: m.reported.Verdict, Reason: m.reported.Reason, Message: m.reported.Message, Subjects: m.reported.Subjects, KernelLog: m.reported.KernelLog,
		Codes: m.reported.Codes, Since: wallTime(m.since), SinceAge: boot.ageAt(m.since), Exempt: m.exempt && badness(m.found.Verdict) > 0,
	}
	if badness(r.Verdict) > 0 {
		r.Worsened, r.WorsenedAge = wallTime(m.worsened), boot.ageAt(m.worsened)
	}
	if m.found != (Finding{Verdict: m.reported.Verdict, Reason: m.reported.Reason}) {
		r.Found = m.found
	}
	if m.latched {
		r.Latch = &m.latch
	}
	if s.flaps() {
		r.Flapping = &SavedResult{Verdict: m.worst.Verdict, Reason: m.worst.Reason, Message: m.worst.Message}
	}
	for _, change := range s.changes {
		r.Changes = append(r.Changes, Change{At: wallTime(change.At), Age: boot.ageAt(change.At), From: change.From})
	}
	return r, r.Verdict != "" || m.found.Verdict != "" || m.latched || len(r.Changes) > 0
}

func wallTime(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return t.UTC().Truncate(time.Millisecond)
}

// Restore loads the state that an earlier process saved. Call it before the first run, even with an empty snapshot,
// because it also sets the engine's boot.
//
// A fatal or unknown verdict from the same boot is reported until new runs reach a threshold. An ok or degraded check
// is pending, because those verdicts are never reported without a run. A failing check from another boot is also
// pending, unless it is latched, within MinHold or flapping. A latch from another boot remains until runs in this boot
// settle on ok, degraded or not applicable. State saved for a different definition or condition is dropped, and Restore
// returns the latched faults that this discards.
//
// If the wall clock was changed within the same boot, times are derived from the age of the boot. Times from another
// boot that are later than at count as at.
func (e *Engine) Restore(snapshot Snapshot, this Boot, at time.Time) (lost []LostLatch) {
	e.boot = bootAt(this, at)
	loader := restorer{at: at, sameBoot: snapshot.BootID == this.ID, age: this.Age}
	for _, r := range snapshot.Checks {
		if r.Latch != nil && !e.keepsLatch(r.Check, r.Condition, r.Definition) {
			lost = append(lost, LostLatch{Check: r.Check, Condition: r.Condition, Latch: *r.Latch})
		}
		i, ok := e.index[r.Check]
		if !ok || e.checks[i].Condition != r.Condition || e.checks[i].Definition != r.Definition {
			continue
		}
		e.trackers[i] = loader.restoreTracker(&e.checks[i], r)
	}
	e.restoreRecord(snapshot, at)
	e.applySilences(at)
	e.settle(at)
	e.revision++
	return lost
}

// restorer converts saved state at one point in time.
type restorer struct {
	at       time.Time
	sameBoot bool
	age      time.Duration // age of the current boot, or zero if unknown
}

// restoreTracker rebuilds the tracker of a check from its saved state.
func (e restorer) restoreTracker(c *Check, r SavedCheck) checkTracker {
	at, sameBoot := e.at, e.sameBoot
	s := checkTracker{
		lastCompleted: at, since: e.rebase(r.Since, r.SinceAge), worsened: e.rebase(r.Worsened, r.WorsenedAge), found: r.Found,
		reported: c.Severity.cap(Result{Verdict: r.Verdict, Reason: r.Reason, Message: Normalise(r.Message), Subjects: r.Subjects, Codes: r.Codes, KernelLog: r.KernelLog}),
	}
	if !known(s.reported.Verdict) {
		s.reported, s.since = Result{}, time.Time{}
	}
	if s.found.Verdict == "" {
		s.found = Finding{Verdict: s.reported.Verdict, Reason: s.reported.Reason}
	}
	s.exempt = r.Exempt || c.exemptsFromFlapping(Result{Verdict: s.found.Verdict, Reason: s.found.Reason})
	if sameBoot {
		s.lastSettled = s.found.Verdict
	}
	if r.Latch != nil && c.Clearing == ClearByReboot {
		s.latched, s.latch = true, *r.Latch
		s.latch.Message = Normalise(s.latch.Message)
	}
	for _, change := range r.Changes {
		if known(change.From.Verdict) {
			s.changes = append(s.changes, Change{At: e.rebase(change.At, change.Age), From: change.From})
		}
	}
	slices.SortStableFunc(s.changes, func(a, b Change) int { return a.At.Compare(b.At) })
	if r.Flapping != nil && known(r.Flapping.Verdict) && len(s.changes) > 0 && at.Sub(s.changes[len(s.changes)-1].At) < c.Flapping.Within {
		s.worst = Result{Verdict: r.Flapping.Verdict, Reason: ReasonFlapping, Message: Normalise(r.Flapping.Message), Subjects: r.Subjects}
	}
	s.restoreMessage(at)
	bad := s.reported.Verdict == Fatal || s.reported.Verdict == Unknown
	s.decided = bad && (sameBoot || s.pinned(c, at))
	switch {
	case sameBoot && bad && !s.latched && badness(s.found.Verdict) > badness(Degraded):
		r := Result{Verdict: s.found.Verdict, Reason: s.found.Reason}
		if r.Reason == s.reported.Reason {
			r = s.reported
		}
		s.runs = settledAs(r, s.since)
	case !sameBoot && !s.decided:
		s.reported, s.since, s.worsened = Result{}, time.Time{}, time.Time{}
	case !sameBoot && !s.latched && s.worst.Verdict == s.reported.Verdict:
		s.reported = s.worst // a reason from before the reboot must not start another repair
	}
	return s
}

// restoreMessage seeds the message stabilizer with the saved message, provided that the message belongs to the current
// finding.
func (s *checkTracker) restoreMessage(at time.Time) {
	message := s.reported.Message
	switch {
	case s.latched:
		message = s.latch.Message
	case s.found != Finding{Verdict: s.reported.Verdict, Reason: s.reported.Reason}:
		return
	}
	if badness(s.found.Verdict) > 0 {
		s.stabilized = s.found
		s.stabilizer.Stabilize(message, at)
		s.stabilizer.changed = true // it may have changed already; a restart must not allow another immediate update
	}
}

func known(v Verdict) bool { return v == Unknown || verdictIndex(v) != verdictIndex(Unknown) }

// clockTolerance is how far the wall clock and the age of the boot may differ when the clock was not changed. The two
// are not read at the same instant.
const clockTolerance = time.Second

// rebase converts a saved wall-clock time and boot age to a time on the clock of e.at. It uses the wall-clock time if
// the two agree, so that saved times stay the same to the millisecond.
func (e restorer) rebase(t time.Time, age time.Duration) time.Time {
	if t.IsZero() {
		return t
	}
	ago := e.at.Sub(t)
	if e.sameBoot && e.age != 0 && age != 0 && (ago-(e.age-age)).Abs() > clockTolerance {
		ago = e.age - age
	}
	return e.at.Add(-max(ago, 0))
}
