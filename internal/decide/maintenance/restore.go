package maintenance

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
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
	v := &view{Input: Input{Health: Health{Node: node}}, m: restored, now: metav1.NewTime(now.Truncate(time.Second))}
	wait = restoredAt.Add(nodeRestoreTime).Sub(now)
	switch {
	case restored.Finished() && !restored.Quarantines():
	case IsReplacing(restored) && (node == nil || v.isSuccessor()), asksProvider(Current(restored)) && node != nil && v.isSuccessor():
		v.Health.Node = nil
		v.finishWithoutNode(Current(restored))
	case node != nil && v.isSuccessor():
		v.Health.Node = nil
		v.finish(fettlev1alpha1.MaintenanceCancelled, NodeGone, "the Node was replaced after the backup")
	case node != nil:
		v.resume()
	case wait > 0 && m.DeletionTimestamp == nil:
		restored.Status = fettlev1alpha1.MaintenanceStatus{}
		v.waitFor("", AwaitsNode, "the Maintenance was restored, and node "+m.Spec.NodeName+" does not exist yet")
		restored.Status = WithProgress(m, restored.Status, now)
		return restored, wait
	}
	v.setConditions()
	restored.Status = WithProgress(m, restored.Status, now)
	return restored, 0
}

// NeedsRestore reports whether Restore would return a Maintenance.
func NeedsRestore(m *fettlev1alpha1.Maintenance, node *corev1.Node) bool {
	_, found := earlierRecord(m, node)
	return found
}

// earlierRecord returns the record from which a Maintenance must be restored. The one on the Node can be newer than the backup.
func earlierRecord(m *fettlev1alpha1.Maintenance, node *corev1.Node) (_ Record, found bool) {
	isNew := m.Status.Phase == "" || m.Status.Reason == NodeGone && m.Status.NodeUID == ""
	endedWithNode := m.Status.Reason == NodeGone || DeletedInQuarantine(m)
	otherNode := node != nil && m.Status.NodeUID != "" && m.Status.NodeUID != node.UID
	moved := otherNode && (Cordons(m) || endedWithNode) // only the Node was restored
	if !isNew && !moved {
		return Record{}, false
	}
	own, stored := recordOf(m)
	inherited := stored && own.UID != m.UID
	found = inherited && m.Status.Phase == "" && fits(m, &own.Status)
	for _, entry := range entriesOf(node) {
		entry.Status.Evidence = own.Status.Evidence
		switch {
		case entry.Key != own.Key || !fits(m, &entry.Status):
		case moved && endedWithNode:
			return entry.Record, entry.keepsNode()
		case moved:
			own.Status = m.Status
			return own, true
		case entry.Object == m.UID:
		case !found && entry.Status.EndTime != nil:
			entry.Status.Message = record.NotRepeated(entry.Status.Message)
			return entry.Record, true
		case !found || milestone(&entry.Status) > milestone(&own.Status):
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
	if !cordoned && !Acted(v.m) && s.BootID == v.Health.bootID() { // the guards decide again
		v.returnToWaiting()
		return
	}
	planner.Undrain(s.Admission) // pods may have arrived since the record was written, even if the node is cordoned again
	if !cordoned || a.ActionTime == nil || Holds(v.m) {
		s.Phase = fettlev1alpha1.MaintenanceDraining
	}
	if a.ActionTime == nil {
		a.StartTime = v.now
		return
	}
	if asksProvider(a) { // the Node can be from a backup that precedes the label
		a.LabelTime = cmp.Or(a.LabelTime, a.ActionTime)
		a.ProviderIdleTime = nil
	}
	a.ActionTime = &v.now                                               // the age of the backup must not use up the step's timeout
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
	if v.Stop.Reason == planner.PolicyChanged && v.Now.Before(until) {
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
	if before != "" && before != cmp.Or(v.Health.bootID(), before) {
		a.BootIDBefore = before
		a.ActionTime = &v.now
		a.VerifyTime = &v.now
	}
}
