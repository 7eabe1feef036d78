package maintenance

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/record"
)

const (
	// replaceTime is how long a node stays cordoned after its hold or quarantine was deleted, because tools replace an object by
	// deleting and creating it.
	replaceTime = 30 * time.Second
	// missingTime is how long an active Maintenance may be missing before its node is reported as quarantined.
	missingTime = 10 * time.Minute
	// maxFinishedEntries limits the records on a Node that only keep a request from running again. Each takes less than 1 KiB.
	maxFinishedEntries = 32
)

// nodeEntry is an item of MaintenanceRecordsAnnotation. Later releases must be able to read it.
type nodeEntry struct {
	Record
	// Name and Object are the name and the UID of the last object that had the request.
	Name   string    `json:"name"`
	Object types.UID `json:"object"`
	// Gone is when that object was deleted or found missing.
	Gone *metav1.Time `json:"gone,omitempty"`
	// Released is true if a user has deleted the object or uncordoned the node.
	Released bool `json:"released,omitempty"`
}

var nodeEntries = record.Parser[[]nodeEntry]{Annotation: fettlev1alpha1.MaintenanceRecordsAnnotation, Parse: func(text string) (entries []nodeEntry) {
	if json.Unmarshal([]byte(text), &entries) != nil {
		return nil
	}
	return entries
}}

// entriesOf returns the records on a node, which may be nil. They must not be modified. A malformed annotation has none.
func entriesOf(node *corev1.Node) []nodeEntry {
	if node == nil {
		return nil
	}
	return nodeEntries.Get(node)
}

// object returns a Maintenance that has only the recorded status.
func (e *nodeEntry) object() *fettlev1alpha1.Maintenance {
	return &fettlev1alpha1.Maintenance{Status: e.Status}
}

// keepsNode reports whether the node must not return to service without the Maintenance. That includes a drain, because
// the action may have followed the backup.
func (e *nodeEntry) keepsNode() bool {
	return Cordons(e.object())
}

// isOf reports whether the entry is about a Maintenance, or about an earlier object with the same request.
func (e *nodeEntry) isOf(m *fettlev1alpha1.Maintenance) bool {
	if e.Name != m.Name {
		return false
	}
	return e.Object == m.UID || e.Key == keyOf(m)
}

// NodeRecords is what a Node must have so that its Maintenances survive the loss of their objects.
type NodeRecords struct {
	// Annotation is the value of MaintenanceRecordsAnnotation.
	Annotation string
	// Cordon names a missing Maintenance for which the node stays cordoned. Quarantine is the message of its quarantine, if any.
	Cordon, Quarantine string
	// Due is when the result changes without any event, or zero.
	Due time.Time
}

// RecordsFor returns the records of a node with this history.
func RecordsFor(node *corev1.Node, history []*fettlev1alpha1.Maintenance, now time.Time) NodeRecords {
	b := &recordsBuilder{node: node, now: metav1.NewTime(now.Truncate(time.Second)), unmatched: slices.Clone(entriesOf(node))}
	for _, m := range history {
		b.add(m)
	}
	for _, entry := range b.unmatched {
		b.addMissing(entry)
	}
	slices.SortFunc(b.entries, func(x, y nodeEntry) int { return cmp.Or(y.Created.Compare(x.Created.Time), cmp.Compare(x.Key, y.Key)) })
	var kept []nodeEntry
	finished := 0
	for _, entry := range b.entries {
		entry.Status.Evidence = nil // too large for an object that so many clients watch
		cordons := entry.keepsNode()
		if !cordons {
			finished++
		}
		if cordons || finished <= maxFinishedEntries {
			kept = append(kept, entry)
		}
	}
	if len(kept) > 0 {
		b.Annotation = record.Encode(kept)
	}
	return b.NodeRecords
}

// KeptOnNode reports whether a Node, which may be nil, is still cordoned for a Maintenance. Its annotation names only one of them,
// and the record of another would keep the cordon if its object disappeared now.
func KeptOnNode(m *fettlev1alpha1.Maintenance, node *corev1.Node) bool {
	named := node != nil && node.Annotations[fettlev1alpha1.MaintenanceAnnotation] == m.Name
	return named || slices.ContainsFunc(entriesOf(node), func(e nodeEntry) bool { return e.Object == m.UID && e.keepsNode() })
}

// LeftToNode reports whether the Node keeps the cordon of a deleted Maintenance, so that the object may disappear.
func LeftToNode(m *fettlev1alpha1.Maintenance, node *corev1.Node) bool {
	return slices.ContainsFunc(entriesOf(node), func(e nodeEntry) bool { return e.Object == m.UID && e.Released })
}

// recordsBuilder is one call to RecordsFor.
type recordsBuilder struct {
	NodeRecords
	node *corev1.Node
	now  metav1.Time
	// unmatched has the stored entries for which no object was found yet.
	unmatched, entries []nodeEntry
}

