package bmc

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bougou/go-ipmi/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/fettle-dev/fettle/internal/host/ipmi"
)

// This file decides whether the other fans or supplies do the work of a failed one.

// withReserve has the reason of a failed part while the others do its work.
var withReserve = map[string]string{FanFailed: FanRedundancyLost, SupplyFailed: PowerRedundancyLost}

func isLostRedundancy(reason string) bool {
	return reason == FanRedundancyLost || reason == PowerRedundancyLost
}

// reason returns the reported reason of a sensor, or "".
func (p part) reason() string {
	if p.Visit {
		return cmp.Or(withReserve[p.Fault], p.Fault)
	}
	return p.Fault
}

func (p part) isInformation() bool { return !p.Visit && !needsService(p.Fault) }

// group is the state of the chassis fans, or of the supplies with their own fans. The sets have results of scan.unitOf.
type group struct {
	failed, working sets.Set[string]
	// pulled and unpowered have not failed.
	pulled, unpowered sets.Set[string]
	// insufficient is the BMC's own verdict.
	insufficient bool
	// isRead is false if no part has a reading.
	isRead bool
}

// hasOneFailure reports whether one part is lost, and another one works.
func (g *group) hasOneFailure() bool {
	lost := g.failed.Union(g.pulled).Union(g.unpowered)
	return lost.Len() == 1 && g.working.Difference(lost).Len() > 0 && !g.insufficient
}

// grade sets Visit after a scan: for the only failed part of its group, for a prediction, and for a lost feed or lost redundancy that
// the agent has seen working. The BMC's report of lost redundancy needs no visit of its own if a failure or a feed explains it.
func (h history) grade(all scan, ignored []string, now time.Time) {
	groups := map[bool]*group{}
	for _, ofFans := range []bool{false, true} {
		groups[ofFans] = &group{failed: sets.New[string](), working: sets.New[string](), pulled: sets.New[string](), unpowered: sets.New[string]()}
	}
	listed := h.withUnlisted(all)
	for _, s := range listed {
		if !slices.Contains(ignored, s.Name) {
			groups[isChassisFan(s)].add(listed, s, h.Parts[s.Name], now)
		}
	}
	for _, s := range listed {
		p := h.Parts[s.Name]
		switch g := groups[isChassisFan(s)]; {
		case needsService(p.Fault) && g.isRead:
			p.Visit = g.hasOneFailure()
		case p.Fault == InputLost:
			p.Visit = p.Worked && !isAbsent(s)
		case isLostRedundancy(p.Fault):
			p.Visit = p.Worked && g.failed.Len()+g.unpowered.Len() == 0
		case p.Fault == FailurePredicted:
			p.Visit = true
		}
		h.Parts[s.Name] = p
	}
}

func (g *group) add(all scan, s ipmi.Sensor, p part, now time.Time) {
	if s.ReadingType == readsRedundancy {
		g.insufficient = g.insufficient || needsService(p.Fault)
		g.isRead = g.isRead || g.insufficient
		return
	}
	g.isRead = g.isRead || isReadable(s)
	unit := all.unitOf(s)
	justVanished := p.Suspect == PartRemoved && now.Sub(p.Since) < confirmAfter
	switch {
	case needsService(p.Fault):
		g.failed.Insert(unit)
	case p.Worked && all.isGone(s) && !justVanished:
		g.pulled.Insert(unit)
	case p.Fault == InputLost:
		g.unpowered.Insert(unit)
	case isReadable(s) && !isSupplyFan(s) && !all.isSummary(s):
		if o := all.observe(s, p.Seen); o.works && (o.present || unit != s.Name) {
			g.working.Insert(unit)
		}
	}
}

// isSummary reports whether the sensor of a supply names none, although others do.
func (all scan) isSummary(s ipmi.Sensor) bool {
	namesSupply := func(other ipmi.Sensor) bool { return !isChassisFan(other) && all.unitOf(other) != other.Name }
	return !isChassisFan(s) && !namesSupply(s) && slices.ContainsFunc(all, namesSupply)
}

// hasWorkingSupply reports whether the supply of a fan is known, and works.
func (all scan) hasWorkingSupply(fan ipmi.Sensor) bool {
	own := slices.DeleteFunc(slices.Clone(all), func(s ipmi.Sensor) bool { return !isSupplyStatus(s) || all.unitOf(s) != all.unitOf(fan) })
	return own.suppliesWork()
}

// withUnlisted adds the failed parts that the BMC no longer lists, without a reading.
func (h history) withUnlisted(all scan) scan {
	all = slices.Clone(all)
	for name, p := range h.Parts {
		if _, isListed := all.find(name); isListed {
			continue
		}
		s := ipmi.Sensor{Name: name, Type: types.SensorTypePowerSupply, Unavailable: true}
		if p.Fault == FanFailed {
			s.Type = types.SensorTypeFan
		}
		all = append(all, s)
	}
	return all
}

func isChassisFan(s ipmi.Sensor) bool { return s.Type == types.SensorTypeFan && !isSupplyFan(s) }

var (
	// numberedSupply matches names such as "PS2 Status", "GPU PSU B" and SPD_FAN_PSU2.
	numberedSupply = regexp.MustCompile(`(?i)^(.*?)(?:psu|pws|(?:power ?)?supply|(?:^|[^a-z])(?:p/?s|pwr))[ _]?0*(\d+|[a-z](?:[ _]|$))`)
	// fanAspect matches a name that is another plus a word, such as "Fan 4 DutyCycle" beside "Fan 4".
	fanAspect = regexp.MustCompile(`^(.*\d\pL?)[ _]\pL{2,}$`)
	// rotorName matches names such as Fan1A, "Fan1B RPM", Fan_SYS0_1 and "FAN2 Rear".
	rotorName = regexp.MustCompile(`(?i)^(.*\d)(?:[ _.-]?(?:[a-z]|front|rear|inlet|outlet|(?:tach|rotor)\d)|[_.-]\d)([ _](?:rpm|speed|tach))?$`)
)

// unitOf returns the same name for the sensors of one supply, and for those of one fan and its two rotors. Entities do not show a fan,
// because many BMCs give all of them the same one.
func (all scan) unitOf(s ipmi.Sensor) string {
	if !isChassisFan(s) {
		match := numberedSupply.FindStringSubmatch(s.Name)
		if match == nil {
			return cmp.Or(all.partOf(s), s.Name)
		}
		shelf := match[1]
		if isSupplyFan(s) { // its name starts with what it measures
			shelf = ""
		}
		return shelf + entityNames[entitySupply] + " " + strings.ToLower(strings.Trim(match[2], " _"))
	}
	if match := fanAspect.FindStringSubmatch(s.Name); match != nil {
		if fan, isListed := all.find(match[1]); isListed {
			return all.unitOf(fan)
		}
	}
	module := rotorName.ReplaceAllString(s.Name, "$1$2")
	rotors := 0
	for _, other := range all {
		if module != s.Name && rotorName.ReplaceAllString(other.Name, "$1$2") == module {
			rotors++
		}
	}
	if rotors > 2 { // the suffix numbers the fans of a zone
		return s.Name
	}
	return module
}
