package hosts_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/hosts"
	"github.com/fettle-dev/fettle/test/controlplane"
)

func TestHostIsCreatedOnceWhileCacheLags(t *testing.T) {
	plane, scheme := controlplane.ForTest(t, controlplane.Options{Audit: true}), runtime.NewScheme()
	if err := plane.Apply(t.Context(), "../../../deploy/crds"); err != nil {
		t.Fatal(err)
	}
	if err := fettlev1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	c, err := client.New(plane.Config(), client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	var creator hosts.Creator
	start, meta := time.Now(), metav1.ObjectMeta{Name: "a"}
	shown := &fettlev1alpha1.Host{ObjectMeta: meta, Spec: fettlev1alpha1.HostSpec{NodeUID: "first"}}
	for _, step := range []struct {
		name         string
		node         types.UID
		cached       *fettlev1alpha1.Host
		after, again time.Duration
		creates      int
	}{
		{name: "the node joins", node: "first", creates: 1},
		{name: "the cache is behind", node: "first", after: 2 * time.Second, again: 3 * time.Second},
		{name: "the cache never showed the Host", node: "first", after: 5 * time.Second, creates: 1},
		{name: "the cache shows the Host", node: "first", after: 6 * time.Second, cached: shown},
		{name: "the cache shows that the Host was deleted", node: "first", after: 6 * time.Second, creates: 1},
		{name: "a new node has the same name", node: "second", after: 6 * time.Second, creates: 1},
	} {
		mark, err := plane.Mark()
		if err != nil {
			t.Fatal(err)
		}
		node := &corev1.Node{Name: meta.Name, UID: step.node}
		if again, err := creator.Ensure(t.Context(), c, node, step.cached, start.Add(step.after)); err != nil || again != step.again {
			t.Errorf("%s: requeue after %s, want %s (error %v)", step.name, again, step.again, err)
		}
		since, err := plane.RequestsSince(mark)
		if got := since.Counts()["create hosts"]; err != nil || got != step.creates {
			t.Errorf("%s: got %d creates, want %d (error %v)", step.name, got, step.creates, err)
		}
		if err := c.Delete(t.Context(), &fettlev1alpha1.Host{ObjectMeta: meta}); client.IgnoreNotFound(err) != nil {
			t.Fatal(err)
		}
	}
}
