package promises

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// event is one of the types below. The simulation reports the exported ones, and the others follow from writes.
type event any

// Source names the NodeWright or the Maintenance for which a machine does something.
type Source struct{ NodeWright, Maintenance string }

func (s Source) String() string {
	if s.NodeWright != "" {
		return "NodeWright " + s.NodeWright
	}
	return "Maintenance " + s.Maintenance
}

// Rebooted is the start of a reboot that Fettle has caused.
type Rebooted struct {
	Source
	Node string
	// Version is that of a NodeWright's package.
	Version string
	// External is true for a power cycle by a remediator.
	External bool
}

// RanImage is the start of a stage of a package.
type RanImage struct {
	Node string
	// Digest is that of the image that runs, and Tagged is what its tag means in this node's registry.
	Digest, Tagged string
}

// Harmed means that work has added a fault to a machine.
type Harmed struct {
	Source
	Node, Version, Fault string
}

// Tick lets the promises check what must not last.
type Tick struct{}

// TicketList has the nodes that Fettle lists for a technician.
type TicketList struct{ Nodes sets.Set[string] }

// End means that all faults were repaired and all obstacles removed long ago.
type End struct{}

// Writer says who made a write, and how.
type Writer struct {
	// Controller is true for Fettle's controller.
	Controller bool
	// Verb is that of the request. An eviction has the verb create.
	Verb string
}

// written is any change of an object.
type written struct {
	Writer
	old, object client.Object
}

// admitted is the start of work.
type admitted struct{ work }

// committed is the permission for the first step of work that cannot be undone.
type committed struct{ work }

// succeeded is the controller's report that work has succeeded.
type succeeded struct{ work }

// cordonChanged is a cordon or an uncordon.
type cordonChanged struct {
	Writer
	node     string
	cordoned bool
}

// quarantined is the start of a quarantine.
type quarantined struct{ *fettlev1alpha1.Maintenance }

// released is a person's request to end a hold, a forced release, or the verified return of a quarantined node.
type released struct{ *fettlev1alpha1.Maintenance }

// returned is the end of a quarantine that no person has ended, on a node that still exists.
type returned struct{ *fettlev1alpha1.Maintenance }

// timedOut is the controller's report that an action with a timeout in its step has not ended in time.
type timedOut struct {
	workKey
	since time.Time
	limit time.Duration
}

// replaced is the controller's deletion of a Node, or its request to the provider. It has no Source if no work called for it.
type replaced struct{ work }

// nodeDeleted has the last version of a Node.
type nodeDeleted struct{ *corev1.Node }

// requested is the first appearance of an Operation's name. A restore or a sync is no new request.
type requested struct{ *fettlev1alpha1.Operation }

// outsideEvent is something that people, machines or other programs do.
type outsideEvent struct{}

// eventsOf returns the write and what it means.
func eventsOf(w written, before, after *state) []event {
	events := []event{w}
	switch old := w.old.(type) {
	case nil:
		if o, is := w.object.(*fettlev1alpha1.Operation); is && !before.operationNames[o.Name] {
			events = append(events, requested{o})
		}
	case *corev1.Node:
		deleted := w.Verb == "delete" && old.DeletionTimestamp == nil
		labeled := old.Labels[ProviderLabel] == "" && after.node(old.Name).Labels[ProviderLabel] != ""
		if w.Controller && (deleted || labeled) {
			events = append(events, before.replacementOf(old.Name))
		}
		if n := after.nodes[old.Name]; n == nil {
			events = append(events, nodeDeleted{old})
		} else if n.Spec.Unschedulable != old.Spec.Unschedulable {
			events = append(events, cordonChanged{w.Writer, n.Name, n.Spec.Unschedulable})
		}
	case *fettlev1alpha1.Maintenance:
		m := cmp.Or(after.maintenances[old.Name], old)
		if m.Quarantines() && !old.Quarantines() {
			events = append(events, quarantined{m})
		}
		verified := old.Quarantines() && isVerifiedReturn(m)
		if verified || m.Spec.Released && !old.Spec.Released {
			events = append(events, released{m})
		}
		byPerson := verified || m.Spec.Released
		if old.Quarantines() && !m.Quarantines() && !byPerson && after.node(m.Spec.NodeName).UID == m.Status.NodeUID {
			events = append(events, returned{m})
		}
		events = append(events, timeouts(old, m)...)
	}
	if w.Controller {
		events = append(events, workEvents(before, after)...)
	}
	return events
}

func timeouts(old, m *fettlev1alpha1.Maintenance) (events []event) {
	for i, a := range m.Status.Attempts[:min(len(old.Status.Attempts), len(m.Status.Attempts))] {
		isNew := a.Result == fettlev1alpha1.AttemptTimedOut && old.Status.Attempts[i].Result == ""
		if isNew && a.ActionTime != nil && m.Spec.Steps[a.Step].Timeout != nil {
			key := workKey{Source{Maintenance: m.Name}, m.Spec.NodeName}
			events = append(events, timedOut{key, a.ActionTime.Time, m.Spec.Steps[a.Step].Timeout.Duration})
		}
	}
	return events
}

func workEvents(before, after *state) (events []event) {
	for key, now := range after.work {
		was := before.work[key]
		if now.open && !was.open {
			events = append(events, admitted{now})
		}
		wasCommitted := was.open && was.committed
		if now.open && now.committed && !wasCommitted {
			events = append(events, committed{now})
		}
		if now.succeeded && was.open {
			events = append(events, succeeded{now})
		}
	}
	return events
}

func (s *state) replacementOf(node string) replaced {
	for _, w := range s.work {
		if w.node == node && w.open && w.replaces {
			return replaced{w}
		}
	}
	return replaced{work{node: node}}
}
