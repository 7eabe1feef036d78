package ledger

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

func TestRecreatedMaintenanceReturnsToItsPlace(t *testing.T) {
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	created := func(name, uid string, after time.Duration) *fettlev1alpha1.Maintenance {
		return &fettlev1alpha1.Maintenance{Name: name, UID: types.UID(uid), CreationTimestamp: metav1.NewTime(start.Add(after))}
	}
	record := maintenance.Annotation(created("old", "1", 0), &fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceWaiting})
	l := New()
	l.ObserveMaintenance(created("new", "2", time.Hour))
	l.ObserveMaintenance(created("old", "3", 2*time.Hour))

	annotated := created("old", "3", 2*time.Hour)
	annotated.Annotations = map[string]string{fettlev1alpha1.RecordAnnotation: record}
	l.UpdateMaintenance(l.UpdateMaintenance(annotated)) // a caller can pass the result back
	first := l.MaintenancesOn("")[0]
	if first.Object.UID != "3" || !first.Object.CreationTimestamp.Time.Equal(start) {
		t.Errorf("the oldest Maintenance is %+v, want the recreated one with its first creation time", first.Object.ObjectMeta)
	}
	if want := start.Add(2 * time.Hour); !first.Restored.Equal(want) || !annotated.CreationTimestamp.Time.Equal(want) {
		t.Errorf("restored at %s, and the informer's object is from %s; want %s for both", first.Restored, annotated.CreationTimestamp, want)
	}
}
