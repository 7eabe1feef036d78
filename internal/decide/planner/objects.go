package planner

import (
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Like conditions, the objects of the health gate are compared with their earlier state, because an object that was
// already unready may be waiting for this work. Objects close the gate of a compartment but do not keep a node
// cordoned, since they may need that node to become ready.

// Unready maps the names of unready health gate objects to the reason. It is read-only.
type Unready map[string]string

// NotRead starts the reason for an object whose state is not known. Such an object closes the gate, and is not recorded
// as unready before the work.
const NotRead = "it has not been read yet"

// objectPrefix marks the entries of Admission.Before that are objects instead of conditions. maxTypeLength limits the
// length of an entry's type.
const objectPrefix, maxTypeLength = "object:", 316

// UnreadyOf builds an Unready from the objects and their reasons, in the same order. An empty reason means ready.
func UnreadyOf(objects []fettlev1alpha1.GateObject, why []string) Unready {
	u := Unready{}
	for i := range why {
		if why[i] != "" {
			name := objects[i].Kind + " " + path.Join(objects[i].Namespace, objects[i].Name)
			u[name[:min(len(name), maxTypeLength-len(objectPrefix))]] = why[i]
		}
	}
	return u
}

// IsUnread reports whether the state of an object is not known.
func (u Unready) IsUnread(name string) bool { return strings.HasPrefix(u[name], NotRead) }

// Record stores in an admission that the objects were unready before its work. Objects that do not fit count as
// previously ready.
func (u Unready) Record(a *fettlev1alpha1.Admission) {
	known := unreadyBefore(a)
	for _, name := range slices.Sorted(maps.Keys(u)) {
		if !u.IsUnread(name) && len(a.Before) < maxBefore && !slices.Contains(known, name) {
			a.Before = append(a.Before, fettlev1alpha1.ConditionBefore{Type: objectPrefix + name, Status: string(corev1.ConditionFalse)})
		}
	}
}

func unreadyBefore(a *fettlev1alpha1.Admission) (names []string) {
	for _, b := range a.Before {
		if name, is := strings.CutPrefix(b.Type, objectPrefix); is {
			names = append(names, name)
		}
	}
	return names
}

// Regressions describes the objects that close the gate: those that were ready when any of the nodes was admitted.
func (u Unready) Regressions(admittedNodes []*NodeSummary) []string {
	return u.Closing(func(name string) bool {
		return slices.ContainsFunc(admittedNodes, func(s *NodeSummary) bool { return !slices.Contains(s.UnreadyBefore, name) })
	})
}

// Closing describes the objects that close the gate. wasReady reports whether an object was ready during the work.
func (u Unready) Closing(wasReady func(name string) bool) (why []string) {
	for _, name := range slices.Sorted(maps.Keys(u)) {
		switch {
		case u.IsUnread(name):
			why = append(why, name+": "+u[name])
		case wasReady(name):
			why = append(why, u[name])
		}
	}
	return why
}

// WasReady reports whether an object was ready at an admission. a is nil if Remainder kept nothing of it.
func WasReady(a *fettlev1alpha1.Admission, name string) bool {
	return a == nil || !slices.Contains(unreadyBefore(a), name)
}

// Remainder reduces an admission to its unready objects and known faults. It returns nil if there are none.
func Remainder(a *fettlev1alpha1.Admission) *fettlev1alpha1.Admission {
	if a == nil || a.ID == "" || len(unreadyBefore(a))+len(a.KnownFaults) == 0 {
		return nil
	}
	objects := slices.DeleteFunc(slices.Clone(a.Before), func(b fettlev1alpha1.ConditionBefore) bool { return !strings.HasPrefix(b.Type, objectPrefix) })
	return &fettlev1alpha1.Admission{ID: a.ID, NotAfter: a.NotAfter, Picked: a.Picked, Before: objects, KnownFaults: a.KnownFaults}
}
