package webhook

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

// nodeWrightValidator validates NodeWrights on create and update.
type nodeWrightValidator struct {
	// live reads DeploymentPolicies, which may have just been created. cache reads HostWorks.
	live, cache client.Reader
}

// Handle rejects a request that introduces new validation errors. It always allows updates that leave the spec
// unchanged, and updates of a NodeWright that is being deleted.
func (n *nodeWrightValidator) Handle(ctx context.Context, request admission.Request) admission.Response {
	is := &nodewrightv1alpha1.NodeWright{}
	if err := json.Unmarshal(request.Object.Raw, is); err != nil {
		return admission.Errored(http.StatusBadRequest, fmt.Errorf("decode NodeWright: %w", err))
	}
	var was *nodewrightv1alpha1.NodeWright
	if request.Operation == admissionv1.Update {
		was = &nodewrightv1alpha1.NodeWright{}
		if err := json.Unmarshal(request.OldObject.Raw, was); err != nil {
			return admission.Errored(http.StatusBadRequest, fmt.Errorf("decode old NodeWright: %w", err))
		}
		if is.DeletionTimestamp != nil || equality.Semantic.DeepEqual(was.Spec, is.Spec) {
			return admission.Allowed("")
		}
	}
	errs, warnings, err := n.validate(ctx, was, is)
	if err != nil {
		return admission.Errored(http.StatusInternalServerError, err)
	}
	return validationResponse(request, is.Name, errs, warnings)
}

func (n *nodeWrightValidator) validate(ctx context.Context, was, is *nodewrightv1alpha1.NodeWright) (field.ErrorList, []string, error) {
	errs, warnings := nodewright.ValidateInCluster(is), nodewright.Warnings(is)
	if was != nil {
		errs = nodewright.NewErrors(nodewright.ValidateInCluster(was), errs)
		installed, err := n.installedPackages(ctx, was)
		if err != nil {
			return nil, nil, err
		}
		errs = append(errs, nodewright.ValidateUpdate(was, is, func(pkg string) bool { return installed[pkg] })...)
		warnings = append(warnings, nodewright.UpdateWarnings(was, is)...)
	}
	exists, err := n.policyExists(ctx, is.Spec.DeploymentPolicy)
	if err != nil {
		return nil, nil, err
	}
	missing := nodewright.ValidatePolicyName(was, is, func(string) bool { return exists })
	if !exists && len(missing) == 0 {
		warnings = append(warnings, fmt.Sprintf("DeploymentPolicy %s no longer exists: no node is admitted until you recreate it or reference another policy", is.Spec.DeploymentPolicy))
	}
	return append(errs, missing...), warnings, nil
}

// policyExists reports whether the named policy exists. It returns true for an empty name.
func (n *nodeWrightValidator) policyExists(ctx context.Context, name string) (bool, error) {
	if name == "" {
		return true, nil
	}
	err := n.live.Get(ctx, client.ObjectKey{Name: name}, &nodewrightv1alpha1.DeploymentPolicy{})
	if err != nil && !apierrors.IsNotFound(err) {
		return false, fmt.Errorf("get DeploymentPolicy %s: %w", name, err)
	}
	return err == nil, nil
}

// installedPackages returns the packages of a NodeWright that are on a node or may be soon. It skips the lookup if no
// package supports uninstall.
func (n *nodeWrightValidator) installedPackages(ctx context.Context, nw *nodewrightv1alpha1.NodeWright) (map[string]bool, error) {
	removable := false
	for _, p := range nw.Spec.Packages {
		removable = removable || p.Uninstall != nil && p.Uninstall.Enabled
	}
	if !removable {
		return nil, nil
	}
	var list fettlev1alpha1.HostWorkList
	if err := n.cache.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list HostWorks: %w", err)
	}
	return nodewright.Installed(nw, list.Items), nil
}

// policyValidator validates DeploymentPolicies on create, update and delete.
type policyValidator struct{ live client.Reader }

// Handle rejects invalid policies and the deletion of a policy that is in use. If it cannot determine whether the
// policy is in use, it allows the deletion with a warning.
func (p *policyValidator) Handle(ctx context.Context, request admission.Request) admission.Response {
	if request.Operation == admissionv1.Delete {
		return p.validateDelete(ctx, request)
	}
	is := &nodewrightv1alpha1.DeploymentPolicy{}
	if err := json.Unmarshal(request.Object.Raw, is); err != nil {
		return admission.Errored(http.StatusBadRequest, fmt.Errorf("decode DeploymentPolicy: %w", err))
	}
	errs := nodewright.ValidatePolicy(is)
	if request.Operation == admissionv1.Update {
		was := &nodewrightv1alpha1.DeploymentPolicy{}
		if err := json.Unmarshal(request.OldObject.Raw, was); err != nil {
			return admission.Errored(http.StatusBadRequest, fmt.Errorf("decode old DeploymentPolicy: %w", err))
		}
		if is.DeletionTimestamp != nil || equality.Semantic.DeepEqual(was.Spec, is.Spec) {
			return admission.Allowed("")
		}
		errs = nodewright.NewErrors(nodewright.ValidatePolicy(was), errs)
	}
	return validationResponse(request, is.Name, errs, nodewright.PolicyWarnings(is))
}

func (p *policyValidator) validateDelete(ctx context.Context, request admission.Request) admission.Response {
	var list nodewrightv1alpha1.NodeWrightList
	if err := p.live.List(ctx, &list); err != nil {
		return admission.Allowed("").WithWarnings(fmt.Sprintf("fettle cannot determine whether the DeploymentPolicy is in use: %v", err))
	}
	users := nodewright.UsersOf(request.Name, list.Items)
	if len(users) == 0 {
		return admission.Allowed("")
	}
	return deny(apierrors.NewConflict(resourceOf(request), request.Name, errors.New(nodewright.InUse(users))))
}

func validationResponse(request admission.Request, name string, errs field.ErrorList, warnings []string) admission.Response {
	if len(errs) > 0 {
		kind := schema.GroupKind{Group: request.Kind.Group, Kind: request.Kind.Kind}
		return deny(apierrors.NewInvalid(kind, name, errs)).WithWarnings(warnings...)
	}
	return admission.Allowed("").WithWarnings(warnings...)
}

func deny(statusErr *apierrors.StatusError) admission.Response {
	return admission.Response{Allowed: false, Result: &statusErr.ErrStatus}
}

func resourceOf(request admission.Request) schema.GroupResource {
	return schema.GroupResource{Group: request.Resource.Group, Resource: request.Resource.Resource}
}
