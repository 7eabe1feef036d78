package health

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Record has the open and the recent faults of a host. The zero value is empty. It is not safe for concurrent use.
type Record struct {
	bootID   string
	hardware *fettlev1alpha1.HostHardware
	faults   []Fault
	// suspected are the faults of the latest runs that have not reached their check's threshold. They only collect pods.
	suspected []Fault
	// since is when the record began, or when the latest fault ended that stopped jobs and was dropped.
	since time.Time
	// silences are those of the cluster. The list is never modified.
	silences []fettlev1alpha1.SilencedFault
	// queriesPods is true if the caller queries the kubelet for each of GPUFaults.
	queriesPods bool
	// revision increases with every change of faults or silences.
	revision uint64
}

// Fault is the stored form of an entry of a Record. What its pointers and slices refer to is never modified.
type Fault struct {
	fettlev1alpha1.HostFault
	Verdict Verdict `json:"verdict,omitempty"`
	// Condition is the default condition of the check.
	Condition string `json:"condition,omitempty"`
	// Message is kept for an open fault that closes the node, and KernelLog for a remembered one.
	Message   string    `json:"message,omitempty"`
	KernelLog KernelLog `json:"kernelLog,omitempty"`
	// BootID is the boot in which the check last found the fault, or in which it ended.
	BootID string `json:"bootID,omitempty"`
	// Confirmed is since when the check finds the fault. It is zero after a reboot or the loss of the driver, until the check
	// finds it again.
	Confirmed time.Time `json:"confirmed,omitzero"`
	// Parts is the hardware that the host had during a remembered fault.
	Parts *fettlev1alpha1.Evidence `json:"parts,omitempty"`
	// Occurrence is the latest one of a silenced fault that outlives a reboot.
	Occurrence string `json:"occurrence,omitempty"`
	// AllGPUs is true for an open fault that stops every GPU and names none.
	AllGPUs bool `json:"allGPUs,omitempty"`
	// Holders are those of Pods that still have the GPU.
	Holders []string `json:"holders,omitempty"`
	// isQueried is true once this process has queried the kubelet for the pods, with any result.
	isQueried bool
	// lastFound is when this process last found a silenced fault.
	lastFound time.Time
}

// is reports whether an entry is for a fault.
func (f *Fault) is(other fettlev1alpha1.HostFault) bool {
	return f.Check == other.Check && f.Reason == other.Reason && f.Part == other.Part && f.Silenced == other.Silenced
}

// countsFor reports whether an entry is an open fault of a check, and not silenced.
func (f *Fault) countsFor(check string) bool { return f.Check == check && f.IsOpen() && !f.Silenced }

// isKnown reports whether the host is known to have the fault now.
func (f *Fault) isKnown() bool { return f.Remembered || !f.Confirmed.IsZero() }

// Observation is what a check shows at one time.
type Observation struct {
	// Result is what the check finds.
	Result
	// Partial is true if the check can have faults that Result does not show, although that has a verdict.
	Partial bool
	// Blocker is the reason of the prerequisite that keeps the check from running, or zero.
	Blocker reasons.Reason
}

// Boot sets the boot in which the following observations are made.
func (r *Record) Boot(id string, at time.Time) {
	r.bootID = id
	r.since = cmp.Or(r.since, toSeconds(at).Time)
	r.update(func(f *Fault) {
		if f.IsOpen() && f.BootID != id {
			f.Confirmed = time.Time{}
			f.PodList = ""
			f.isQueried = false
			f.allowRelease(at)
		}
	})
}

// Configure ends the faults of checks that no longer count, and applies lowered severities.
func (r *Record) Configure(checks []Check, at time.Time) {
	r.suspected = nil
	r.update(func(f *Fault) {
		if !f.IsOpen() {
			return
		}
		i := slices.IndexFunc(checks, func(c Check) bool { return c.Name == f.Check && !c.DryRun })
		if i < 0 {
			r.end(f, fettlev1alpha1.FaultReconfigured, at)
			return
		}
		capped := checks[i].Severity.cap(Result{Verdict: f.Verdict}).Verdict
		switch reason := checks[i].reason(f.Reason, f.Verdict); {
		case capped == f.Verdict:
		case reason.ClassAt(reasons.Severity(capped), reason.Grace).StopsJobs():
			f.Verdict = capped
		default:
			r.end(f, fettlev1alpha1.FaultReconfigured, at)
		}
	})
}

