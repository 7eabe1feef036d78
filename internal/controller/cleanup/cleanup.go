// Package cleanup removes what an uninstalled Fettle left in a cluster.
//
// It reads Nodes, Hosts, HostWorks, Maintenances, NodeWrights and Skyhooks. It patches Nodes and finalizers, and deletes the objects that the
// controller and the agents created. It never changes a host, and it does not need the CRDs to exist.
package cleanup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights/takeover"
	"github.com/fettle-dev/fettle/internal/controller/webhook"
)

// Options describe the installation that was removed.
type Options struct {
	// Namespace is the namespace of the workloads and of the Lease named LeaderLease.
	Namespace, LeaderLease string
	// RuntimeRequired is the taint of nodes that wait for their packages.
	RuntimeRequired corev1.Taint
	// Medik8sLeaseNamespace holds the node Leases of medik8s.
	Medik8sLeaseNamespace string
}

// Report is the result of a cleanup.
type Report struct {
	// Nodes counts the nodes that were changed.
	Nodes int
	// Blocks are sorted by node.
	Blocks []Block
}

func (r *Report) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "Nodes cleaned up: %d\n", r.Nodes)
	if len(r.Blocks) > 0 {
		text.WriteString("These nodes still take no pods. Check each one, then release it:\n")
	}
	for _, b := range r.Blocks {
		fmt.Fprintf(&text, "  %s  # %s\n", b.Release, b.Reason)
	}
	return text.String()
}

// Run cleans up the cluster. It continues past errors, so it can return both a report and an error.
func Run(ctx context.Context, cfg *rest.Config, o Options) (*Report, error) {
	c, err := newClient(cfg)
	if err != nil {
		return nil, fmt.Errorf("create the API client: %w", err)
	}
	if err := checkUninstalled(ctx, c, o.Namespace); err != nil {
		return nil, err
	}
	foreign, err := isForeignCRD(ctx, c, "nodewrights."+nodewrightv1alpha1.GroupVersion.Group)
	if err != nil {
		return nil, err
	}

	// Delete the admission objects first, so that no node is created with a taint after the nodes were listed.
	errs := []error{deleteLeftovers(ctx, c, o)}
	if !foreign {
		errs = append(errs, removeFinalizers(ctx, c, nodewrightv1alpha1.GroupVersion.WithKind("NodeWright"), nodewrightv1alpha1.Finalizer))
	}
	errs = append(errs, releaseSkyhooks(ctx, c), releaseNodeLeases(ctx, c, o.Medik8sLeaseNamespace))
	report, err := cleanNodes(ctx, c, nodeFacts{foreignNodeWrights: foreign, runtimeRequired: o.RuntimeRequired})
	if err == nil { // another attempt needs the Maintenances, and the condition types in the Hosts
		err = errors.Join(deleteHosts(ctx, c), releaseMaintenances(ctx, c))
	}
	return report, errors.Join(append(errs, err)...)
}

// isForeignCRD reports whether a CRD exists and comes from another project.
func isForeignCRD(ctx context.Context, c client.Client, name string) (bool, error) {
	crd := metadata(takeover.DefinitionKind, "", name)
	err := c.Get(ctx, client.ObjectKeyFromObject(crd), crd)
	if ignoreMissing(err) != nil {
		return false, fmt.Errorf("read CustomResourceDefinition %s: %w", name, err)
	}
	return err == nil && crd.Annotations[nodewrightv1alpha1.SchemaAnnotation] == "", nil
}

// releaseSkyhooks removes the finalizer from Skyhooks that were not imported, unless their CRD is still the Skyhook operator's.
func releaseSkyhooks(ctx context.Context, c client.Client) error {
	if foreign, err := isForeignCRD(ctx, c, "skyhooks."+nodewrightv1alpha1.LegacyGroup); foreign || err != nil {
		return err
	}
	return removeFinalizers(ctx, c, schema.GroupVersionKind{Group: nodewrightv1alpha1.LegacyGroup, Version: "v1alpha1", Kind: "Skyhook"}, nodewrightv1alpha1.LegacyFinalizer)
}

func newClient(cfg *rest.Config) (client.Client, error) {
	scheme := runtime.NewScheme()
	if err := errors.Join(corev1.AddToScheme(scheme), coordinationv1.AddToScheme(scheme), fettlev1alpha1.AddToScheme(scheme)); err != nil {
		return nil, err
	}
	cfg = rest.CopyConfig(cfg)
	cfg.UserAgent, cfg.QPS = "fettle-cleanup", -1
	return client.New(cfg, client.Options{Scheme: scheme})
}

