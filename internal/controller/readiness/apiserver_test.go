package readiness

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/controller/paging"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// TestNodesAreReadLiveInPages uses a real API server.
func TestNodesAreReadLiveInPages(t *testing.T) {
	cp := controlplane.ForTest(t, controlplane.Options{})
	api, err := client.New(cp.Config(), client.Options{Scheme: scheme.Scheme})
	if err != nil {
		t.Fatal(err)
	}
	for i := range paging.Size + 1 {
		n := &corev1.Node{Name: fmt.Sprintf("n%04d", i), Labels: map[string]string{"pool": "a"}, Annotations: map[string]string{taints.RecordAnnotation: "[]"}}
		if err := api.Create(t.Context(), n); err != nil {
			t.Fatal(err)
		}
	}
	nodes, err := listLive(t.Context(), api, nil)
	if err != nil || len(nodes) != paging.Size+1 {
		t.Fatalf("got %d nodes, error %v; want one more than a page", len(nodes), err)
	}
	last := nodes[paging.Size]
	if last.Name != fmt.Sprintf("n%04d", paging.Size) || last.Labels["pool"] != "a" || last.Annotations[taints.RecordAnnotation] != "[]" || last.ManagedFields != nil {
		t.Errorf("unexpected metadata of the last node: %+v", last.ObjectMeta)
	}
}