// Observe opens the faults that a check finds, and ends those that it shows to be gone.
func (r *Record) Observe(c *Check, o Observation, at time.Time) {
	if c.DryRun {
		return
	}
	found := c.worthRecording(o.Result)
	o.Result = First(found...)
	before := r.revision
	var missed []fettlev1alpha1.HostFault
	r.update(func(f *Fault) {
		if f.countsFor(c.Name) && !o.shows(f) {
			missed = append(missed, f.HostFault)
			r.miss(c, f, o, at)
		}
	})
	for i, one := range found {
		if i > 0 {
			one = c.Severity.cap(one)
		}
		r.open(c, one, at)
	}
	for _, earlier := range missed {
		r.update(func(f *Fault) { f.continueFrom(earlier) })
	}
	if r.revision != before {
		r.followParts(at)
		r.prune(at)
	}
}

// continueFrom dates a fault back to an earlier one whose place it takes on the same part, so that their ticket lasts.
func (f *Fault) continueFrom(earlier fettlev1alpha1.HostFault) {
	isSameKind := f.Class == earlier.Class || f.Class.OfHardware() && earlier.Class.OfHardware()
	isSuccessor := f.countsFor(earlier.Check) && f.Part != "" && f.Part == earlier.Part && isSameKind
	if onset := earlier.Onset(); isSuccessor && onset.Time.Before(f.Onset().Time) {
		f.FaultySince = &onset
	}
}

// worthRecording returns a result, and the hidden ones that a technician needs or that the reboot for the worse one would erase.
func (c *Check) worthRecording(r Result) (kept []Result) {
	for i, one := range r.All() {
		reason := c.reason(one.Reason, one.Verdict)
		lasts := reason.OutlivesReboot || reason.Class == reasons.NeedsVisit && !one.NoVisit
		if i == 0 || lasts && one.Reason != r.Reason {
			kept = append(kept, one)
		}
	}
	return kept
}

// isFault reports whether a result is a fault of the host.
func (r Result) isFault() bool {
	failing := r.Verdict == Fatal || r.Verdict == Degraded
	return failing && r.hasFinding()
}

// hasFinding reports whether a result shows a fault or its absence.
func (r Result) hasFinding() bool {
	return r.Verdict != Unknown && !r.Inconclusive && r.Reason != ReasonSlow && r.Reason != ReasonFlapping
}

// parts returns the value of HostFault.Part for each fault of a result.
func (r Result) parts() []string {
	if r.Subjects == "" {
		return []string{""}
	}
	return r.Subjects.List()
}

func (r Result) shows(f *Fault) bool {
	return r.isFault() && r.Reason == f.Reason && slices.Contains(r.parts(), f.Part) || r.Hidden != nil && r.Hidden.shows(f)
}

// open records each fault of a result.
func (r *Record) open(c *Check, found Result, at time.Time) {
	if !found.isFault() {
		return
	}
	reason := c.reason(found.Reason, found.Verdict)
	for _, part := range found.parts() {
		f := r.entry(fettlev1alpha1.HostFault{Check: c.Name, Reason: found.Reason, Part: part, Start: toSeconds(at)})
		before := *f
		f.Codes = found.Codes.of(part)
		if before.Remembered { // the check no longer finds the codes of an earlier boot
			f.Codes = mergeCodes(before.Codes, f.Codes)
		}
		f.Verdict = found.Verdict
		f.Condition = c.DefaultCondition
		f.BootID = r.bootID
		if f.Confirmed.IsZero() || f.Confirmed.After(at) { // the clock can be set back
			f.Confirmed = wallTime(at)
		}
		f.Class = reason.ClassAt(reasons.Severity(found.Verdict), at.Sub(f.Confirmed))
		if found.NoVisit {
			f.Class = reasons.ForInformation
		}
		if before.Class == reasons.ForInformation && f.Class == reasons.NeedsVisit { // its ticket waits from now
			f.Start = toSeconds(at)
		}
		f.Remembered = (reason.OutlivesReboot || found.Remembered) && f.Class.StopsJobs()
		if found.Remembered {
			f.allowRelease(at)
		} else {
			f.ReleaseID = ""
		}
		f.AllGPUs = c.stopsAllGPUs(reason, part)
		r.adoptPods(f)
		if reason.ClosesAs(f.Class) {
			f.Message = Normalise(found.Message)
		}
		if f.Remembered {
			f.KernelLog = found.KernelLog
		}
		if !f.Equal(before) {
			r.revision++
		}
	}
}

// entry returns the open entry for a fault. A repeat reopens the earlier entry, unless that was for another part.
func (r *Record) entry(found fettlev1alpha1.HostFault) *Fault {
	for i := range slices.Backward(r.faults) {
		f := &r.faults[i]
		if !f.is(found) {
			continue
		}
		if f.IsOpen() {
			return f
		}
		if f.EndedBy == fettlev1alpha1.FaultPartReplaced || r.hasOtherPart(f) {
			break
		}
		found.FirstStart = cmp.Or(f.FirstStart, new(f.Start))
		found.Repeats = f.Repeats + 1
		*f = Fault{HostFault: found}
		return f
	}
	r.faults = append(r.faults, Fault{HostFault: found})
	return &r.faults[len(r.faults)-1]
}

