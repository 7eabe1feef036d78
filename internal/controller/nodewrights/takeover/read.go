package takeover

import (
	"context"
	"fmt"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// LeaseName is the leader election Lease of all versions of the NodeWright operator, as set in its main.go.
const LeaseName = "3c22c1ae.nvidia.com"

// DefinitionKind is the kind of CustomResourceDefinitions.
var DefinitionKind = schema.GroupVersionKind{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"}

// definitions names the CRDs that must be Fettle's version.
var definitions = []string{"nodewrights." + nodewrightv1alpha1.GroupVersion.Group, "deploymentpolicies." + nodewrightv1alpha1.GroupVersion.Group}

// defaultLeaseDuration applies to a Lease that specifies no duration.
const defaultLeaseDuration = 15 * time.Second

// maxLeaseDuration caps the duration of a Lease, so that an abandoned one cannot block rollouts forever.
const maxLeaseDuration = 5 * time.Minute

// Leases lists the Leases with the given name in all namespaces.
func Leases(ctx context.Context, api client.Reader, name string) ([]Lease, error) {
	var list coordinationv1.LeaseList
	if err := api.List(ctx, &list, client.MatchingFields{metav1.ObjectNameField: name}); err != nil {
		return nil, fmt.Errorf("list Leases named %s: %w", name, err)
	}
	var all []Lease
	for i := range list.Items {
		l := &list.Items[i]
		lease := Lease{Namespace: l.Namespace, Name: l.Name, Version: string(l.UID) + "/" + l.ResourceVersion, Duration: defaultLeaseDuration}
		if l.Spec.HolderIdentity != nil {
			lease.Holder = *l.Spec.HolderIdentity
		}
		if l.Spec.LeaseDurationSeconds != nil {
			lease.Duration = min(time.Duration(*l.Spec.LeaseDurationSeconds)*time.Second, maxLeaseDuration)
		}
		all = append(all, lease)
	}
	return all, nil
}

// listStagePods describes the unfinished pods that the NodeWright operator runs on hosts, for either API group. They
// all use hostPID. Labels alone must not stop rollouts, because any user can set them on a pod.
func listStagePods(ctx context.Context, api client.Reader) ([]string, error) {
	var all []string
	for _, prefix := range []string{nodewrightv1alpha1.Prefix, nodewrightv1alpha1.LegacyPrefix} {
		var list corev1.PodList
		if err := api.List(ctx, &list, client.HasLabels{prefix + "name", prefix + "package"}); err != nil {
			return nil, fmt.Errorf("list pods with the label %spackage: %w", prefix, err)
		}
		for i := range list.Items {
			if p := &list.Items[i]; p.Spec.HostPID && p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed {
				all = append(all, fmt.Sprintf("%s/%s on node %s", p.Namespace, p.Name, p.Spec.NodeName))
			}
		}
	}
	return all, nil
}

// definitionCache holds the last version of each CRD, because decoding their schemas is expensive.
type definitionCache map[string]cachedDefinition

type cachedDefinition struct {
	Definition
	resourceVersion string
}

// get returns the current state of a CRD. It returns false if the CRD does not exist.
func (c definitionCache) get(ctx context.Context, api client.Reader, name string) (Definition, bool, error) {
	switch err := c.refresh(ctx, api, name); {
	case apierrors.IsNotFound(err):
		return Definition{}, false, nil
	case err != nil:
		return Definition{}, false, fmt.Errorf("read CustomResourceDefinition %s: %w", name, err)
	}
	return c[name].Definition, true, nil
}

func (c definitionCache) refresh(ctx context.Context, api client.Reader, name string) error {
	metadata := &metav1.PartialObjectMetadata{}
	metadata.SetGroupVersionKind(DefinitionKind)
	if err := api.Get(ctx, client.ObjectKey{Name: name}, metadata); err != nil {
		return err
	}
	if cached, known := c[name]; known && cached.resourceVersion == metadata.ResourceVersion {
		return nil
	}
	crd := &unstructured.Unstructured{}
	crd.SetGroupVersionKind(DefinitionKind)
	if err := api.Get(ctx, client.ObjectKey{Name: name}, crd); err != nil {
		return err
	}
	definition := Definition{Name: name, Schema: crd.GetAnnotations()[nodewrightv1alpha1.SchemaAnnotation], Ours: hasRules(crd)}
	c[name] = cachedDefinition{Definition: definition, resourceVersion: crd.GetResourceVersion()}
	return nil
}

// hasRules reports whether the schema of the API version in use has validation rules. The NodeWright operator's schemas
// have none.
func hasRules(crd *unstructured.Unstructured) bool {
	versions, _, _ := unstructured.NestedSlice(crd.Object, "spec", "versions")
	for _, v := range versions {
		version, _ := v.(map[string]any)
		if version["name"] == nodewrightv1alpha1.GroupVersion.Version {
			root, _, _ := unstructured.NestedMap(version, "schema", "openAPIV3Schema")
			return anyRules(root)
		}
	}
	return false
}

func anyRules(part any) bool {
	switch part := part.(type) {
	case map[string]any:
		if _, has := part["x-kubernetes-validations"]; has {
			return true
		}
		for _, value := range part {
			if anyRules(value) {
				return true
			}
		}
	case []any:
		if slices.ContainsFunc(part, anyRules) {
			return true
		}
	}
	return false
}
