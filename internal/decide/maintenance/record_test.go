package maintenance

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

var quarantineTime = metav1.NewTime(time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC))

// recordedQuarantine returns a Maintenance that has its record, and whose evidence has a number of faults.
func recordedQuarantine(faults int) *fettlev1alpha1.Maintenance {
	m := &fettlev1alpha1.Maintenance{Name: "m", UID: "m"}
	m.Status = fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceQuarantined, NodeUID: "n", EndTime: &quarantineTime}
	m.Status.Evidence = &fettlev1alpha1.Evidence{}
	for range faults {
		m.Status.Evidence.Faults = append(m.Status.Evidence.Faults, fettlev1alpha1.HostCheck{Check: "gpu-xid", Reason: "XidFatal"})
	}
	m.Annotations = map[string]string{fettlev1alpha1.RecordAnnotation: Annotation(m, &m.Status)}
	return m
}

func TestRecordChangesOnlyWithProgress(t *testing.T) {
	type status = fettlev1alpha1.MaintenanceStatus
	for name, tc := range map[string]struct {
		change    func(*status)
		rewritten bool
	}{
		"the message":         {func(s *status) { s.Message = "other" }, false},
		"the release":         {func(s *status) { s.ReleaseTime = &quarantineTime }, true},
		"a delay of expiry":   {func(s *status) { s.ExpiryDelaySeconds = 1 }, true},
		"a pause of expiry":   {func(s *status) { s.ExpiryPauseTime = &quarantineTime }, true},
		"the handover":        {func(s *status) { s.HandoverTime = &quarantineTime }, true},
		"the end of evidence": {func(s *status) { s.Evidence = nil }, true},
		"a changed part":      {func(s *status) { s.ChangedParts = make([]fettlev1alpha1.PartChange, 1) }, true},
	} {
		m := recordedQuarantine(1)
		tc.change(&m.Status)
		if got := Annotation(m, &m.Status) != m.Annotations[fettlev1alpha1.RecordAnnotation]; got != tc.rewritten {
			t.Errorf("%s rewrites the record: %t, want %t", name, got, tc.rewritten)
		}
	}
}

func TestUnchangedRecordsAreNotParsedAgain(t *testing.T) {
	const faults = 200 // parsing allocates twice for each
	m := recordedQuarantine(faults)
	history := []*fettlev1alpha1.Maintenance{m}
	node := &corev1.Node{UID: "n"}
	node.Annotations = map[string]string{fettlev1alpha1.MaintenanceRecordsAnnotation: RecordsFor(node, history, quarantineTime.Time).Annotation}
	if got := testing.AllocsPerRun(5, func() { Annotation(m, &m.Status); RecordsFor(node, history, quarantineTime.Time) }); got > faults {
		t.Errorf("the record of the Maintenance took %.0f allocations", got)
	}
	if got := testing.AllocsPerRun(5, func() { KeptOnNode(m, node) }); got > 2 || !KeptOnNode(m, node) {
		t.Errorf("the record of the Node took %.0f allocations, or is missing", got)
	}
}
