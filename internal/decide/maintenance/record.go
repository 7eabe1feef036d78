package maintenance

import (
	"encoding/json"
	"math"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/record"
)

// Record is the progress of a Maintenance as of its last milestone.
type Record = record.Record[fettlev1alpha1.MaintenanceStatus]

// keyOf leaves out the fields with which users steer a request, because the manifest in Git lacks their changes.
func keyOf(m *fettlev1alpha1.Maintenance) string {
	s := &m.Spec
	steps := slices.Clone(s.Steps)
	for i := range steps {
		steps[i].Timeout = nil
	}
	return record.Key(m.Name, s.NodeName, s.Reason, steps, s.Verify, s.Repair, s.Expires)
}

// recordOf parses the whole record. Frequent callers use outlineOf.
func recordOf(m *fettlev1alpha1.Maintenance) (_ Record, stored bool) {
	return record.Of[fettlev1alpha1.MaintenanceStatus](m, keyOf(m))
}

// outline is a record with only the progress of its status. The controller keeps one for each Maintenance, so it must be small.
type outline record.Record[recordedProgress]

var outlines = record.Parser[outline]{Annotation: fettlev1alpha1.RecordAnnotation, Parse: func(text string) outline {
	var r Record
	if json.Unmarshal([]byte(text), &r) != nil {
		return outline{}
	}
	return outline{Key: r.Key, UID: r.UID, Created: r.Created, Status: progressOf(&r.Status)}
}}

func outlineOf(m *fettlev1alpha1.Maintenance) (_ outline, stored bool) {
	key := keyOf(m)
	if o := outlines.Get(m); o.Key == key {
		return o, true
	}
	return outline(record.New[recordedProgress](m, key)), false
}

// with returns the record of the same request for a status.
func (o outline) with(status *fettlev1alpha1.MaintenanceStatus) Record {
	return Record{Key: o.Key, UID: o.UID, Created: o.Created, Status: lasting(status)}
}

// recordedProgress is the part of a status whose change needs a new record.
type recordedProgress struct {
	Milestone                     int
	ExpiryDelaySeconds            int64
	ExpiryPauseTime, HandoverTime *metav1.Time
	HasEvidence                   bool
	ChangedParts                  []fettlev1alpha1.PartChange
}

func progressOf(s *fettlev1alpha1.MaintenanceStatus) recordedProgress {
	return recordedProgress{
		Milestone:          milestone(s),
		ExpiryDelaySeconds: s.ExpiryDelaySeconds,
		ExpiryPauseTime:    s.ExpiryPauseTime,
		HandoverTime:       s.HandoverTime,
		HasEvidence:        s.Evidence != nil,
		ChangedParts:       s.ChangedParts,
	}
}

// Annotation returns the RecordAnnotation that a Maintenance must have with a status.
func Annotation(m *fettlev1alpha1.Maintenance, status *fettlev1alpha1.MaintenanceStatus) string {
	o, stored := outlineOf(m)
	isCurrent := stored && equality.Semantic.DeepEqual(o.Status, progressOf(status))
	if status.Phase == "" || isCurrent {
		return m.Annotations[fettlev1alpha1.RecordAnnotation]
	}
	return record.Encode(o.with(status))
}

// lasting returns a status without the parts that Next derives, and without the evicted pods and the tested GPUs, which would enlarge the Node.
func lasting(status *fettlev1alpha1.MaintenanceStatus) fettlev1alpha1.MaintenanceStatus {
	s := *status
	s.ObservedGeneration = 0
	s.WaitingFor = nil
	s.Conditions = nil
	s.EvictedPods = fettlev1alpha1.EvictedPods{}
	s.GPUTest = s.GPUTest.Summary()
	return s
}

// milestone grows with the cordon, each attempt, each action, the end, the result of a recheck and the release.
func milestone(s *fettlev1alpha1.MaintenanceStatus) int {
	const finished = 1000
	last := lastAttempt(s)
	switch {
	case s.ReleaseTime != nil:
		return math.MaxInt32
	case hasEnded(s.Recheck):
		return finished + 2*int(s.FailedReleases) + 1
	case s.EndTime != nil:
		return finished + 2*int(s.FailedReleases)
	case hasActed(last):
		return 2*len(s.Attempts) + 1
	case last == nil && s.CloseTime != nil:
		return 1
	}
	return 2 * len(s.Attempts)
}

// fits reports whether a recorded status is one that Next can continue. Users can edit annotations.
func fits(m *fettlev1alpha1.Maintenance, s *fettlev1alpha1.MaintenanceStatus) bool {
	for _, a := range s.Attempts {
		if !fitsSteps(m, &a) {
			return false
		}
	}
	switch s.Phase {
	case fettlev1alpha1.MaintenanceWaiting:
		return s.StartTime == nil && milestone(s) <= 1
	case fettlev1alpha1.MaintenanceDraining, fettlev1alpha1.MaintenanceWorking, fettlev1alpha1.MaintenanceOnHold, fettlev1alpha1.MaintenanceVerifying:
		return Current(&fettlev1alpha1.Maintenance{Status: *s}) != nil
	case fettlev1alpha1.MaintenanceSucceeded, fettlev1alpha1.MaintenanceSelfHealed, fettlev1alpha1.MaintenanceCancelled, fettlev1alpha1.MaintenanceQuarantined:
		return s.EndTime != nil
	}
	return false
}

// fitsSteps reports whether a recorded attempt is one that the spec of a Maintenance can cause.
func fitsSteps(m *fettlev1alpha1.Maintenance, a *fettlev1alpha1.Attempt) bool {
	if a.Step < 0 || int(a.Step) >= len(m.Spec.Steps) {
		return false
	}
	if isTest(a) {
		return hasTest(m, a.Action)
	}
	_, runs := stepKinds[a.Action]
	return runs && a.Action == actionAt(m, int(a.Step))
}
