package bmc

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/host/ipmi"
	"github.com/fettle-dev/fettle/internal/reasons"
)

const (
	// confirmAfter is how long a new fault must last before it needs service. When a feed fails or returns, the sensors of a
	// supply do not change at the same instant.
	confirmAfter = 10 * time.Second
	// removedAfter leaves time to swap a part.
	removedAfter = 5 * time.Minute
)

// history is the result of the scans so far. It is the check's baseline.
type history struct {
	// Scanned is false before the first scan of this boot. Until then, Parts are those of the previous boot.
	Scanned bool `json:"scanned"`
	// Parts has an entry for the name of each sensor.
	Parts map[string]part `json:"parts"`
}

type part struct {
	// Seen is true once an observation was present.
	Seen bool `json:"seen,omitempty"`
	// Worked is true once the part has worked with power, or the group was fully redundant, in any boot.
	Worked bool `json:"worked,omitempty"`
	// Fault is the reason for the sensor on its own, or empty. Visit is the result of grade.
	Fault string `json:"fault,omitempty"`
	Visit bool   `json:"visit,omitempty"`
	// Suspect is a reason that has applied from the time Since, but not yet for long enough.
	Suspect string    `json:"suspect,omitempty"`
	Since   time.Time `json:"since,omitzero"`
}

// update returns the history after one more scan. Only a good reading ends a failure, also after a reboot: a BMC that detects its
// parts when it starts shows a dead one like an empty slot, or does not list it.
func (h history) update(all scan, now time.Time) history {
	next := history{Scanned: true, Parts: make(map[string]part, len(all))}
	for name, p := range h.Parts {
		_, isListed := all.find(name)
		switch {
		case needsService(p.Fault), p.Visit && isListed:
			next.Parts[name] = part{Fault: p.Fault, Visit: p.Visit, Worked: p.Worked}
		case isListed:
			next.Parts[name] = part{Worked: p.Worked}
		}
	}
	for _, s := range all {
		if h.Scanned {
			next.Parts[s.Name] = h.Parts[s.Name].update(all, s, now)
		} else { // the first scan may be the only one
			next.Parts[s.Name] = next.Parts[s.Name].update(all, s, now).confirmed()
		}
	}
	return next
}

// release returns the history without the faults and the parts that a scan, which may be empty, does not show by itself.
func (h history) release(all scan, now time.Time) history {
	h.Parts = maps.Clone(h.Parts)
	maps.DeleteFunc(h.Parts, func(_ string, p part) bool { return p.Fault != "" })
	for _, s := range all {
		if _, isKept := h.Parts[s.Name]; !isKept || all.isGone(s) {
			h.Parts[s.Name] = part{}.update(all, s, now).confirmed()
		}
	}
	return h
}

func (p part) confirmed() part { return p.with(cmp.Or(p.Suspect, p.Fault)) }

// with returns the part with a confirmed fault, which may be empty.
func (p part) with(fault string) part {
	return part{Seen: p.Seen, Worked: p.Worked, Fault: fault, Visit: p.Visit && fault == p.Fault}
}

func (p part) update(all scan, s ipmi.Sensor, now time.Time) part {
	o := observation{fault: p.Fault} // a missing reading clears nothing
	if isReadable(s) {
		o = all.observe(s, p.Seen || p.Worked && s.ReadingType == readsRedundancy)
	}
	if needsService(p.Fault) && !o.works { // unplugging or pulling a failed part does not repair the host
		o.fault = p.Fault
	}
	if o.fault == "" && p.Seen && all.isGone(s) {
		o.fault = PartRemoved
	}
	p.Seen = p.Seen || o.present
	p.Worked = p.Worked || o.works && (o.present || isSupplyStatus(s))
	if o.fault != p.Suspect || now.Before(p.Since) {
		p.Suspect = o.fault
		p.Since = now
	}
	if o.fault == p.Fault || now.Sub(p.Since) >= delayOf(o.fault) {
		return p.with(o.fault)
	}
	return p
}

func needsService(reason string) bool {
	return reason != "" && table.Find(reason).Class == reasons.NeedsService
}

func delayOf(reason string) time.Duration {
	switch {
	case reason == PartRemoved:
		return removedAfter
	case needsService(reason):
		return confirmAfter
	}
	return 0
}

func (h history) hasFailedPart() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(h.Parts)), func(p part) bool { return needsService(p.Fault) })
}
