package maintenance

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/record"
)

// A restore returns objects in any order. A restored Maintenance waits this long for its Node and for its RepairPolicy.
const nodeRestoreTime, policyRestoreTime = time.Hour, 10 * time.Minute

// Restore returns a Maintenance with the annotation and the status that continue an earlier object of the same request, or nil if
// there is none. node is nil if it does not exist, and restoredAt is when a restore created the object. If wait is positive, the
// result only waits for its Node, and must not be passed to Next.
func Restore(m *fettlev1alpha1.Maintenance, node *corev1.Node, restoredAt, now time.Time) (_ *fettlev1alpha1.Maintenance, wait time.Duration) {
	r, found := earlierRecord(m, node)
	if !found {
		return nil, 0
	}
	restored := m.DeepCopy()
	metav1.SetMetaDataAnnotation(&restored.ObjectMeta, fettlev1alpha1.RecordAnnotation, record.Encode(r))
	restored.Status = *r.Status.DeepCopy()
	v := &view{Health: faults.Health{Node: node}, m: restored, now: metav1.NewTime(now.Truncate(time.Second))}
	wait = restoredAt.Add(nodeRestoreTime).Sub(now)
	switch {
	case isOver(restored):
	case v.wasReplacedByStep():
		v.Health.Node = nil
		v.finishWithoutNode(Current(restored))
	case v.isSuccessor():
		v.Health.Node = nil
		v.finish(fettlev1alpha1.MaintenanceCancelled, NodeGone, "the Node was replaced after the backup")
	case node != nil:
		v.resume()
	case wait > 0 && !isDeleted(m):
		restored.Status = fettlev1alpha1.MaintenanceStatus{}
		v.waitFor("", AwaitsNode, "the Maintenance was restored, and node "+m.Spec.NodeName+" does not exist yet")
		restored.Status = WithProgress(m, restored.Status, now)
		return restored, wait
	}
	v.setConditions()
	restored.Status = WithProgress(m, restored.Status, now)
	return restored, 0
}

// wasReplacedByStep reports whether the current step of a restored Maintenance explains why its Node is gone.
func (v *view) wasReplacedByStep() bool {
	if IsReplacing(v.m) {
		return v.Health.Node == nil || v.isSuccessor()
	}
	return asksProvider(Current(v.m)) && v.isSuccessor()
}

// NeedsRestore reports whether Restore would return a Maintenance.
func NeedsRestore(m *fettlev1alpha1.Maintenance, node *corev1.Node) bool {
	_, found := earlierRecord(m, node)
	return found
}

// earlierRecord returns the record from which a Maintenance must be restored. The one on the Node can be newer than the backup.
func earlierRecord(m *fettlev1alpha1.Maintenance, node *corev1.Node) (_ Record, found bool) {
	switch {
	case hasMoved(m, node):
		return recordAfterMove(m, node)
	case hasNoProgress(m):
		return recordOfNew(m, node)
	}
	return Record{}, false
}

// hasNoProgress reports whether an object has no progress of its own.
func hasNoProgress(m *fettlev1alpha1.Maintenance) bool {
	neverHadNode := m.Status.Reason == NodeGone && m.Status.NodeUID == ""
	return m.Status.Phase == "" || neverHadNode
}

// endedWithNode reports whether a Maintenance or its quarantine has ended because its Node was deleted.
func endedWithNode(m *fettlev1alpha1.Maintenance) bool {
	return m.Status.Reason == NodeGone || DeletedInQuarantine(m)
}

// hasMoved reports whether only the Node of a Maintenance may have been restored.
func hasMoved(m *fettlev1alpha1.Maintenance, node *corev1.Node) bool {
	if !isOtherNode(&m.Status, node) {
		return false
	}
	return Cordons(m) || endedWithNode(m)
}

// ownRecord returns the record in the annotation of a Maintenance, and whether that must continue an earlier object.
func ownRecord(m *fettlev1alpha1.Maintenance) (_ Record, continues bool) {
	own, stored := recordOf(m)
	inherited := stored && own.UID != m.UID
	return own, inherited && m.Status.Phase == "" && fits(m, &own.Status)
}