// takeEntry removes the stored entry of a Maintenance from unmatched, and returns it or the zero value.
func (b *recordsBuilder) takeEntry(m *fettlev1alpha1.Maintenance) (stored nodeEntry) {
	at := slices.IndexFunc(b.unmatched, func(e nodeEntry) bool { return e.isOf(m) })
	if at >= 0 {
		stored = b.unmatched[at]
		b.unmatched = slices.Delete(b.unmatched, at, at+1)
	}
	return stored
}

func (b *recordsBuilder) add(m *fettlev1alpha1.Maintenance) {
	stored := b.takeEntry(m)
	if earlier, restoring := earlierRecord(m, b.node); restoring {
		if stored.Key != "" {
			b.entries = append(b.entries, stored)
		}
		if entry := (nodeEntry{Record: earlier, Name: m.Name}); nodemeta.IsClosed(b.node) && entry.keepsNode() {
			b.keepCordon(&entry)
		}
		return
	}
	if isOnlyDeleted(m) && stored.keepsNode() {
		wasHeld := Holds(stored.object()) && !m.Spec.Cancelled
		switch {
		case m.Status.ReleaseTime != nil:
			stored.Status = lasting(&m.Status)
			stored.Status.ReleaseTime = nil
			stored.Status.ReleaseReason = ""
			b.addDeleted(stored, m)
			return
		case wasHeld && m.Finished():
			b.addDeleted(stored, m)
			return
		case wasHeld:
			b.entries = append(b.entries, stored)
			return
		}
	}
	if b.needsEntry(m) {
		b.entries = append(b.entries, updatedEntry(stored, m))
	}
}

// isOnlyDeleted reports whether a Maintenance is deleted without a release, so that a tool may be about to create it again.
func isOnlyDeleted(m *fettlev1alpha1.Maintenance) bool {
	releasePending := m.Spec.Released && releaseRequests(m) > m.Status.FailedReleases
	return isDeleted(m) && !releasePending && !skipsVerification(m)
}

// addDeleted keeps the entry of a hold or a quarantine that its deletion has ended.
func (b *recordsBuilder) addDeleted(stored nodeEntry, m *fettlev1alpha1.Maintenance) {
	stored.Object = m.UID
	stored.Released = true
	b.addMissing(stored)
}

// needsEntry reports whether a Maintenance cordons the node, or must not run again if Git creates it again.
func (b *recordsBuilder) needsEntry(m *fettlev1alpha1.Maintenance) bool {
	if Cordons(m) && isOwnNode(&m.Status, b.node) {
		return true
	}
	return IsNamedByUser(m) && changedHost(m)
}

// changedHost reports whether a Maintenance has done something that must not be repeated.
func changedHost(m *fettlev1alpha1.Maintenance) bool {
	changes := func(a fettlev1alpha1.Attempt) bool { return hasActed(&a) && a.Action != fettlev1alpha1.StepHold }
	return m.Status.Reason == AlreadyRebooted || slices.ContainsFunc(m.Status.Attempts, changes)
}

func updatedEntry(stored nodeEntry, m *fettlev1alpha1.Maintenance) nodeEntry {
	o, _ := outlineOf(m)
	r := o.with(&m.Status)
	if stored.Key == r.Key && milestone(&stored.Status) == milestone(&m.Status) {
		r.Status = stored.Status
	}
	return nodeEntry{Record: r, Name: m.Name, Object: m.UID}
}

// addMissing keeps the entry of an object that is gone, for as long as the object may return.
func (b *recordsBuilder) addMissing(entry nodeEntry) {
	entry.Gone = cmp.Or(entry.Gone, &b.now)
	cordoned := entry.keepsNode() && nodemeta.IsClosed(b.node)
	if entry.keepsNode() && !cordoned { // a user has uncordoned the node
		entry.Released = true
	}
	switch {
	case cordoned && !entry.Released:
		b.keepCordon(&entry)
		if entry.object().Quarantines() || !b.before(entry.Gone.Add(missingTime)) {
			b.Quarantine = DescribeMissing(entry.Name, b.node.Name)
		}
	case cordoned && b.before(entry.Gone.Add(replaceTime)):
		b.keepCordon(&entry)
	case !changedHost(entry.object()) || !b.before(entry.Gone.Add(record.Retention)):
		return
	}
	b.entries = append(b.entries, entry)
}

// DescribeMissing explains why a node stays cordoned for a Maintenance that does not exist.
func DescribeMissing(name, node string) string {
	return fmt.Sprintf("node %[2]s is cordoned for Maintenance %[1]s, which is missing; restore it, or check the node and run: kubectl uncordon %[2]s", name, node)
}

func (b *recordsBuilder) keepCordon(entry *nodeEntry) {
	if b.Cordon == "" || entry.Name == b.node.Annotations[fettlev1alpha1.MaintenanceAnnotation] {
		b.Cordon = entry.Name
	}
	if entry.object().Quarantines() {
		b.Quarantine = "Maintenance " + entry.Name + ": " + entry.Status.Message
	}
}

// before reports whether t is in the future, and then makes it due.
func (b *recordsBuilder) before(t time.Time) bool {
	future := b.now.Time.Before(t)
	if future && (b.Due.IsZero() || t.Before(b.Due)) {
		b.Due = t
	}
	return future
}
