package controller

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
)

func TestAgentNodes(t *testing.T) {
	store := toolscache.NewStore(toolscache.MetaNamespaceKeyFunc)
	healthy := []corev1.NodeCondition{{Type: fettlev1alpha1.ConditionHealthy, Status: corev1.ConditionTrue}}
	for _, node := range []*corev1.Node{
		{Name: "healthy", Status: corev1.NodeStatus{Conditions: healthy}},
		{Name: "cordoned", Spec: corev1.NodeSpec{Unschedulable: true}},
	} {
		if err := store.Add(node); err != nil {
			t.Fatal(err)
		}
	}
	for _, tc := range []struct {
		node                         string
		synced, setAside, conditions bool
	}{
		{node: "healthy", synced: true, conditions: true},
		{node: "cordoned", synced: true, setAside: true},
		{node: "absent", synced: true},
		{node: "cordoned", conditions: true},
		{node: "absent", conditions: true},
	} {
		nodes := agentNodes{store: store, hasSynced: func() bool { return tc.synced }, maintenances: ledger.New().HistoryOf}
		got := tc
		got.conditions = nodes.hasAgentConditions(tc.node)
		allocations := testing.AllocsPerRun(10_000, func() { got.setAside = nodes.isSetAside(tc.node) })
		if got != tc || allocations > 0 {
			t.Errorf("got %+v with %v allocations, want %+v with none", got, allocations, tc)
		}
	}
}

func TestHoldSetsASilentNodeAsideOnlyFromItsDate(t *testing.T) {
	store := toolscache.NewStore(toolscache.MetaNamespaceKeyFunc)
	down := corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}}
	if err := store.Add(&corev1.Node{Name: "a", Status: down}); err != nil {
		t.Fatal(err)
	}
	for startsIn, want := range map[time.Duration]bool{time.Hour: false, -time.Hour: true} {
		hold := &fettlev1alpha1.Maintenance{Spec: fettlev1alpha1.MaintenanceSpec{
			Steps: []fettlev1alpha1.MaintenanceStep{{Hold: &fettlev1alpha1.EmptyStep{}}}, NotBefore: new(metav1.NewTime(time.Now().Add(startsIn))),
		}}
		history := func(string) []*fettlev1alpha1.Maintenance { return []*fettlev1alpha1.Maintenance{hold} }
		if got := (agentNodes{store: store, hasSynced: func() bool { return true }, maintenances: history}).isSetAside("a"); got != want {
			t.Errorf("a hold that starts in %s: got %t", startsIn, got)
		}
	}
}
