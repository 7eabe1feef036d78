package scenarios

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/jsonpath"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// check returns nil if the cluster is in the expected state.
type check = func(context.Context) error

// blockDrain puts a pod on a node that keeps terminating until unblock is called.
func (p *pool) blockDrain(node string) (unblock func()) {
	p.t.Helper()
	pod := &corev1.Pod{Namespace: metav1.NamespaceDefault, Name: node, Labels: map[string]string{ofDeployment: "1"}, Spec: corev1.PodSpec{
		NodeName: node, TerminationGracePeriodSeconds: new(int64(3600)), Containers: []corev1.Container{{Name: "job", Image: "job"}},
	}}
	p.awaitState("the pod to be accepted", func(ctx context.Context) error { return p.Client.Create(ctx, pod) }) // its ServiceAccount may not exist yet
	return func() {
		p.t.Helper()
		must.NoError(p.t, p.Client.Delete(p.t.Context(), pod, client.GracePeriodSeconds(0)))
	}
}

// evicting checks that the pod of blockDrain was evicted.
func (p *pool) evicting(node string) check {
	return func(ctx context.Context) error {
		pod := &corev1.Pod{}
		if err := p.Client.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: node}, pod); err != nil || pod.DeletionTimestamp != nil {
			return err
		}
		return fmt.Errorf("the pod on %s was not evicted", node)
	}
}

func (p *pool) maintenancesOf(ctx context.Context, node string) ([]fettlev1alpha1.Maintenance, error) {
	var list fettlev1alpha1.MaintenanceList
	err := p.Client.List(ctx, &list, client.MatchingFields{"spec.nodeName": node})
	return list.Items, err
}

// describe returns a Maintenance as "Phase/Reason action=Result...", where Reason is why it waits or has ended.
func describe(m *fettlev1alpha1.Maintenance) string {
	reason := m.Status.Reason
	if w := m.Status.WaitingFor; w != nil {
		reason = w.Reason
	}
	text := fmt.Sprintf("%s/%s", m.Status.Phase, reason)
	for _, a := range m.Status.Attempts {
		text += fmt.Sprintf(" %s=%s", a.Action, a.Result)
	}
	return text
}

// history checks that a node has exactly these Maintenances, in any order. Each pattern is in the form of describe and may have *.
func (p *pool) history(node string, patterns ...string) check {
	return func(ctx context.Context) error {
		all, err := p.maintenancesOf(ctx, node)
		if err != nil {
			return err
		}
		left, matched, got := slices.Clone(patterns), 0, ""
		for i := range all {
			text := describe(&all[i])
			got += fmt.Sprintf("\n  %s: %s %+v", text, all[i].Status.Message, all[i].Status.WaitingFor)
			if at := slices.IndexFunc(left, func(pattern string) bool { ok, _ := filepath.Match(pattern, text); return ok }); at >= 0 {
				left = slices.Delete(left, at, at+1)
				matched++
			}
		}
		if len(left) > 0 || matched < len(all) {
			return fmt.Errorf("node %s: want the Maintenances %q, got%s", node, patterns, got)
		}
		return nil
	}
}

// patchOpen merges YAML into the spec of the Maintenance that is open on a node or keeps it in quarantine.
func (p *pool) patchOpen(node, spec string) {
	p.t.Helper()
	all, err := p.maintenancesOf(p.t.Context(), node)
	must.NoError(p.t, err)
	at := slices.IndexFunc(all, func(m fettlev1alpha1.Maintenance) bool { return !m.Finished() || m.Quarantines() })
	if at < 0 {
		p.t.Fatalf("node %s has no open Maintenance", node)
	}
	p.patch("maintenance/"+all[at].Name, spec)
}

// inService checks that nothing of a Maintenance remains on a node.
func (p *pool) inService(node string) check {
	return func(ctx context.Context) error {
		n, err := p.GetNode(ctx, node)
		if err != nil {
			return err
		}
		if n.Spec.Unschedulable || n.Annotations[fettlev1alpha1.MaintenanceAnnotation] != "" {
			return fmt.Errorf("node %s: unschedulable is %t, annotations %v", node, n.Spec.Unschedulable, n.Annotations)
		}
		for _, name := range []string{nodemeta.MaintenanceInProgress, nodemeta.DrainInProgress, nodemeta.Drained, fettlev1alpha1.ConditionQuarantined} {
			if stack.FindCondition(n, name) != nil {
				return fmt.Errorf("node %s still has the condition %s", node, name)
			}
		}
		all, err := p.maintenancesOf(ctx, node)
		for i := range all {
			if all[i].Finished() && len(all[i].Finalizers) > 0 {
				return fmt.Errorf("the finished Maintenance %s still has a finalizer", all[i].Name)
			}
		}
		return err
	}
}

