package parts

import (
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Failure is a part for whose fault a node was quarantined or replaced.
type Failure struct {
	Part                      fettlev1alpha1.Part
	Node, Maintenance, Reason string
	Time                      time.Time
}

// FailuresOf returns the parts that a Maintenance has shown to be faulty. A fault that ended, or that a step cured, shows none.
func FailuresOf(m *fettlev1alpha1.Maintenance) (all []Failure) {
	s := &m.Status
	withoutService := []fettlev1alpha1.ReleaseReason{fettlev1alpha1.ReleasedRecovered, fettlev1alpha1.ReleasedSuperseded, fettlev1alpha1.ReleasedSilenced}
	quarantined := s.Phase == fettlev1alpha1.MaintenanceQuarantined && !slices.Contains(withoutService, s.ReleaseReason)
	last := len(s.Attempts) - 1
	deleted := last >= 0 && s.Attempts[last].Action == fettlev1alpha1.StepReplace && s.Attempts[last].ActionTime != nil
	replaced := last >= 0 && s.Attempts[last].Action == fettlev1alpha1.StepProvider && s.Reason == fettlev1alpha1.ReasonNodeReplaced
	failed := quarantined || deleted || replaced
	if !failed || s.Evidence == nil || len(s.Evidence.Faults) == 0 {
		return nil
	}
	for _, p := range s.Evidence.FaultyParts {
		all = append(all, Failure{Part: p, Node: m.Spec.NodeName, Maintenance: m.Name, Reason: s.Evidence.Faults[0].Reason, Time: s.Evidence.Time.Time})
	}
	return all
}

// FailedSpares returns the earlier failures of the parts that a quarantined node has received. Virtual disks can have the same serial
// number on every node, so disks do not count.
func FailedSpares(changes []fettlev1alpha1.PartChange, failures []Failure) (all []Move) {
	for _, c := range changes {
		isSpare := func(f Failure) bool {
			return f.Part.Kind == c.Kind && ID(f.Part) == c.New && f.Time.Before(c.Time.Time)
		}
		if at := slices.IndexFunc(failures, isSpare); at >= 0 && c.Kind != fettlev1alpha1.PartDisk {
			all = append(all, Move{failures[at], c.Address})
		}
	}
	return all
}

// Move is a part that has failed on another node. It takes no node out of service, because one node's reports must not decide what
// runs on another.
type Move struct {
	Failure
	// Address is where the part is now.
	Address string
}

// Moved returns the parts of a node that have failed on other nodes, once each.
func Moved(node string, hardware *fettlev1alpha1.HostHardware, failures []Failure) (all []Move) {
	var reported []fettlev1alpha1.Part
	for _, p := range Present(hardware) {
		if p.Kind == fettlev1alpha1.PartDisk { // virtual disks can have the same serial number on every node
			continue
		}
		for _, f := range failures {
			if f.Node != node && Same(p, f.Part) && !Contains(reported, p) {
				reported = append(reported, p)
				all = append(all, Move{f, p.Address})
			}
		}
	}
	return all
}

func (m Move) String() string {
	return fmt.Sprintf("%s %s at %s failed on node %s with %s on %s", Noun(m.Part.Kind), ID(m.Part), m.Address, m.Node, m.Reason, m.Time.UTC().Format(time.DateOnly))
}
