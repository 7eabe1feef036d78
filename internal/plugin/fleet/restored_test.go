package fleet

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

func TestRestoredMaintenanceKeepsItsAge(t *testing.T) {
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	old := fettlev1alpha1.Maintenance{Name: "old", UID: "1", CreationTimestamp: metav1.NewTime(start)}
	old.Annotations = map[string]string{
		fettlev1alpha1.RecordAnnotation: maintenance.Annotation(&old, &fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceWaiting}),
	}
	old.UID = "3"
	old.CreationTimestamp = metav1.NewTime(start.Add(2 * time.Hour))
	o := &Objects{Maintenances: []fettlev1alpha1.Maintenance{
		{Name: "new", UID: "2", CreationTimestamp: metav1.NewTime(start.Add(time.Hour))}, old,
	}}
	for view, oldest := range map[string]time.Time{
		"History":          History(o.Maintenances)[""][0].CreationTimestamp.Time,
		"HistoryOf":        o.HistoryOf("")[0].CreationTimestamp.Time,
		"ListMaintenances": o.ListMaintenances(true)[0].Created,
	} {
		if !oldest.Equal(start) {
			t.Errorf("%s starts with a request from %s, want %s", view, oldest, start)
		}
	}
}