// request creates a Maintenance that is named after its node, and returns that object.
func (p *pool) request(node, steps string) string {
	p.t.Helper()
	p.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %[1]s}, spec: {nodeName: %[1]s, reason: test, steps: %[2]s}}`, node, steps)
	return "maintenance/" + node
}

func (p *pool) awaitState(what string, checks ...check) {
	p.t.Helper()
	p.f.waiter().Observed(p.t, what, func() (bool, string) {
		p.f.deliverWrites() // or the checks could each pass on a different state
		err := await.All(checks...)(p.t.Context())
		return err == nil, fmt.Sprint(err)
	})
}

// stays checks that a state lasts.
func (p *pool) stays(state check) {
	p.t.Helper()
	const looks = 20
	for range looks {
		time.Sleep(p.f.settleTime() / looks)
		must.NoError(p.t, state(p.t.Context()))
	}
}

// apply creates the objects of a manifest, or merges it into them.
func (p *pool) apply(format string, args ...any) {
	p.t.Helper()
	for document := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n---") {
		object := &unstructured.Unstructured{}
		must.NoError(p.t, yaml.Unmarshal([]byte(document), object))
		p.awaitState("the kind "+object.GetKind(), func(context.Context) error {
			_, err := p.Client.RESTMapper().RESTMapping(object.GroupVersionKind().GroupKind(), object.GroupVersionKind().Version)
			return err
		})
		err := p.Client.Create(p.t.Context(), object)
		if apierrors.IsAlreadyExists(err) {
			err = p.Client.Patch(p.t.Context(), object, client.Merge)
		}
		must.NoError(p.t, err)
	}
	p.f.deliverWrites()
}

var kinds = map[string]schema.GroupVersionKind{
	"crd":          apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"),
	"fleetpolicy":  fettlev1alpha1.GroupVersion.WithKind("FleetPolicy"),
	"host":         fettlev1alpha1.GroupVersion.WithKind("Host"),
	"hostwork":     fettlev1alpha1.GroupVersion.WithKind("HostWork"),
	"lease":        coordinationv1.SchemeGroupVersion.WithKind("Lease"),
	"maintenance":  fettlev1alpha1.GroupVersion.WithKind("Maintenance"),
	"node":         corev1.SchemeGroupVersion.WithKind("Node"),
	"nodewright":   nodewrightv1alpha1.GroupVersion.WithKind("NodeWright"),
	"operation":    fettlev1alpha1.GroupVersion.WithKind("Operation"),
	"rule":         readinessv1alpha1.GroupVersion.WithKind("NodeReadinessRule"),
	"skyhook":      {Group: nodewrightv1alpha1.LegacyGroup, Version: "v1alpha1", Kind: "Skyhook"},
	"pod":          corev1.SchemeGroupVersion.WithKind("Pod"),
	"pdb":          {Group: "policy", Version: "v1", Kind: "PodDisruptionBudget"},
	"powercycle":   {Group: "example.com", Version: "v1", Kind: "PowerCycle"},
	"repairpolicy": fettlev1alpha1.GroupVersion.WithKind("RepairPolicy"),
}

// named returns an empty object for "kind/name" or "kind/namespace/name".
func named(name string) *unstructured.Unstructured {
	parts := strings.Split(name, "/")
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(kinds[parts[0]])
	object.SetName(parts[len(parts)-1])
	if len(parts) == 3 {
		object.SetNamespace(parts[1])
	}
	return object
}

// patch merges YAML into the spec of an object.
func (p *pool) patch(name, spec string) {
	p.t.Helper()
	patch, err := yaml.YAMLToJSON([]byte("spec: " + spec))
	must.NoError(p.t, err)
	must.NoError(p.t, p.Client.Patch(p.t.Context(), named(name), client.RawPatch(types.MergePatchType, patch)))
	p.f.deliverWrites()
}

func (p *pool) label(node, key, value string) {
	p.t.Helper()
	p.f.patch(p.t, p.f.node(p.t, node), fmt.Sprintf(`{"metadata":{"labels":{%q:%q}}}`, key, value))
}

// remove deletes an object and waits for its finalizers.
func (p *pool) remove(name string) {
	p.t.Helper()
	must.NoError(p.t, p.Client.Delete(p.t.Context(), named(name)))
	p.awaitState("the deletion of "+name, p.shows(name, "{.metadata.deletionTimestamp}", ""))
}

// shows checks a JSONPath of an object. The fields of a missing object are empty.
func (p *pool) shows(name, path, want string) check {
	return p.compares(name, path, want, func(got, want string) bool { return got == want })
}

// contains is like shows for a part of the value.
func (p *pool) contains(name, path, want string) check {
	return p.compares(name, path, want, strings.Contains)
}

func (p *pool) compares(name, path, want string, matches func(got, want string) bool) check {
	parsed := jsonpath.New(name).AllowMissingKeys(true)
	must.NoError(p.t, parsed.Parse(path))
	return func(ctx context.Context) error {
		object := named(name)
		if err := p.Client.Get(ctx, client.ObjectKeyFromObject(object), object); client.IgnoreNotFound(err) != nil {
			return err
		}
		var got strings.Builder
		if err := parsed.Execute(&got, object.Object); err != nil || matches(got.String(), want) {
			return err
		}
		return fmt.Errorf("%s of %s is %q, want %q", path, name, got.String(), want)
	}
}
