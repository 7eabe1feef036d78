package webhook

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/webhook/certs"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/port"
)

const namespace = "fettle-system"

// TestWebhookWithAPIServer applies the manifests to a real API server, serves the webhook with the controller's RBAC
// permissions, and then stops it.
func TestWebhookWithAPIServer(t *testing.T) {
	ctx := t.Context()
	c := controlplane.ForTest(t, controlplane.Options{})
	const deploy = "../../../deploy/"
	if err := c.Apply(ctx, deploy+"crds", deploy+"nodewright", deploy+"controller/00-namespaces.yaml", deploy+"controller/10-rights.yaml",
		deploy+"controller/25-webhook.yaml", deploy+"rollouts/webhook.yaml"); err != nil {
		t.Fatal(err)
	}
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		corev1.AddToScheme, admissionregistrationv1.AddToScheme, fettlev1alpha1.AddToScheme, nodewrightv1alpha1.AddToScheme, readinessv1alpha1.AddToScheme,
	} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	var warned []string
	config := rest.CopyConfig(c.Config())
	config.WarningHandlerWithContext = warnings{&warned}
	admin, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}

	t.Run("creation fails before the webhook is up", func(t *testing.T) {
		if err := admin.Create(ctx, aNodeWright()); err == nil || !strings.Contains(err.Error(), "failed calling webhook") {
			t.Errorf("%v", err)
		}
	})

	stop := serve(t, c, admin, scheme)
	await.That(t, "the webhook responds", func() bool {
		return admin.Create(ctx, aNodeWright(), client.DryRunAll) == nil
	})

	policy := &nodewrightv1alpha1.DeploymentPolicy{Name: "p", Spec: nodewrightv1alpha1.DeploymentPolicySpec{Default: nodewrightv1alpha1.PolicyDefault{
		Budget: nodewrightv1alpha1.DeploymentBudget{Count: new(int32(1))}, Strategy: nodewrightv1alpha1.DeploymentStrategy{Fixed: &nodewrightv1alpha1.FixedStrategy{}},
	}}}
	nw := aNodeWright(withPolicy("p"))
	t.Run("errors that the schema cannot express are rejected", func(t *testing.T) {
		must.NoError(t, checkRejected(admin.Create(ctx, nw), `spec.deploymentPolicy: Not found: "p"`))
		cyclic := aNodeWright(func(nw *nodewrightv1alpha1.NodeWright) {
			p := nw.Spec.Packages["tuning"]
			p.DependsOn = map[string]nodewrightv1alpha1.PackageVersion{"tuning": "1.2.3"}
			nw.Spec.Packages["tuning"] = p
		})
		must.NoError(t, checkRejected(admin.Create(ctx, cyclic), "dependencies must not form a cycle"))
		twice := policy.DeepCopy()
		for _, name := range []string{"a", "b"} {
			twice.Spec.Compartments = append(twice.Spec.Compartments, nodewrightv1alpha1.Compartment{
				Name: name, Selector: metav1.LabelSelector{MatchLabels: map[string]string{"x": "y"}}, Budget: policy.Spec.Default.Budget,
			})
		}
		must.NoError(t, checkRejected(admin.Create(ctx, twice), "duplicates the selector of compartment a"))
	})
	t.Run("a policy in use cannot be deleted", func(t *testing.T) {
		must.NoError(t, admin.Create(ctx, policy))
		must.NoError(t, admin.Create(ctx, nw))
		must.NoError(t, checkRejected(admin.Delete(ctx, policy), "the policy is in use by NodeWright gpu"))
	})
	t.Run("warnings reach the client", func(t *testing.T) {
		warned = nil
		everywhere := aNodeWright(func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Name, nw.Spec.NodeSelectors = "everywhere", metav1.LabelSelector{}
		})
		must.NoError(t, admin.Create(ctx, everywhere, client.DryRunAll))
		if len(warned) != 1 || !strings.Contains(warned[0], "every node of the cluster is selected") {
			t.Errorf("%q", warned)
		}
	})
	t.Run("an installed package cannot be removed until it is uninstalled", func(t *testing.T) {
		work := &fettlev1alpha1.HostWork{Name: "n", Spec: fettlev1alpha1.HostWorkSpec{NodeUID: "u", FormatVersion: 1}}
		must.NoError(t, admin.Create(ctx, work))
		work.Status.Work = []fettlev1alpha1.WorkProgress{{NodeWright: "gpu", Status: nodewrightv1alpha1.StatusComplete, Packages: []fettlev1alpha1.PackageProgress{
			{Name: "tuning", Version: "1.2.3", Image: "x/tuning", Stage: "config", State: "complete"},
		}}}
		must.NoError(t, admin.Status().Update(ctx, work))
		removed := nw.DeepCopy()
		removed.Spec.Packages = nil
		await.That(t, "the removal is rejected", func() bool {
			return checkRejected(admin.Update(ctx, removed.DeepCopy(), client.DryRunAll), "must be uninstalled first") == nil
		})
		work.Status.Work[0].Packages = nil
		must.NoError(t, admin.Status().Update(ctx, work))
		await.That(t, "the removal is allowed", func() bool { return admin.Update(ctx, removed.DeepCopy(), client.DryRunAll) == nil })
	})
	t.Run("a removed CA bundle is restored", func(t *testing.T) {
		validation := &admissionregistrationv1.ValidatingWebhookConfiguration{Name: Validation}
		must.NoError(t, admin.Patch(ctx, validation, client.RawPatch(types.JSONPatchType, []byte(`[{"op":"remove","path":"/webhooks/1/clientConfig/caBundle"}]`))))
		await.That(t, "the CA bundle is restored", func() bool {
			must.NoError(t, admin.Get(ctx, client.ObjectKeyFromObject(validation), validation))
			return len(validation.Webhooks[1].ClientConfig.CABundle) > 0
		})
	})
	t.Run("a policy in use can be updated", func(t *testing.T) {
		var err error
		await.That(t, "the API server uses the restored CA bundle", func() bool {
			err = admin.Patch(ctx, policy, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"default":{"budget":{"count":3}}}}`)))
			return checkRejected(err, "failed calling webhook") != nil
		})
		must.NoError(t, err)
	})

	stop()
	t.Run("only spec changes fail after the webhook stops", func(t *testing.T) {
		must.NoError(t, checkRejected(admin.Patch(ctx, nw.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(`{"spec":{"serial":true}}`))), "failed calling webhook"))
		for what, patch := range map[string]string{
			"pause":           `{"metadata":{"annotations":{"nodewright.nvidia.com/pause":"true"}}}`,
			"add a finalizer": `{"metadata":{"finalizers":["nodewright.nvidia.com/nodewright"]}}`,
		} {
			if err := admin.Patch(ctx, nw.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
				t.Errorf("%s: %v", what, err)
			}
		}
		must.NoError(t, admin.Status().Patch(ctx, nw.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(`{"status":{"status":"paused"}}`))))
		must.NoError(t, admin.Delete(ctx, policy)) // succeeds although the policy is in use
		must.NoError(t, admin.Delete(ctx, nw))
		must.NoError(t, admin.Patch(ctx, nw.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))
		await.That(t, "the NodeWright is deleted", func() bool { return apierrors.IsNotFound(admin.Get(ctx, client.ObjectKeyFromObject(nw), nw)) })
	})
}

// serve runs the webhook on localhost and points the API server at it. It returns a function that stops the webhook.
func serve(t *testing.T, c *controlplane.ControlPlane, admin client.Client, scheme *runtime.Scheme) func() {
	t.Helper()
	p, err := port.Reserve(port.ReuseAddress)
	must.NoError(t, err)
	t.Cleanup(func() { p.Release() })
	service := &corev1.Service{Namespace: namespace, Name: Service}
	must.NoError(t, admin.Patch(t.Context(), service, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"type":"ExternalName","externalName":"localhost","clusterIP":null,"clusterIPs":null}}`))))
	var patches []string
	for _, webhook := range []string{"0", "1", "2"} {
		patches = append(patches, `{"op":"replace","path":"/webhooks/`+webhook+`/clientConfig/service/port","value":`+p.String()+`},{"op":"replace","path":"/webhooks/`+webhook+`/timeoutSeconds","value":30}`)
	}
	validation := &admissionregistrationv1.ValidatingWebhookConfiguration{Name: Validation}
	must.NoError(t, admin.Patch(t.Context(), validation, client.RawPatch(types.JSONPatchType, []byte("["+strings.Join(patches, ",")+"]"))))

	path, err := c.ServiceAccountKubeconfig(t.Context(), namespace, "controller", nil)
	must.NoError(t, err)
	config, err := clientcmd.BuildConfigFromFlags("", path)
	must.NoError(t, err)
	mgr, err := manager.New(config, manager.Options{
		Scheme: scheme, Logger: logr.Discard(), Metrics: metricsserver.Options{BindAddress: "0"},
		Cache: cache.Options{ByObject: CacheOptions(namespace), DefaultUnsafeDisableDeepCopy: new(true)},
	})
	must.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:"+p.String())
	must.NoError(t, err)
	_, err = Add(ctx, mgr, Options{Listener: listener, Namespace: namespace, Lifetimes: certs.DefaultLifetimes(), Log: logr.Discard()})
	must.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	stopped := false
	stop := func() {
		cancel()
		if !stopped {
			stopped = true
			if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		}
	}
	t.Cleanup(stop)
	return stop
}

// warnings collects API server warnings.
type warnings struct{ into *[]string }

func (w warnings) HandleWarningHeaderWithContext(_ context.Context, _ int, _, text string) {
	*w.into = append(*w.into, text)
}

// checkRejected returns nil if err contains the wanted text.
func checkRejected(err error, want string) error {
	if err == nil {
		return errors.New("request was allowed, want an error containing: " + want)
	}
	if !strings.Contains(err.Error(), want) {
		return err
	}
	return nil
}
