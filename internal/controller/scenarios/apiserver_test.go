package scenarios

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

const repoRoot = "../../../"

// TestOnRealAPIServer runs scenarios with the shipped permissions and admission policies. All but the first two and the last also run in
// simulated time, so they check that the simulated API behaves like the real one.
func TestOnRealAPIServer(t *testing.T) {
	t.Parallel()
	plane := controlplane.ForTest(t, controlplane.Options{
		ControllerManager: true, Scheduler: true,
		ExtraControllerManagerArgs: []string{"--node-monitor-grace-period=24h", "--node-startup-grace-period=24h"}, // there is no kubelet
	})
	for _, manifest := range []string{
		"crds", "nodewright", "controller/00-namespaces.yaml", "controller/10-rights.yaml", "controller/15-objects.yaml", "controller/16-policies.yaml", "controller/17-medik8s.yaml",
	} {
		must.NoError(t, plane.Apply(t.Context(), repoRoot+"deploy/"+manifest))
	}
	admin, err := client.NewWithWatch(plane.Config(), client.Options{Scheme: memapi.NewScheme()})
	must.NoError(t, err)
	must.NoError(t, client.IgnoreAlreadyExists(admin.Create(t.Context(), &corev1.ServiceAccount{Namespace: namespace, Name: "default"})))
	kubeconfig, err := plane.ServiceAccountKubeconfig(t.Context(), namespace, "controller", nil)
	must.NoError(t, err)
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	must.NoError(t, err)

	for _, tc := range []struct {
		name     string
		scenario func(*testing.T, *fixture)
	}{
		{"the examples in the guides are valid", acceptsTheExamples},
		{"helm waits for a rollout", helmWaitsForRollout},
		{"the API keeps its contract", keepsContract},
		{"a rollout survives a leader change", rolloutCompletesAndSurvivesLeaderChange},
		{"a rollout halts and resumes", rolloutHaltsAndResumes},
		{"a config change is deferred", configChangeIsDeferred},
		{"a node is deleted during its drain", nodeDeletedDuringDrainFreesSlot},
		{"protected pods are reported before admission", reportsProtectedPods},
		{"a hold lasts until it is released or deleted", onPool(holds)},
		{"a Maintenance evicts what kubectl drain evicts", onPool(evictsLikeKubectl)},
		{"a stored halt lasts until a resume", onPool(haltsAndResumes)},
		{"other controllers are told and obeyed", onPool(coexists)},
		{"a dead kubelet gets the external step", onPool(powerCycles)},
		{"replace needs its permission", onPool(replacesOnlyWithPermission)},
		{"a drain waits for a StatefulSet and a finalizer", drainsWorkloads},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := &fixture{WithWatch: admin, plane: plane, config: config}
			t.Cleanup(func() { f.clear(t) })
			tc.scenario(t, f)
		})
	}
}

// clear deletes the objects that a test created.
func (f *fixture) clear(t *testing.T) {
	t.Helper()
	ctx := context.Background()
	for _, list := range []client.ObjectList{&nodewrightv1alpha1.NodeWrightList{}, &fettlev1alpha1.MaintenanceList{}} {
		must.NoError(t, f.List(ctx, list))
		must.NoError(t, apimeta.EachListItem(list, func(o runtime.Object) error {
			return client.IgnoreNotFound(f.Patch(ctx, o.(client.Object), client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))
		}))
	}
	must.NoError(t, f.DeleteAllOf(ctx, &coordinationv1.Lease{}, client.InNamespace(fettlev1alpha1.LeaseNamespace)))
	for _, o := range []client.Object{&nodewrightv1alpha1.NodeWright{}, &nodewrightv1alpha1.DeploymentPolicy{}, &fettlev1alpha1.FleetPolicy{},
		&fettlev1alpha1.RepairPolicy{}, &fettlev1alpha1.Maintenance{}, &fettlev1alpha1.Operation{}, &fettlev1alpha1.HostWork{}, &fettlev1alpha1.Host{}, &corev1.Node{}} {
		if err := f.DeleteAllOf(ctx, o); err != nil {
			t.Error(err)
		}
	}
	for _, o := range []client.Object{&corev1.Pod{}, &corev1.ConfigMap{}, &policyv1.PodDisruptionBudget{}, &appsv1.ControllerRevision{}} {
		if err := f.DeleteAllOf(ctx, o, client.InNamespace(namespace), client.GracePeriodSeconds(0)); err != nil {
			t.Error(err)
		}
	}
	if err := f.DeleteAllOf(ctx, &corev1.Event{}, client.InNamespace("default")); err != nil {
		t.Error(err)
	}
}