// miss handles an open fault that its check does not show. A check reports only its worst reason, which can hide a milder one.
func (r *Record) miss(c *Check, f *Fault, o Observation, at time.Time) {
	own := c.reason(f.Reason, f.Verdict)
	var shown reasons.Reason
	if o.isFault() {
		shown = c.reason(o.Reason, o.Verdict)
	}
	complete := o.hasFinding() && !o.Partial
	switch {
	case f.Remembered && own.OutlivesReboot:
		if complete {
			f.allowRelease(at)
		}
	case !complete, shown.Urgency() > own.Urgency(), shown.Driver == reasons.DriverAbsent && own.Driver == "":
		driverStopped := o.Blocker.Name != "" && own.Driver != ""
		if driverStopped || cmp.Or(o.Blocker, shown).Driver == reasons.DriverAbsent {
			f.Confirmed = time.Time{} // its taint could keep the driver's pod off the node
		}
	case shown.Name != own.Name && shown.Urgency() == own.Urgency():
		r.end(f, fettlev1alpha1.FaultSuperseded, at)
	case f.BootID != r.bootID:
		r.end(f, fettlev1alpha1.FaultRebooted, at)
	default:
		r.end(f, fettlev1alpha1.FaultRecovered, at)
	}
}

// allowRelease marks a remembered fault that its check no longer finds. The ID is new each time, so that an old release never
// ends a later occurrence.
func (f *Fault) allowRelease(at time.Time) {
	if f.Remembered && f.ReleaseID == "" {
		sum := sha256.Sum256(fmt.Appendln(nil, f.Check, f.Reason, f.Part, f.BootID, f.Repeats, at.UnixNano()))
		f.ReleaseID = hex.EncodeToString(sum[:6])
	}
}

// Release ends the selected remembered faults that are silenced, or that their checks no longer find, and returns them.
func (r *Record) Release(selected func(fettlev1alpha1.HostFault) bool, at time.Time) (ended []fettlev1alpha1.HostFault) {
	r.update(func(f *Fault) {
		if f.ReleaseID == "" || !selected(f.HostFault) {
			return
		}
		if f.Silenced { // the entry keeps the occurrence quiet, which the check may still find
			f.forget()
		} else {
			r.end(f, fettlev1alpha1.FaultReleased, at)
		}
		ended = append(ended, f.HostFault)
	})
	return ended
}

func (r *Record) end(f *Fault, how fettlev1alpha1.FaultEnd, at time.Time) {
	*f = Fault{HostFault: f.HostFault, BootID: r.bootID}
	f.End = new(toSeconds(at))
	f.EndedBy = how
	f.FaultySince = nil
	f.Pods = slices.Clone(f.Pods[:min(len(f.Pods), maxEndedPods)])
	f.PodList = ""
	f.forget()
}

// forget drops what an entry has only while it is remembered.
func (f *Fault) forget() {
	f.Remembered = false
	f.ReleaseID = ""
	f.Parts = nil
	f.Message = ""
	f.KernelLog = ""
}

// update calls change for each entry.
func (r *Record) update(change func(*Fault)) {
	for i := range r.faults {
		before := r.faults[i]
		change(&r.faults[i])
		if !r.faults[i].Equal(before) {
			r.revision++
		}
	}
}

func toSeconds(t time.Time) metav1.Time { return metav1.NewTime(t.UTC().Truncate(time.Second)) }

// reason returns the declaration of a reason. One that a user has named has only the severity of its verdict.
func (c *Check) reason(name string, verdict Verdict) reasons.Reason {
	if c.Reasons.Has(name) {
		return c.Reasons.Find(name)
	}
	return reasons.Reason{Name: name, Severity: reasons.Severity(verdict)}
}

// Equal reports whether two entries are stored and published alike. It runs for each entry after each check run.
func (f Fault) Equal(o Fault) bool {
	return f.HostFault.Equal(o.HostFault) && f.Verdict == o.Verdict && f.Condition == o.Condition && f.Message == o.Message &&
		f.KernelLog == o.KernelLog && f.BootID == o.BootID && f.Confirmed.Equal(o.Confirmed) && f.Parts == o.Parts &&
		f.Occurrence == o.Occurrence && f.AllGPUs == o.AllGPUs && f.isQueried == o.isQueried && slices.Equal(f.Holders, o.Holders)
}
