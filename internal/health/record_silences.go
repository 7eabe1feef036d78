package health

import (
	"cmp"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// silencedLinger is how long a silenced fault must be gone before its entry ends, so that one that flickers causes no writes.
const silencedLinger = 10 * time.Minute

// SilencedPrefix starts the message of a check whose faults are all silenced.
const SilencedPrefix = "silenced: "

// IsSilenced reports whether a check passes only because of silences.
func (r Result) IsSilenced() bool {
	return r.Verdict == OK && strings.HasPrefix(r.Message, SilencedPrefix)
}

// SetSilences replaces the silences that come from the cluster, and reports whether they have changed. Call EndSilenced next.
func (r *Record) SetSilences(silences []fettlev1alpha1.SilencedFault) (changed bool) {
	if slices.EqualFunc(r.silences, silences, fettlev1alpha1.SilencedFault.Equal) {
		return false
	}
	r.silences = slices.Clone(silences)
	r.revision++
	return true
}

func (r *Record) hasSilence(c *Check, f fettlev1alpha1.HostFault, at time.Time) bool {
	covers := func(s fettlev1alpha1.SilencedFault) bool { return s.IsActive(at) && s.Matches(f) }
	return slices.ContainsFunc(r.silences, covers) || slices.ContainsFunc(c.Silences, covers)
}

// EndSilenced ends the open faults of a check that silences cover, and reports whether there were any. A fault that has other codes
// too keeps those. A remembered one moves to its silenced entry.
func (r *Record) EndSilenced(c *Check, at time.Time) (ended bool) {
	var remembered []Fault
	r.update(func(f *Fault) {
		if !f.countsFor(c.Name) {
			return
		}
		silenced, counted := f.Split(func(one fettlev1alpha1.HostFault) bool { return r.hasSilence(c, one, at) })
		ended = ended || silenced != nil
		if silenced != nil && f.Remembered && c.reason(f.Reason, f.Verdict).OutlivesReboot {
			remembered = append(remembered, f.withCodes(silenced.Codes))
		}
		if counted == nil {
			r.end(f, fettlev1alpha1.FaultSilenced, at)
			return
		}
		f.Codes = counted.Codes
	})
	for _, f := range remembered {
		r.moveMemory(f, fettlev1alpha1.ClassForInformation, at)
	}
	return ended
}

func (f Fault) withCodes(codes fettlev1alpha1.FaultCodes) Fault {
	f.Codes = codes
	return f
}

// moveMemory continues a remembered fault in its silenced entry, or a silenced one in the entry that counts.
func (r *Record) moveMemory(from Fault, class fettlev1alpha1.FaultClass, at time.Time) {
	f := r.entry(fettlev1alpha1.HostFault{Check: from.Check, Reason: from.Reason, Part: from.Part, Start: toSeconds(at), Silenced: !from.Silenced})
	f.Codes = mergeCodes(f.Codes, from.Codes)
	if !f.Remembered {
		f.Class = class
		f.Serial = from.Serial
		f.Verdict = from.Verdict
		f.Condition = from.Condition
		f.Message = from.Message
		f.KernelLog = from.KernelLog
		f.Parts = from.Parts
		f.BootID = from.BootID
		f.Remembered = true
		f.allowRelease(at)
	}
	r.revision++
}

// resumeRemembered lets the remembered faults of a check count again whose silence has ended.
func (r *Record) resumeRemembered(c *Check, at time.Time) {
	for i := range r.faults {
		f := &r.faults[i]
		if !f.Silenced || !f.Remembered || f.Check != c.Name {
			continue
		}
		silenced, counted := f.Split(func(one fettlev1alpha1.HostFault) bool { return r.hasSilence(c, one, at) })
		if counted == nil {
			continue
		}
		memory := f.withCodes(counted.Codes)
		if silenced == nil {
			r.end(f, fettlev1alpha1.FaultSuperseded, at)
		} else {
			f.Codes = silenced.Codes
		}
		reason := c.reason(memory.Reason, memory.Verdict)
		r.moveMemory(memory, reason.ClassAt(reasons.Severity(memory.Verdict), reason.Grace), at)
	}
}

// isSilenced reports whether one fault of a result is only information. A fault that outlives a reboot stays so if it was released
// during its silence, until it occurs again: its check finds the old occurrence for the rest of the boot.
func (r *Record) isSilenced(c *Check, found Result, fault fettlev1alpha1.HostFault, at time.Time) bool {
	fault.Silenced = true
	wasSilenced := func(f Fault) bool {
		sameOccurrence := f.Occurrence != "" && f.BootID == r.bootID && f.Occurrence == found.Occurrences.of(fault.Part)
		return sameOccurrence && !f.Remembered && f.is(fault) && f.hasCodes(fault.Codes) && !r.hasOtherPart(&f)
	}
	return r.hasSilence(c, fault, at) || slices.ContainsFunc(r.faults, wasSilenced)
}

// hasCodes reports whether an entry has all of these codes. A stored one without codes stands for all.
func (f *Fault) hasCodes(codes fettlev1alpha1.FaultCodes) bool {
	return len(f.Codes) == 0 || len(mergeCodes(f.Codes, codes)) == len(f.Codes)
}

// presentSerial returns the serial number of the part that a fault names. Until the hardware has been read, that is the one that
// its silenced entry has, so that a restart of the agent does not interrupt a silence.
func (r *Record) presentSerial(fault fettlev1alpha1.HostFault) string {
	if r.hardware != nil {
		return r.serialOf(&Fault{HostFault: fault})
	}
	fault.Silenced = true
	if i := slices.IndexFunc(r.faults, func(f Fault) bool { return f.IsOpen() && f.is(fault) }); i >= 0 {
		return r.faults[i].Serial
	}
	return ""
}

// split returns a result without its silenced faults, and those. If nothing else fails, the result passes with a silenced reason.
func (r *Record) split(c *Check, found Result, at time.Time) (counted Result, silenced []Result) {
	if badness(found.Verdict) == 0 {
		return found, nil
	}
	var kept []Result
	var names []string
	var counting, hiding []fettlev1alpha1.HostFault
	for _, one := range found.All() {
		var others []fettlev1alpha1.HostFault
		for _, fault := range one.faults(c.Name) {
			fault.Serial = r.presentSerial(fault)
			hidden, left := fault.Split(func(f fettlev1alpha1.HostFault) bool { return one.isFault() && r.isSilenced(c, one, f, at) })
			if left != nil {
				others = append(others, *left)
			}
			if hidden != nil {
				silenced = append(silenced, one.only(*hidden))
				names = append(names, hidden.Describe())
				hiding = append(hiding, *hidden)
			}
		}
		if len(others) > 0 {
			kept = append(kept, one.only(others...))
			counting = append(counting, others...)
		}
	}
	note := SilencedPrefix + strings.Join(names, ", ")
	switch {
	case len(silenced) == 0:
		return found, nil
	case len(kept) == 0:
		return Result{Verdict: OK, Reason: found.Reason, Message: Normalise(note)}, silenced
	}
	counted = First(kept...)
	counted.Message = Normalise(strings.Join(append(countingClauses(counted, counting, hiding), note), "; "))
	counted.TimedOut = found.TimedOut
	return counted, silenced
}

// countingClauses splits the message of a result, and leaves out what is only about silenced faults.
func countingClauses(r Result, counting, silenced []fettlev1alpha1.HostFault) []string {
	return slices.DeleteFunc(strings.Split(r.Message, "; "), func(clause string) bool {
		hasCode := func(code string) bool { return strings.Contains(strings.ReplaceAll(clause, "Xid ", "Xid"), code) }
		isNamed := func(f fettlev1alpha1.HostFault) bool {
			return f.Reason == r.Reason && strings.Contains(clause, f.Part) && (len(f.Codes) == 0 || slices.ContainsFunc(f.Codes, hasCode))
		}
		return slices.ContainsFunc(silenced, isNamed) && !slices.ContainsFunc(counting, isNamed)
	})
}

// Filter records the silenced faults of a run, and returns the result that counts.
func (r *Record) Filter(c *Check, run Result, at time.Time) Result {
	r.resumeRemembered(c, at)
	counted, silenced := r.split(c, run, at)
	if c.DryRun || c.Severity == SeverityInfo {
		silenced = nil
	}
	before := r.revision
	for _, found := range silenced {
		r.openSilenced(c, found, at)
	}
	for i := range r.faults {
		f := &r.faults[i]
		if !f.Silenced || f.Check != c.Name || !f.IsOpen() || f.Remembered || !run.hasFinding() {
			continue
		}
		f.lastFound = cmp.Or(f.lastFound, at)
		isStillSilenced := slices.ContainsFunc(silenced, func(found Result) bool { return found.shows(f) })
		switch {
		case counted.shows(f) && !isStillSilenced:
			r.end(f, fettlev1alpha1.FaultSuperseded, at)
			r.revision++
		case at.Sub(f.lastFound) >= silencedLinger:
			r.end(f, fettlev1alpha1.FaultRecovered, f.lastFound)
			r.revision++
		}
	}
	if r.revision != before {
		r.prune(at)
	}
	return counted
}

// openSilenced records a result about one part.
func (r *Record) openSilenced(c *Check, found Result, at time.Time) {
	f := r.entry(fettlev1alpha1.HostFault{Check: c.Name, Reason: found.Reason, Part: string(found.Subjects), Start: toSeconds(at), Silenced: true})
	f.lastFound = at
	before := *f
	f.Codes = found.Codes.of(f.Part)
	if f.Remembered {
		f.Codes = mergeCodes(before.Codes, f.Codes)
	}
	f.Serial = cmp.Or(r.presentSerial(f.HostFault), f.Serial)
	f.Class = fettlev1alpha1.ClassForInformation
	f.BootID = r.bootID
	found = c.Severity.cap(found)
	if reason := c.reason(found.Reason, found.Verdict); reason.OutlivesReboot {
		f.Occurrence = cmp.Or(found.Occurrences.of(f.Part), f.Occurrence)
		isNew := f.Occurrence != before.Occurrence || f.BootID != before.BootID
		if isNew && reason.ClassAt(reasons.Severity(found.Verdict), reason.Grace).StopsJobs() {
			f.Remembered = true
			f.Verdict = found.Verdict
			f.Condition = c.DefaultCondition
			f.Message = Normalise(found.Message)
			f.KernelLog = found.KernelLog
			f.allowRelease(at)
			r.followParts(at)
		}
	}
	if !f.Equal(before) {
		r.revision++
	}
}

// SilencesShortage reports whether a shortage is only another form of silenced faults: its check has some, and no fault of any
// other part.
func (r *Record) SilencesShortage(s Shortage) bool {
	var silenced []string
	for _, f := range r.faults {
		if f.Silenced && f.IsOpen() && f.Check == s.Check {
			silenced = append(silenced, f.Part)
		}
	}
	counts := func(f Fault) bool {
		return f.countsFor(s.Check) && (f.Class.StopsJobs() || !slices.Contains(silenced, f.Part))
	}
	return len(silenced) > 0 && !slices.ContainsFunc(r.faults, counts)
}
