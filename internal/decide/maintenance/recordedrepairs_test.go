package maintenance

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

func TestSinceWhenAPersonHasANode(t *testing.T) {
	withoutTrigger := func(in *Input) { in.Maintenance.Status.Trigger = nil }
	uncordoned := func(in *Input) { in.Health.Node.Spec.Unschedulable = false }
	ownCordon := func(in *Input) {
		metav1.SetMetaDataAnnotation(&in.Health.Node.ObjectMeta, nodemeta.CordonRecord, "true")
	}
	for name, tc := range map[string]struct {
		in   Input
		want time.Time
	}{
		"a person's cordon of unknown age": {repairing(rebootStep), testTime.Time},
		"a hold":                           {with(repairing(holdStep), ownCordon, withoutTrigger), ago(time.Hour).Time},
		"a requested quarantine":           {with(quarantined(), ownCordon, withoutTrigger), ago(time.Hour).Time},
		"an uncordoned hold":               {in: with(repairing(holdStep), uncordoned, withoutTrigger)},
		"a requested reboot":               {in: with(repairing(rebootStep), ownCordon, withoutTrigger)},
		"the hold of a repair":             {in: with(repairing(holdStep), ownCordon)},
		"the quarantine of a repair":       {in: with(quarantined(), ownCordon)},
	} {
		node := tc.in.Health.Node
		records := RecordsFor(node, []*fettlev1alpha1.Maintenance{tc.in.Maintenance}, tc.in.Now)
		metav1.SetMetaDataAnnotation(&node.ObjectMeta, fettlev1alpha1.MaintenanceRecordsAnnotation, records.Annotation)
		if got := TakenOutSince(node, tc.in.Now); !got.Equal(tc.want) {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}
