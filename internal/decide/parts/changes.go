package parts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// maxChanges is the limit of MaintenanceStatus.ChangedParts in the CRD.
const maxChanges = 64

// Changes returns the parts of the evidence that others have replaced. A part that has only moved within the host has not changed.
// earlier is the last result, whose times are kept.
func Changes(e *fettlev1alpha1.Evidence, hardware *fettlev1alpha1.HostHardware, earlier []fettlev1alpha1.PartChange, now metav1.Time) (all []fettlev1alpha1.PartChange) {
	if e == nil || hardware == nil {
		return earlier
	}
	add := func(c fettlev1alpha1.PartChange) {
		same := func(other fettlev1alpha1.PartChange) bool {
			return other.Kind == c.Kind && other.Old == c.Old && other.New == c.New
		}
		c.Time = now
		if at := slices.IndexFunc(earlier, same); at >= 0 {
			c.Time = earlier[at].Time
		}
		if len(all) < maxChanges && !slices.ContainsFunc(all, same) { // a card has several functions
			all = append(all, c)
		}
	}
	before := slices.Concat(e.FaultyParts, e.OtherParts)
	for i, successor := range successors(before, hardware, e.Truncated) {
		if old := before[i]; successor != "" {
			add(fettlev1alpha1.PartChange{Kind: old.Kind, Address: old.Address, Old: ID(old), New: successor, Faulty: i < len(e.FaultyParts)})
		}
	}
	if was, is := e.System.Serial, hardware.System.Serial; was != "" && is != "" && was != is {
		add(fettlev1alpha1.PartChange{Kind: fettlev1alpha1.PartSystem, Old: was, New: is})
	}
	return all
}

// successors returns the ID of the new part that has replaced each part, or "". That is the one at its address, or else any that is
// left, because a new mainboard can change the addresses. If before is incomplete, only the address shows that a part is new.
func successors(before []fettlev1alpha1.Part, hardware *fettlev1alpha1.HostHardware, incomplete bool) []string {
	installed := slices.DeleteFunc(Of(hardware), func(p fettlev1alpha1.Part) bool { return p.State == fettlev1alpha1.DeviceMissing })
	added := slices.DeleteFunc(Of(hardware), func(p fettlev1alpha1.Part) bool {
		mayBeOld := func(old fettlev1alpha1.Part) bool { return old.Address == p.Address && !Differ(old, p) }
		return Contains(before, p) || slices.ContainsFunc(before, mayBeOld)
	})
	ids := make([]string, len(before))
	for _, anywhere := range []bool{false, !incomplete} {
		for i, old := range before {
			at := slices.IndexFunc(added, func(p fettlev1alpha1.Part) bool {
				fits := p.Kind == old.Kind && (anywhere || p.Address == old.Address)
				return fits && Differ(old, p)
			})
			if at >= 0 && ids[i] == "" && !Contains(installed, old) {
				ids[i] = ID(added[at])
				added = slices.Delete(added, at, at+1)
			}
		}
	}
	return ids
}

// Replaced reports whether changes include a faulty part. One is enough, because a fault such as that of a link names sound parts
// too. If the fault names none, a new host counts, and so does any new GPU after a fault of the GPUs.
func Replaced(e *fettlev1alpha1.Evidence, changes []fettlev1alpha1.PartChange) bool {
	if e == nil {
		return false
	}
	if len(e.FaultyParts) > 0 {
		return slices.ContainsFunc(changes, func(c fettlev1alpha1.PartChange) bool {
			return c.Faulty && slices.ContainsFunc(e.FaultyParts, func(p fettlev1alpha1.Part) bool { return c.Old == ID(p) })
		})
	}
	ofGPUs := slices.ContainsFunc(e.Faults, func(c fettlev1alpha1.HostCheck) bool { return c.Condition == fettlev1alpha1.ConditionGPUReady })
	return allGPUsChanged(e, changes) || slices.ContainsFunc(changes, func(c fettlev1alpha1.PartChange) bool {
		return c.Kind == fettlev1alpha1.PartSystem || c.Kind == fettlev1alpha1.PartGPU && ofGPUs
	})
}

// allGPUsChanged reports whether a host had GPUs, and has none of them left. A cloud's instance keeps its serial number on a new host.
func allGPUsChanged(e *fettlev1alpha1.Evidence, changes []fettlev1alpha1.PartChange) bool {
	gpus := slices.DeleteFunc(slices.Clone(e.OtherParts), func(p fettlev1alpha1.Part) bool { return p.Kind != fettlev1alpha1.PartGPU })
	remains := func(p fettlev1alpha1.Part) bool {
		return !slices.ContainsFunc(changes, func(c fettlev1alpha1.PartChange) bool { return c.Kind == p.Kind && c.Old == ID(p) })
	}
	return len(gpus) > 0 && !slices.ContainsFunc(gpus, remains)
}

// DescribeChanges states which parts were replaced, and whether a faulty one was not. It returns "" if there is nothing to state.
func DescribeChanges(e *fettlev1alpha1.Evidence, changes []fettlev1alpha1.PartChange) string {
	const shown = 3
	var all []string
	for _, c := range changes[:min(len(changes), shown)] {
		all = append(all, fmt.Sprintf("%s changed from %s to %s", strings.TrimSpace(Noun(c.Kind)+" "+c.Address), c.Old, c.New))
	}
	if len(changes) > shown {
		all = append(all, fmt.Sprintf("%d more changed", len(changes)-shown))
	}
	for _, p := range cmp.Or(e, &fettlev1alpha1.Evidence{}).FaultyParts {
		if ID(p) != "" && !Replaced(&fettlev1alpha1.Evidence{FaultyParts: []fettlev1alpha1.Part{p}}, changes) {
			all = append(all, fmt.Sprintf("%s %s (%s) has not changed", Noun(p.Kind), p.Address, ID(p)))
			break
		}
	}
	return strings.Join(all, ", ")
}