// usableEntries returns the records on a node that can continue a Maintenance. They get the evidence of its own record.
func usableEntries(m *fettlev1alpha1.Maintenance, own *Record, node *corev1.Node) (usable []nodeEntry) {
	for _, entry := range entriesOf(node) {
		if entry.Key == own.Key && fits(m, &entry.Status) {
			entry.Status.Evidence = own.Status.Evidence
			usable = append(usable, entry)
		}
	}
	return usable
}

// recordAfterMove is earlierRecord for a Maintenance that hasMoved.
func recordAfterMove(m *fettlev1alpha1.Maintenance, node *corev1.Node) (_ Record, found bool) {
	own, found := ownRecord(m)
	entries := usableEntries(m, &own, node)
	switch {
	case len(entries) == 0:
		return own, found
	case endedWithNode(m):
		return entries[0].Record, entries[0].keepsNode()
	}
	own.Status = m.Status
	return own, true
}

// recordOfNew is earlierRecord for a Maintenance that hasNoProgress.
func recordOfNew(m *fettlev1alpha1.Maintenance, node *corev1.Node) (_ Record, found bool) {
	own, found := ownRecord(m)
	for _, entry := range usableEntries(m, &own, node) {
		switch {
		case entry.Object == m.UID:
		case !found:
			if entry.Status.EndTime != nil {
				entry.Status.Message = record.NotRepeated(entry.Status.Message)
			}
			return entry.Record, true
		case milestone(&entry.Status) > milestone(&own.Status):
			return entry.Record, true
		}
	}
	return own, found
}

// resume adapts a recorded status to the node as it is now. The admission keeps its ID, under which the agent reboots only once.
func (v *view) resume() {
	s := &v.m.Status
	s.NodeUID = v.Health.Node.UID
	v.abandonRecheck()
	a := Current(v.m)
	if a == nil {
		return
	}
	cordoned := nodemeta.CordonedFor(v.Health.Node, v.m.Name)
	unchanged := !Acted(v.m) && s.BootID == bootID(v.Health)
	if unchanged && !cordoned { // the guards decide again
		v.returnToWaiting()
		return
	}
	planner.Undrain(s.Admission) // pods may have arrived since the record was written, even if the node is cordoned again
	if !hasActed(a) {
		s.Phase = fettlev1alpha1.MaintenanceDraining
		a.StartTime = v.now
		return
	}
	if !cordoned || Holds(v.m) {
		s.Phase = fettlev1alpha1.MaintenanceDraining
	}
	if asksProvider(a) { // the Node can be from a backup that precedes the label
		a.LabelTime = cmp.Or(a.LabelTime, a.ActionTime)
		a.ProviderIdleTime = nil
	}
	// The age of the backup must not use up the step's timeout.
	a.ActionTime = &v.now
	if a.VerifyTime != nil || a.Action == fettlev1alpha1.StepExternal { // a new request would power cycle the node again
		a.VerifyTime = &v.now
	}
}

// catchUp applies what may have happened between the backup and the restore.
func (v *view) catchUp() {
	if v.Restored.IsZero() || v.Health.Node == nil {
		return
	}
	until := v.Restored.Add(policyRestoreTime)
	v.requeueAt(until)
	if v.stoppedBy(planner.PolicyChanged) && v.Now.Before(until) {
		v.Stop.Reason = planner.PolicyPaused
	}
	a := Current(v.m)
	if a == nil || a.ActionTime != nil || !Reboots(a.Action) {
		return
	}
	before := v.m.Status.BootID
	for _, earlier := range v.m.Status.Attempts {
		if Reboots(earlier.Action) {
			before = cmp.Or(earlier.BootIDAfter, before)
		}
	}
	if isOtherBoot(before, bootID(v.Health)) {
		a.BootIDBefore = before
		a.ActionTime = &v.now
		a.VerifyTime = &v.now
	}
}
