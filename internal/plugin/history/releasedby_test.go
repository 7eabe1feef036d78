package history

import (
	"maps"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestNameOfAFaultsReleaseOutlastsItsReturn(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.RememberedXid)
	host := &o.Hosts[0]
	entry := &host.Status.Faults[0]
	host.Annotations = map[string]string{"released-by.fettle.dev/0badf00d-1": "of a dropped fault", "other": "stays"}
	release := func(user string) {
		for key, name := range fleet.FaultReleaseNames(host, user) {
			delete(host.Annotations, key)
			if name, isSet := name.(string); isSet {
				host.Annotations[key] = name
			}
		}
		entry.End = new(metav1.NewTime(entry.Start.Add(time.Minute)))
		entry.EndedBy = fettlev1alpha1.FaultReleased
	}
	expect := func(latest, earlier string) {
		t.Helper()
		if f := OfNode(o, "a", nil, time.Time{}).Faults[0]; f.ReleasedBy != latest || f.EarlierReleasedBy != earlier {
			t.Errorf("got %q and earlier %q, want %q and %q", f.ReleasedBy, f.EarlierReleasedBy, latest, earlier)
		}
	}
	release("ann")
	expect("ann", "")
	if want := (map[string]string{fleet.FaultKey(*entry): "ann", "other": "stays"}); !maps.Equal(host.Annotations, want) {
		t.Errorf("got the annotations %v", host.Annotations)
	}
	entry.FirstStart = new(entry.Start)
	entry.Start = metav1.NewTime(entry.Start.Add(time.Hour))
	entry.End, entry.EndedBy = nil, ""
	expect("", "ann")
	release("")
	expect("", "ann")
}
