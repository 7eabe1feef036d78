package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/text"
)

// PartTally sums up the failures of a part, or of all parts of a model. A fault that a silence has ended is none.
type PartTally struct {
	// Name is the kind with the serial number or the model. A part without a serial number is named as its check does.
	Name    string    `json:"name"`
	Count   int       `json:"count"`
	Nodes   []string  `json:"nodes"`
	Reasons []string  `json:"reasons"`
	Last    time.Time `json:"last,omitzero"`
}

// faultyPart is a part that a fault names. One without an identity, such as a fan, has only the Address.
type faultyPart struct {
	fettlev1alpha1.Part
	// repeats is as in episode.
	repeats int
}

// isPartFailure reports whether a class is that of failed hardware, including a redundant part that closes no node.
func isPartFailure(class fettlev1alpha1.FaultClass) bool {
	return class.OfHardware() || class == fettlev1alpha1.ClassNeedsVisit
}

// recordedPart returns the part of an entry in an agent's record, if it is hardware.
func recordedPart(host *fettlev1alpha1.Host, f fettlev1alpha1.HostFault, repeats int) []faultyPart {
	if f.Part == "" || !isPartFailure(f.Class) || f.EndedBy == fettlev1alpha1.FaultSilenced {
		return nil
	}
	p := faultyPart{repeats: repeats, Address: f.Part}
	if named := parts.Named(host.Status.Hardware, []string{f.Part}); len(named) > 0 {
		p.Kind = named[0].Kind
		p.Model = named[0].Model
		p.Address = named[0].Address
	}
	p.Serial = f.Serial // the Host can have its successor
	return []faultyPart{p}
}

// savedParts returns the parts in the evidence of a repair of hardware.
func savedParts(m *fettlev1alpha1.Maintenance) (all []faultyPart) {
	if e := m.Status.Evidence; e != nil && m.Status.ReleaseReason != fettlev1alpha1.ReleasedSilenced {
		for _, p := range e.FaultyParts {
			all = append(all, faultyPart{Part: p})
		}
	}
	return all
}

// partFailures collects the failures of one part.
type partFailures struct {
	PartTally
	model string
	// repeats is the highest number that an agent has counted.
	repeats int
	// until is the time up to which another fault on the latest node reports the latest failure again.
	until time.Time
}

func (t *partFailures) add(e *episode, p *faultyPart) {
	if e.began.After(t.until) || t.Nodes[len(t.Nodes)-1] != e.node {
		t.Count++
		t.until = e.began.Add(min(e.ended.Sub(e.began), spread.SameTime))
	}
	if e.class() == fettlev1alpha1.ClassNeedsVisit { // a failed fan gets a worse reason when a second one fails
		t.until = Later(t.until, e.ended)
	}
	t.Nodes = append(t.Nodes, e.node)
	t.Reasons = append(t.Reasons, e.Reason)
	t.Last = Later(t.Last, e.began.UTC())
	t.repeats = max(t.repeats, p.repeats)
	if p.Kind != "" && (t.model == "" || p.Model != "") {
		t.model = text.Join(": ", parts.Noun(p.Kind), p.Model)
	}
}

// otherParts stands for the model of the parts that have no identity.
const otherParts = "other parts"

// tallyParts tallies faults, which are sorted by node and time. A serial number follows its part from node to node.
func tallyParts(faults []episode) (byPart, byModel []PartTally) {
	type key struct{ name, node string }
	all := map[key]*partFailures{}
	for i := range faults {
		e := &faults[i]
		for _, p := range e.parts {
			for _, other := range e.parts { // an agent's record has no UUID
				if parts.ID(p.Part) == "" && other.Address == p.Address {
					p.HostDevice = other.HostDevice
				}
			}
			k := key{text.Join(" ", parts.Noun(p.Kind), cmp.Or(parts.ID(p.Part), p.Address)), e.node}
			if parts.ID(p.Part) != "" && p.Kind != fettlev1alpha1.PartDisk { // virtual disks can share a serial number
				k.node = ""
			}
			if all[k] == nil {
				all[k] = &partFailures{Name: k.name, Nodes: []string{e.node}, until: e.began.Add(-time.Second)}
			}
			all[k].add(e, &p)
		}
	}
	models := map[string]PartTally{}
	for _, t := range all {
		t.Count = max(t.Count, t.repeats+1)
		byPart = append(byPart, t.PartTally)
		name := cmp.Or(t.model, otherParts)
		sum := models[name]
		models[name] = PartTally{name, sum.Count + t.Count, append(sum.Nodes, t.Nodes...), append(sum.Reasons, t.Reasons...), Later(sum.Last, t.Last)}
	}
	return sortParts(byPart), sortParts(slices.Collect(maps.Values(models)))
}

// sortParts puts the most frequent first, and of those the latest. It also removes repeated nodes and reasons.
func sortParts(all []PartTally) []PartTally {
	for i := range all {
		all[i].Nodes = sets.List(sets.New(all[i].Nodes...))
		all[i].Reasons = sets.List(sets.New(all[i].Reasons...))
	}
	slices.SortFunc(all, func(a, b PartTally) int {
		return cmp.Or(b.Count-a.Count, b.Last.Compare(a.Last), cmp.Compare(a.Name, b.Name), slices.Compare(a.Nodes, b.Nodes))
	})
	return append([]PartTally{}, all...)
}
