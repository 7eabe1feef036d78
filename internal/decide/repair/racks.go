package repair

import (
	"slices"

	"github.com/fettle-dev/fettle/internal/decide/spread"
)

// fabricChecks report the symptoms of a faulty NVLink switch. These differ from node to node.
var fabricChecks = []string{"gpu-nvlink", "gpu-fabric"}

// detectFabricFaults sets occurrence.fabricFault, so that a rare symptom is a part of its rack's incident too.
func (e *evaluation) detectFabricFaults() {
	byRack := map[string][]*occurrence{}
	for fault, all := range e.occurrences {
		if !slices.Contains(fabricChecks, fault.Check) {
			continue
		}
		for _, o := range all {
			if rack := e.rackOf[o.name]; rack != "" && e.isAfterResume(o.Since) {
				byRack[rack] = append(byRack[rack], o)
			}
		}
	}
	for _, all := range byRack {
		slices.SortFunc(all, func(a, b *occurrence) int { return a.Since.Compare(b.Since) })
		for _, b := range spread.Bursts(all, (*occurrence).onset) {
			for _, o := range all[b.First:b.End] {
				o.fabricFault = all[b.First].Since
			}
		}
	}
}

// splitByRack gives a rack its own incident if its fabric has failed, it has half of the members, or they are half of it. A trial elsewhere
// shows nothing about its switches. The other members have the key "", as have all in a storm that spans racks.
func (e *evaluation) splitByRack(members []*occurrence) map[string][]*occurrence {
	names := map[string]bool{}
	for _, o := range members {
		names[o.name] = true
	}
	faulty := map[string]int{}
	for name := range names {
		faulty[e.rackOf[name]]++
	}
	isStorm := slices.ContainsFunc(members, func(o *occurrence) bool { return o.storm != nil })
	if isStorm && len(faulty) > 1 {
		return map[string][]*occurrence{"": members}
	}
	byRack := map[string][]*occurrence{}
	for _, o := range members {
		rack := e.rackOf[o.name]
		isConcentrated := faulty[rack] >= spread.Few && 2*faulty[rack] >= min(e.rackSizes[rack], len(names))
		if o.fabricFault.IsZero() && !isConcentrated {
			rack = ""
		}
		byRack[rack] = append(byRack[rack], o)
	}
	return byRack
}
