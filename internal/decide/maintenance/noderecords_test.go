package maintenance

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestSecondQuarantineIsKeptUntilItsRecordIsGone(t *testing.T) {
	now := metav1.NewTime(time.Unix(1e9, 0))
	m := &fettlev1alpha1.Maintenance{
		Name: "second", GenerateName: "s", UID: "second",
		Status: fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceQuarantined, NodeUID: "node", EndTime: &now},
	}
	node := &corev1.Node{UID: "node", Annotations: map[string]string{fettlev1alpha1.MaintenanceAnnotation: "first"}}
	writeRecords := func() {
		node.Annotations[fettlev1alpha1.MaintenanceRecordsAnnotation] = RecordsFor(node, []*fettlev1alpha1.Maintenance{m}, now.Time).Annotation
	}
	writeRecords()
	m.Spec.Released = true
	m.Status.ReleaseTime = &now
	if !KeptOnNode(m, node) {
		t.Error("the object may disappear although its record still keeps the node")
	}
	writeRecords()
	if KeptOnNode(m, node) {
		t.Error("the object is kept although the Node has no record of it")
	}
}

func TestNodeRemembersAYearOfFortnightlyRequests(t *testing.T) {
	now := metav1.NewTime(time.Unix(1e9, 0))
	node := &corev1.Node{UID: "node"}
	var history []*fettlev1alpha1.Maintenance
	for i := range 26 {
		name := fmt.Sprint("reboot-", i)
		history = append(history, &fettlev1alpha1.Maintenance{
			Name: name, UID: types.UID(name), CreationTimestamp: metav1.NewTime(now.AddDate(0, 0, -14*i)),
			Status: fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceSucceeded, Reason: AlreadyRebooted, NodeUID: "node", EndTime: &now},
		})
	}
	node.Annotations = map[string]string{fettlev1alpha1.MaintenanceRecordsAnnotation: RecordsFor(node, history, now.Time).Annotation}
	for _, m := range history {
		recreated := &fettlev1alpha1.Maintenance{Name: m.Name, UID: "recreated"}
		if restored, _ := Restore(recreated, node, now.Time, now.Time); restored == nil || !restored.Finished() {
			t.Errorf("%s would run again", m.Name)
		}
	}
}