// checkUninstalled fails while the controller or an agent could restore what is removed. Their ServiceAccounts show that
// better than pods do: agents may run as systemd units, and a pod on a dead node never terminates.
func checkUninstalled(ctx context.Context, c client.Client, namespace string) error {
	account := corev1.SchemeGroupVersion.WithKind("ServiceAccount")
	for _, identity := range [][]*metav1.PartialObjectMetadata{
		{metadata(account, namespace, "controller")},
		// The chart can keep the agents' ServiceAccount without its permissions.
		{metadata(account, namespace, "nodeagent"), metadata(rbacv1.SchemeGroupVersion.WithKind("ClusterRoleBinding"), "", "fettle-nodeagent")},
	} {
		installed, err := allExist(ctx, c, identity)
		if err != nil {
			return err
		}
		if installed {
			return fmt.Errorf("ServiceAccount %s/%s exists, so Fettle is still installed; first run helm uninstall, "+
				"or kubectl delete --ignore-not-found -f deploy/daemonset -f deploy/controller", namespace, identity[0].Name)
		}
	}
	return nil
}

// allExist reports whether each object exists and is not being deleted.
func allExist(ctx context.Context, c client.Client, objects []*metav1.PartialObjectMetadata) (bool, error) {
	for _, object := range objects {
		switch err := c.Get(ctx, client.ObjectKeyFromObject(object), object); {
		case apierrors.IsNotFound(err) || object.DeletionTimestamp != nil:
			return false, nil
		case err != nil:
			return false, fmt.Errorf("read %s %s: %w", object.Kind, object.Name, err)
		}
	}
	return true, nil
}

// deleteLeftovers deletes the optional admission objects and what the controller created for itself.
func deleteLeftovers(ctx context.Context, c client.Client, o Options) error {
	admission := admissionv1.SchemeGroupVersion.WithKind
	var errs []error
	for _, object := range []*metav1.PartialObjectMetadata{
		metadata(admission("ValidatingWebhookConfiguration"), "", webhook.Validation),
		metadata(admission("MutatingWebhookConfiguration"), "", webhook.Configuration),
		metadata(admission("MutatingAdmissionPolicyBinding"), "", webhook.Configuration),
		metadata(admission("MutatingAdmissionPolicy"), "", webhook.Configuration),
		metadata(corev1.SchemeGroupVersion.WithKind("Secret"), o.Namespace, webhook.Secret),
		metadata(coordinationv1.SchemeGroupVersion.WithKind("Lease"), o.Namespace, o.LeaderLease),
	} {
		if err := c.Delete(ctx, object); ignoreMissing(err) != nil {
			errs = append(errs, fmt.Errorf("delete %s %s: %w", object.Kind, object.Name, err))
		}
	}
	if err := c.DeleteAllOf(ctx, &coordinationv1.Lease{}, client.InNamespace(fettlev1alpha1.LeaseNamespace)); ignoreMissing(err) != nil {
		errs = append(errs, fmt.Errorf("delete the Leases in %s: %w", fettlev1alpha1.LeaseNamespace, err))
	}
	return errors.Join(errs...)
}

// deleteHosts deletes the Hosts, which would otherwise show their last health indefinitely.
func deleteHosts(ctx context.Context, c client.Client) error {
	if err := c.DeleteAllOf(ctx, &fettlev1alpha1.Host{}); ignoreMissing(err) != nil {
		return fmt.Errorf("delete the Hosts: %w", err)
	}
	return nil
}

// removeFinalizers removes a finalizer from all objects of a kind.
func removeFinalizers(ctx context.Context, c client.Client, kind schema.GroupVersionKind, finalizer string) error {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
	if err := c.List(ctx, list); ignoreMissing(err) != nil {
		return fmt.Errorf("list %ss: %w", kind.Kind, err)
	}
	var errs []error
	for i := range list.Items {
		errs = append(errs, removeFinalizer(ctx, c, kind, list.Items[i].Name, finalizer))
	}
	return errors.Join(errs...)
}

func removeFinalizer(ctx context.Context, c client.Client, kind schema.GroupVersionKind, name, finalizer string) error {
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		current := metadata(kind, "", name)
		if err := c.Get(ctx, client.ObjectKey{Name: name}, current); err != nil {
			return err
		}
		wanted := current.DeepCopy()
		if !controllerutil.RemoveFinalizer(wanted, finalizer) {
			return nil
		}
		return c.Patch(ctx, wanted, client.MergeFromWithOptions(current, client.MergeFromWithOptimisticLock{}))
	})
	if ignoreMissing(err) != nil {
		return fmt.Errorf("remove the finalizer of %s %s: %w", kind.Kind, name, err)
	}
	return nil
}

func metadata(kind schema.GroupVersionKind, namespace, name string) *metav1.PartialObjectMetadata {
	object := &metav1.PartialObjectMetadata{Namespace: namespace, Name: name}
	object.SetGroupVersionKind(kind)
	return object
}

// ignoreMissing returns nil if the object or its kind does not exist.
func ignoreMissing(err error) error {
	if apierrors.IsNotFound(err) || apimeta.IsNoMatchError(err) {
		return nil
	}
	return err
}
