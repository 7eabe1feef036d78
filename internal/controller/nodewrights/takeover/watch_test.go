package takeover

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// TestWatch runs against a real API server with the controller's RBAC permissions.
func TestWatch(t *testing.T) {
	ctx := t.Context()
	c := controlplane.ForTest(t, controlplane.Options{})
	const manifests = "../../../../deploy/controller/"
	if err := c.Apply(ctx, manifests+"00-namespaces.yaml", manifests+"10-rights.yaml"); err != nil {
		t.Fatal(err)
	}
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{corev1.AddToScheme, coordinationv1.AddToScheme, nodewrightv1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	path, err := c.ServiceAccountKubeconfig(ctx, "fettle-system", "controller", nil)
	if err != nil {
		t.Fatal(err)
	}
	asController, err := clientcmd.BuildConfigFromFlags("", path)
	if err != nil {
		t.Fatal(err)
	}
	kinds := apimeta.NewDefaultRESTMapper(nil)
	kinds.Add(nodewrightv1alpha1.GroupVersion.WithKind("NodeWright"), apimeta.RESTScopeRoot)
	kinds.Add(coordinationv1.SchemeGroupVersion.WithKind("Lease"), apimeta.RESTScopeNamespace)
	kinds.Add(corev1.SchemeGroupVersion.WithKind("Pod"), apimeta.RESTScopeNamespace)
	kinds.Add(corev1.SchemeGroupVersion.WithKind("ServiceAccount"), apimeta.RESTScopeNamespace)
	kinds.Add(DefinitionKind, apimeta.RESTScopeRoot)
	api, err := client.New(asController, client.Options{Scheme: scheme, Mapper: kinds})
	if err != nil {
		t.Fatal(err)
	}
	admin, err := client.New(c.Config(), client.Options{Scheme: scheme, Mapper: kinds})
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var emitted []string // guarded by mu
	w := New(api, api, func(context.Context) bool { return true }, func(e events.Event) {
		mu.Lock()
		defer mu.Unlock()
		emitted = append(emitted, e.Reason+" "+e.Regarding.Name)
	}, logr.Discard())
	if got := w.Foreign(); got != notCheckedMessage {
		t.Errorf("Foreign() before the first check = %q", got)
	}
	check := func(t *testing.T, want string) {
		t.Helper()
		got, err := w.Check(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) || w.Foreign() != got {
			t.Errorf("Check() = %q, want %q; Foreign() = %q", got, want, w.Foreign())
		}
	}
	expect := func(t *testing.T, events ...string) {
		t.Helper()
		mu.Lock()
		defer mu.Unlock()
		if strings.Join(emitted, ", ") != strings.Join(events, ", ") {
			t.Errorf("got events %q, want %q", emitted, events)
		}
		emitted = nil
	}
	nw := &nodewrightv1alpha1.NodeWright{Name: "gpu"}
	ready := func(t *testing.T) (*metav1.Condition, string) {
		t.Helper()
		if err := admin.Get(ctx, client.ObjectKeyFromObject(nw), nw); err != nil {
			t.Fatal(err)
		}
		return apimeta.FindStatusCondition(nw.Status.Conditions, "Ready"), nw.ResourceVersion
	}

	t.Run("CRDs not installed", func(t *testing.T) {
		check(t, "")
		expect(t)
	})
	lease := &coordinationv1.Lease{
		Namespace: "default", Name: LeaseName,
		Spec: coordinationv1.LeaseSpec{HolderIdentity: new("pod-1"), LeaseDurationSeconds: new(int32(3600))},
	}
	t.Run("operator running without the CRDs", func(t *testing.T) {
		if err := admin.Create(ctx, lease); err != nil {
			t.Fatal(err)
		}
		check(t, "holds Lease default/3c22c1ae.nvidia.com as pod-1")
		renew(t, admin, lease)
		check(t, "holds Lease default/3c22c1ae.nvidia.com as pod-1")
		expect(t)
		if err := admin.Delete(ctx, lease); err != nil {
			t.Fatal(err)
		}
		check(t, "")
	})
	if err := c.Apply(ctx, "../../../../deploy/nodewright"); err != nil {
		t.Fatal(err)
	}
	if err := admin.Create(ctx, nw); err != nil {
		t.Fatal(err)
	}
	t.Run("Fettle's CRDs", func(t *testing.T) {
		check(t, "")
		if condition, _ := ready(t); condition != nil {
			t.Errorf("%+v", condition)
		}
	})
	t.Run("renewed Lease", func(t *testing.T) {
		lease.ResourceVersion = ""
		if err := admin.Create(ctx, lease); err != nil {
			t.Fatal(err)
		}
		check(t, "holds Lease") // the Lease may be abandoned, so nothing is reported yet
		expect(t)
		renew(t, admin, lease)
		check(t, "holds Lease")
		expect(t, "ForeignController gpu")
		condition, version := ready(t)
		if condition == nil || condition.Status != metav1.ConditionFalse || condition.Reason != ForeignController || !strings.Contains(condition.Message, "scale its Deployment to 0") {
			t.Errorf("%+v", condition)
		}
		renew(t, admin, lease)
		check(t, "holds Lease") // reported only once
		expect(t)
		if _, again := ready(t); again != version {
			t.Error("the status was written again")
		}
		if err := admin.Delete(ctx, lease); err != nil {
			t.Fatal(err)
		}
		check(t, "")
	})
	t.Run("stage pod outlives the operator", func(t *testing.T) {
		stage := &corev1.Pod{
			Namespace: "default", Name: "stage", Labels: map[string]string{"nodewright.nvidia.com/name": "gpu", "nodewright.nvidia.com/package": "tuning-1.0.0"},
			Spec: corev1.PodSpec{NodeName: "n0", HostPID: true, Containers: []corev1.Container{{Name: "apply", Image: "example.com/agent"}}},
		}
		alike := stage.DeepCopy()
		alike.Name, alike.Spec.HostPID, lease.ResourceVersion = "alike", false, ""
		for _, o := range []client.Object{&corev1.ServiceAccount{Namespace: "default", Name: "default"}, lease, stage, alike} {
			if err := admin.Create(ctx, o); err != nil {
				t.Fatal(err)
			}
		}
		check(t, "holds Lease")
		if err := admin.Delete(ctx, lease); err != nil {
			t.Fatal(err)
		}
		check(t, "1 in total, including default/stage on node n0")
		check(t, "default/stage")
		expect(t, "ForeignPods gpu")
		stage.Status.Phase = corev1.PodSucceeded
		if err := admin.Status().Update(ctx, stage); err != nil {
			t.Fatal(err)
		}
		check(t, "")
	})
	t.Run("CRD without the schema annotation", func(t *testing.T) {
		definitionPatch(t, admin, `[{"op":"remove","path":"/metadata/annotations/fettle.dev~1schema"}]`)
		check(t, "is not Fettle's version")
		expect(t, "ForeignSchema gpu")
		if condition, _ := ready(t); condition == nil || condition.Reason != ForeignSchema {
			t.Errorf("%+v", condition)
		}
		definitionPatch(t, admin, `[{"op":"add","path":"/metadata/annotations/fettle.dev~1schema","value":"1"}]`)
		check(t, "")
	})
	t.Run("foreign schema with Fettle's annotation", func(t *testing.T) {
		definitionPatch(t, admin, `[{"op":"replace","path":"/spec/versions/0/schema","value":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]`)
		check(t, "is not Fettle's version")
		if err := c.Apply(ctx, "../../../../deploy/nodewright"); err == nil {
			t.Error("apply overwrote a foreign schema without --force-conflicts")
		}
		if _, err := c.Kubectl(ctx, "apply", "--server-side", "--force-conflicts", "--filename=../../../../deploy/nodewright"); err != nil {
			t.Fatal(err)
		}
		check(t, "")
		ready(t) // the NodeWright still exists
	})
	t.Run("a read error keeps the previous finding", func(t *testing.T) {
		late, cancel := context.WithCancel(ctx)
		cancel()
		if got, err := w.Check(late); err == nil || got != "" || w.Foreign() != "" {
			t.Errorf("%q, %v", got, err)
		}
	})
}

// renew renews the Lease as its holder would.
func renew(t *testing.T, api client.Client, lease *coordinationv1.Lease) {
	t.Helper()
	if err := api.Get(t.Context(), client.ObjectKeyFromObject(lease), lease); err != nil {
		t.Fatal(err)
	}
	lease.Spec.RenewTime = &metav1.MicroTime{Time: time.Now()}
	if err := api.Update(t.Context(), lease); err != nil {
		t.Fatal(err)
	}
}

func definitionPatch(t *testing.T, api client.Client, patch string) {
	t.Helper()
	crd := &unstructured.Unstructured{}
	crd.SetGroupVersionKind(DefinitionKind)
	crd.SetName("nodewrights.nodewright.nvidia.com")
	if err := api.Patch(t.Context(), crd, client.RawPatch(types.JSONPatchType, []byte(patch))); err != nil {
		t.Fatal(err)
	}
}
