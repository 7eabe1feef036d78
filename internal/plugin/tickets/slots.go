package tickets

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

// Slot is a board in a server. The functions of one card share a Slot, which has all their names.
type Slot struct {
	fettlev1alpha1.Part
	// Faults are the reasons of the ticket's tasks for this board.
	Faults []string `json:"faults,omitempty"`
}

// Slots returns the boards of a ticket's server by kind and slot, and whether the list is complete. They are from the Host or,
// without one, from the saved evidence. A faulty board that the Host no longer lists is among them.
func Slots(o *fleet.Objects, t *Ticket) (all []Slot, complete bool) {
	installed, complete := partsOf(o, t)
	for _, p := range installed {
		all = addBoard(all, p)
	}
	for _, task := range t.Tasks {
		faulty := task.Parts
		if len(faulty) == 0 { // the evidence can be from an agent that reported no hardware
			faulty = PartsNamed(installed, task.Subjects...)
		}
		for _, p := range faulty {
			at := slices.IndexFunc(all, func(s Slot) bool { return isBoard(s.Part, p) })
			if at < 0 {
				at = len(all)
				all = append(all, Slot{Part: p})
				all[at].State = fettlev1alpha1.DeviceMissing
			}
			all[at].Faults = appendNew(all[at].Faults, task.Reason)
			all[at].Serial = cmp.Or(all[at].Serial, p.Serial)
		}
	}
	kinds := []fettlev1alpha1.PartKind{fettlev1alpha1.PartGPU, fettlev1alpha1.PartRDMACard, fettlev1alpha1.PartDisk}
	slices.SortStableFunc(all, func(a, b Slot) int {
		return cmp.Or(slices.Index(kinds, a.Kind)-slices.Index(kinds, b.Kind), slices.Compare(numbersIn(a.Slot), numbersIn(b.Slot)), cmp.Compare(a.Address, b.Address))
	})
	return all, complete
}

func partsOf(o *fleet.Objects, t *Ticket) (_ []fettlev1alpha1.Part, complete bool) {
	if hardware := o.HealthOf(t.Node).Hardware(); t.Current != nil && hardware != nil {
		return parts.Of(hardware), hardware.Omitted == 0
	}
	for _, in := range slices.Backward(t.Faults) {
		if in.Maintenance == nil {
			continue
		}
		if e := fleet.Find(o.Maintenances, in.Maintenance.Name).Status.Evidence; e != nil {
			return slices.Concat(e.FaultyParts, e.OtherParts), !e.Truncated && in.Maintenance.Open
		}
	}
	return nil, true
}

// isBoard reports whether two reports are about one board. Without an identity, the address decides. Virtual disks can share a serial number.
func isBoard(a, b fettlev1alpha1.Part) bool {
	sameAddress := a.Address == b.Address && !parts.Differ(a, b)
	return sameAddress || parts.Same(a, b) && a.Kind != fettlev1alpha1.PartDisk
}

func addBoard(all []Slot, p fettlev1alpha1.Part) []Slot {
	at := slices.IndexFunc(all, func(s Slot) bool { return p.Kind == fettlev1alpha1.PartRDMACard && parts.Same(s.Part, p) })
	if at < 0 {
		return append(all, Slot{Part: p})
	}
	all[at].Name = text.Join(", ", all[at].Name, p.Name)
	all[at].State = cmp.Or(all[at].State, p.State)
	return all
}

var digits = regexp.MustCompile(`\d+`)

// numbersIn orders the names of slots, so that 9 comes before 10.
func numbersIn(slot string) (numbers []int) {
	for _, found := range digits.FindAllString(slot, -1) {
		n, _ := strconv.Atoi(found) // one that is too large becomes the largest
		numbers = append(numbers, n)
	}
	return numbers
}
