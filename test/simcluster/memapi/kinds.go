package memapi

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structural "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/programs"
)

// kind is a kind that the API serves.
type kind struct {
	schema.GroupVersionKind
	namespaced, hasStatus          bool
	schema                         *structural.Structural // nil for a built-in kind
	hasDefaults, statusHasDefaults bool
}

func (k kind) resource() schema.GroupVersionResource {
	plural, _ := apimeta.UnsafeGuessKindToResource(k.GroupVersionKind)
	return plural
}

var (
	nodes   = corev1.SchemeGroupVersion.WithResource("nodes")
	pods    = corev1.SchemeGroupVersion.WithResource("pods")
	events  = eventsv1.SchemeGroupVersion.WithResource("events")
	budgets = policyv1.SchemeGroupVersion.WithResource("poddisruptionbudgets")
	crds    = apiextensionsv1.SchemeGroupVersion.WithResource("customresourcedefinitions")
)

var builtInKinds = []kind{
	{GroupVersionKind: admissionregistrationv1.SchemeGroupVersion.WithKind("ValidatingAdmissionPolicy")}, // stored, but not enforced
	{GroupVersionKind: admissionregistrationv1.SchemeGroupVersion.WithKind("ValidatingAdmissionPolicyBinding")},
	{GroupVersionKind: apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"), hasStatus: true},
	{GroupVersionKind: appsv1.SchemeGroupVersion.WithKind("ControllerRevision"), namespaced: true},
	{GroupVersionKind: appsv1.SchemeGroupVersion.WithKind("DaemonSet"), namespaced: true, hasStatus: true},
	{GroupVersionKind: appsv1.SchemeGroupVersion.WithKind("Deployment"), namespaced: true, hasStatus: true},
	{GroupVersionKind: appsv1.SchemeGroupVersion.WithKind("StatefulSet"), namespaced: true, hasStatus: true},
	{GroupVersionKind: coordinationv1.SchemeGroupVersion.WithKind("Lease"), namespaced: true},
	{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("ConfigMap"), namespaced: true},
	{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("Secret"), namespaced: true},
	{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("ServiceAccount"), namespaced: true},
	{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("Namespace"), hasStatus: true},
	{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("Node"), hasStatus: true},
	{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim"), namespaced: true, hasStatus: true},
	{GroupVersionKind: corev1.SchemeGroupVersion.WithKind("Pod"), namespaced: true, hasStatus: true},
	{GroupVersionKind: eventsv1.SchemeGroupVersion.WithKind("Event"), namespaced: true},
	{GroupVersionKind: policyv1.SchemeGroupVersion.WithKind("PodDisruptionBudget"), namespaced: true, hasStatus: true},
	{GroupVersionKind: storagev1.SchemeGroupVersion.WithKind("CSINode")},
	{GroupVersionKind: storagev1.SchemeGroupVersion.WithKind("VolumeAttachment"), hasStatus: true},
}

// NewScheme returns a scheme with the kinds that a new API serves.
func NewScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	builder := runtime.NewSchemeBuilder(
		apiextensionsv1.AddToScheme, appsv1.AddToScheme, coordinationv1.AddToScheme, corev1.AddToScheme, eventsv1.AddToScheme, policyv1.AddToScheme,
		admissionregistrationv1.AddToScheme, storagev1.AddToScheme, fettlev1alpha1.AddToScheme, nodewrightv1alpha1.AddToScheme, readinessv1alpha1.AddToScheme,
	)
	utilruntime.Must(builder.AddToScheme(scheme))
	return scheme
}

// definition is a parsed CRD. All APIs share it.
type definition struct {
	kind   kind
	stored *stored
}

var shippedDefinitions = sync.OnceValues(func() ([]definition, error) {
	root, err := programs.RepoRoot()
	if err != nil {
		return nil, err
	}
	var all []definition
	for _, dir := range []string{"crds", "nodewright"} {
		paths, err := filepath.Glob(filepath.Join(root, "deploy", dir, "*.yaml"))
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			d, err := readDefinition(path)
			if err != nil {
				return nil, fmt.Errorf("read %s: %w", path, err)
			}
			all = append(all, d)
		}
	}
	return all, nil
})

