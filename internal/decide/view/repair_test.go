package view

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

func TestRestoreLastsUntilEachMaintenanceHasItsStatus(t *testing.T) {
	now := metav1.Unix(1e9, 0)
	harmful := fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceQuarantined, Reason: maintenance.NodeLost, NodeUID: "lost", EndTime: &now}
	m := &fettlev1alpha1.Maintenance{Name: "reboot", UID: "first"}
	in := Maintenances{History: map[string][]*fettlev1alpha1.Maintenance{"lost": {m}}}
	if in.awaitRestore() {
		t.Error("a new request counts as a restore")
	}
	m.Annotations = map[string]string{fettlev1alpha1.RecordAnnotation: maintenance.Annotation(m, &harmful)}
	m.UID = "restored"
	if !in.awaitRestore() {
		t.Error("the restore is over before the status is back")
	}
	m.Status = harmful
	if in.awaitRestore() {
		t.Error("the restore goes on after the status is back")
	}
}
