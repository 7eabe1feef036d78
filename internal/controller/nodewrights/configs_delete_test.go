package nodewrights

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

func TestDeleteUnusedConfigs(t *testing.T) {
	scheme := runtime.NewScheme()
	if corev1.AddToScheme(scheme) != nil || fettlev1alpha1.AddToScheme(scheme) != nil {
		t.Fatal("cannot build the scheme")
	}
	for name, tc := range map[string]struct {
		nodeWright                string
		searches                  int
		cacheLags, standby, stays bool
	}{
		"unused twice":               {nodeWright: "set", searches: 2},
		"unused once":                {nodeWright: "set", searches: 1, stays: true},
		"the cache lacks a HostWork": {nodeWright: "set", searches: 2, cacheLags: true, stays: true},
		"not the leader":             {nodeWright: "set", searches: 2, standby: true, stays: true},
		"its NodeWright is missing":  {nodeWright: "other", searches: 2, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			config := &corev1.ConfigMap{Name: "set-tuning-0.9.0", Annotations: map[string]string{
				view.ConfigNodeWrightAnnotation: "set", view.ConfigPackageAnnotation: "tuning", view.ConfigVersionAnnotation: "0.9.0",
			}}
			live := fake.NewClientBuilder().WithScheme(scheme).WithObjects(config)
			if tc.cacheLags {
				old := worktest.BasePlan(worktest.NodeWright("set"))
				old.Packages[0].Spec.Version = "0.9.0"
				live.WithObjects(&fettlev1alpha1.HostWork{Name: "n0", Spec: fettlev1alpha1.HostWorkSpec{Work: []fettlev1alpha1.PlannedWork{old}}})
			}
			server := live.Build()
			cache := fake.NewClientBuilder().WithScheme(scheme).WithObjects(config).Build()
			leadership := &worktest.Env{}
			leadership.NotLeader.Store(tc.standby)
			m := NewManager(Options{Cache: cache, Live: server, Client: server, Leadership: leadership})
			snapshot := view.NewSnapshot(&fettlev1alpha1.FleetPolicySpec{}, []*view.NodeWright{{Object: worktest.NodeWright(tc.nodeWright)}})
			start := time.Now()
			for after := time.Duration(0); after < time.Duration(tc.searches)*sweepInterval; after += time.Minute {
				m.DeleteUnusedConfigs(t.Context(), snapshot, start.Add(after))
			}
			if err := server.Get(t.Context(), client.ObjectKeyFromObject(config), config); (err == nil) != tc.stays {
				t.Errorf("reading the ConfigMap returned %v, want it to exist: %t", err, tc.stays)
			}
		})
	}
}