func readDefinition(path string) (definition, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return definition{}, err
	}
	crd := &apiextensionsv1.CustomResourceDefinition{}
	if err := yaml.Unmarshal(text, crd); err != nil {
		return definition{}, err
	}
	crd.ResourceVersion = "1"
	k, err := kindOf(crd)
	// The controller reads CRDs every 10 s, only to see that they have rules. Whole schemas would take a third of a test's time.
	crd.Spec.Versions[0].Schema.OpenAPIV3Schema = &apiextensionsv1.JSONSchemaProps{XValidations: apiextensionsv1.ValidationRules{{Rule: "true"}}}
	return definition{kind: k, stored: newStored(crd, nil)}, err
}

// kindOf returns the first version of a CRD.
func kindOf(crd *apiextensionsv1.CustomResourceDefinition) (kind, error) {
	version := crd.Spec.Versions[0]
	var properties apiextensions.JSONSchemaProps
	if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(version.Schema.OpenAPIV3Schema, &properties, nil); err != nil {
		return kind{}, err
	}
	parsed, err := structural.NewStructural(&properties)
	if err != nil {
		return kind{}, err
	}
	return kind{
		Group: crd.Spec.Group, Version: version.Name, Kind: crd.Spec.Names.Kind,
		namespaced:        crd.Spec.Scope == apiextensionsv1.NamespaceScoped,
		hasStatus:         version.Subresources != nil && version.Subresources.Status != nil,
		schema:            parsed,
		hasDefaults:       hasDefaults(*parsed),
		statusHasDefaults: hasDefaults(parsed.Properties["status"]),
	}, nil
}

func (a *API) serveKind(k kind) {
	a.collections[k.resource()] = &collection{kind: k, objects: map[client.ObjectKey]*stored{}}
}

func (a *API) newObject(k kind) client.Object {
	object, err := a.scheme.New(k.GroupVersionKind)
	if err != nil {
		object = &unstructured.Unstructured{}
	}
	object.GetObjectKind().SetGroupVersionKind(k.GroupVersionKind)
	return object.(client.Object)
}

// decode parses an object and fills in the defaults of its CRD.
func (a *API) decode(k kind, body []byte) (client.Object, error) {
	if k.needsDefaults(a.current.Subresource) {
		var content map[string]any
		if err := json.Unmarshal(body, &content); err != nil {
			return nil, apierrors.NewBadRequest(err.Error())
		}
		defaulting.Default(content, k.schema)
		body = encode(content)
	}
	object := a.newObject(k)
	if err := unmarshal(body, object); err != nil {
		return nil, apierrors.NewBadRequest(err.Error())
	}
	return object, nil
}

// needsDefaults reports whether a write can lack a default. Filling them in takes most of the time of a write.
func (k kind) needsDefaults(subresource string) bool {
	if subresource == "status" {
		return k.statusHasDefaults
	}
	return k.hasDefaults
}

func hasDefaults(s structural.Structural) (found bool) {
	visitor := structural.Visitor{Structural: func(field *structural.Structural) bool {
		found = found || field.Default.Object != nil
		return false // unchanged
	}}
	visitor.Visit(&s)
	return found
}

// discover answers a request for /api, /apis or a group version.
func (a *API) discover(path string) ([]byte, error) {
	var groups metav1.APIGroupList
	resources := map[string][]metav1.APIResource{}
	for resource, c := range a.collections {
		name := c.GroupVersion().String()
		if resources[name] == nil && c.Group != "" {
			version := metav1.GroupVersionForDiscovery{GroupVersion: name, Version: c.Version}
			groups.Groups = append(groups.Groups, metav1.APIGroup{Name: c.Group, Versions: []metav1.GroupVersionForDiscovery{version}, PreferredVersion: version})
		}
		entry := metav1.APIResource{Name: resource.Resource, Kind: c.Kind, Namespaced: c.namespaced, Verbs: []string{"get", "list", "watch", "create", "update", "patch", "delete"}}
		resources[name] = append(resources[name], entry)
		if c.hasStatus {
			entry.Name += "/status"
			resources[name] = append(resources[name], entry)
		}
	}
	_, name, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	switch {
	case path == "/api":
		return encode(metav1.APIVersions{Versions: []string{"v1"}}), nil
	case path == "/apis":
		return encode(groups), nil
	case resources[name] != nil:
		return encode(metav1.APIResourceList{GroupVersion: name, APIResources: resources[name]}), nil
	}
	return nil, apierrors.NewNotFound(schema.GroupResource{}, path)
}