func TestSimulatedAPIKeepsContract(t *testing.T) {
	t.Parallel()
	simulate(t, keepsContract)
}

// keepsContract checks the behaviour of the API that the scenarios rely on.
func keepsContract(t *testing.T, f *fixture) {
	ctx := t.Context()
	merge := func(patch string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(patch)) }
	m := &fettlev1alpha1.Maintenance{Name: "a", Finalizers: []string{"example.com/stays"}}
	must.NoError(t, json.Unmarshal([]byte(`{"nodeName":"n0","reason":"test","steps":[{"hold":{}}]}`), &m.Spec))
	f.create(t, m)
	created := m.DeepCopy()
	if m.UID == "" || m.CreationTimestamp.IsZero() || m.Spec.Urgency != "Planned" {
		t.Errorf("got %+v, want a UID, a creation time and the default urgency", m)
	}
	must.NoError(t, f.Status().Patch(ctx, m, merge(`{"spec":{"released":true},"status":{"message":"a"}}`)))
	must.NoError(t, f.Update(ctx, m)) // changes nothing
	must.NoError(t, f.Patch(ctx, m, merge(`{"spec":{"released":true},"status":{"message":"b"}}`)))
	if err := f.Update(ctx, created.DeepCopy()); !apierrors.IsConflict(err) {
		t.Errorf("a stale update returned %v, want a conflict", err)
	}
	if err := f.Patch(ctx, m, client.RawPatch(types.JSONPatchType, []byte(`[{"op":"test","path":"/metadata/uid","value":"other"}]`))); !apierrors.IsInvalid(err) {
		t.Errorf("a failed test in a patch returned %v, want Invalid", err)
	}
	if err := f.Delete(ctx, m, client.Preconditions{UID: new(types.UID("other"))}); !apierrors.IsConflict(err) {
		t.Errorf("a deletion with another UID returned %v, want a conflict", err)
	}
	must.NoError(t, f.Delete(ctx, m))
	must.NoError(t, f.Patch(ctx, m, merge(`{"metadata":{"finalizers":null}}`)))

	changes, err := f.Watch(ctx, &fettlev1alpha1.MaintenanceList{}, &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: created.ResourceVersion}})
	must.NoError(t, err)
	defer changes.Stop()
	for _, want := range []string{"MODIFIED 1 a", "MODIFIED 2 a", "MODIFIED 3 a", "DELETED 3 a"} {
		e := <-changes.ResultChan()
		seen := e.Object.(*fettlev1alpha1.Maintenance)
		if got := fmt.Sprintf("%s %d %s", e.Type, seen.Generation, seen.Status.Message); got != want {
			t.Fatalf("got event, generation and message %q, want %q", got, want)
		}
	}

	pod := f.createUnevictablePod(t, "vital", f.addNode(t, "n0", "a").Name)
	if err := f.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{}); !apierrors.IsTooManyRequests(err) {
		t.Errorf("an eviction against a budget returned %v, want TooManyRequests", err)
	}
}

var yamlBlock = regexp.MustCompile("(?sm)^ *```yaml\n(.*?)^ *```")

func acceptsTheExamples(t *testing.T, f *fixture) {
	for _, recipe := range []string{"weekly.yaml", "new-nodes.yaml"} {
		_, err := f.plane.Kubectl(t.Context(), "apply", "--dry-run=server", "--server-side", "--filename="+repoRoot+gpuTestRecipes+recipe)
		must.NoError(t, err)
	}
	for _, page := range []string{"guides/maintenance.md", "guides/repair.md", "guides/clouds.md", "guides/racks.md", "migrate/kured.md"} {
		text, err := os.ReadFile(repoRoot + "docs/" + page)
		must.NoError(t, err)
		blocks := yamlBlock.FindAllStringSubmatch(string(text), -1)
		if len(blocks) == 0 {
			t.Errorf("%s has no example", page)
		}
		for _, block := range blocks {
			path := filepath.Join(t.TempDir(), "example.yaml")
			must.NoError(t, os.WriteFile(path, []byte(helm.AsManifest(block[1])), 0o600))
			_, err := f.plane.Kubectl(t.Context(), "apply", "--dry-run=server", "--server-side", "--force-conflicts", "--filename="+path)
			must.NoError(t, err)
		}
	}
}
