package nodewrights

import (
	"context"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

// CompileAll compiles all NodeWrights. It reuses those of the previous snapshot that have not changed.
func (m *Manager) CompileAll(ctx context.Context, previous *view.Snapshot, fleet *fettlev1alpha1.FleetPolicySpec) ([]*view.NodeWright, error) {
	var list nodewrightv1alpha1.NodeWrightList
	if err := m.o.Cache.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list NodeWrights: %w", err)
	}
	var all []*view.NodeWright
	for i := range list.Items {
		w, err := m.compile(ctx, &list.Items[i], previous.ByName[list.Items[i].Name], fleet)
		if err != nil {
			return nil, err
		}
		all = append(all, w)
	}
	return all, nil
}

// compile reads what a NodeWright refers to, and compiles it. previous may be nil.
func (m *Manager) compile(ctx context.Context, nw *nodewrightv1alpha1.NodeWright, previous *view.NodeWright, fleet *fettlev1alpha1.FleetPolicySpec) (*view.NodeWright, error) {
	configs, err := m.configs.resolve(ctx, nw)
	if err != nil {
		return nil, err
	}
	policy, err := m.policyOf(ctx, nw)
	if err != nil {
		return nil, err
	}
	uninstallable, forbidden, err := m.checkUpdate(ctx, nw, previous)
	if err != nil {
		return nil, err
	}
	failures, err := m.configs.get(ctx, view.FailuresName(nw.Name))
	if err != nil {
		return nil, err
	}
	source := view.Source{Object: nw, Policy: policy, Configs: configs, Batches: m.BatchesOf(nw), Uninstallable: uninstallable, Forbidden: forbidden}
	source.Halted = view.HaltedIn(failures)
	source.Protected = eviction.FleetJobs(fleet)
	return view.Compile(source, previous), nil
}

// policyOf returns the DeploymentPolicy that a NodeWright names, or nil if it names none or the policy does not exist.
func (m *Manager) policyOf(ctx context.Context, nw *nodewrightv1alpha1.NodeWright) (*nodewrightv1alpha1.DeploymentPolicy, error) {
	name := nw.Spec.DeploymentPolicy
	if name == "" {
		return nil, nil
	}
	policy := &nodewrightv1alpha1.DeploymentPolicy{}
	err := m.o.Cache.Get(ctx, client.ObjectKey{Name: name}, policy)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	return policy, err
}

// checkUpdate repeats the webhook's check for forbidden downgrades and removals, because the webhook is optional. It returns the
// uninstallable packages of the last accepted spec, and why the current spec is rejected, or "". previous may be nil.
func (m *Manager) checkUpdate(ctx context.Context, nw *nodewrightv1alpha1.NodeWright, previous *view.NodeWright) (accepted map[string]string, forbidden string, _ error) {
	accepted = nw.Status.UninstallablePackages
	if previous != nil && previous.Object.UID == nw.UID {
		accepted = previous.Uninstallable // the status may lag
	}
	acceptedSpec := nodewright.WithUninstallable(accepted)
	wanted := nodewright.Uninstallable(nw)
	check := func(installed func(pkg string) bool) field.ErrorList {
		errs := nodewright.ValidateUpdate(acceptedSpec, nw, installed)
		if nw.DeletionTimestamp == nil || !slices.ContainsFunc(slices.Collect(maps.Keys(wanted)), installed) {
			return errs
		}
		if _, err := metav1.LabelSelectorAsSelector(&nw.Spec.NodeSelectors); err != nil { // no node would be uninstalled
			errs = append(errs, field.Invalid(field.NewPath("spec", "nodeSelectors"), field.OmitValueType{}, err.Error()))
		}
		return errs
	}
	if len(check(func(string) bool { return true })) > 0 {
		var hostWorks fettlev1alpha1.HostWorkList
		if err := m.o.Cache.List(ctx, &hostWorks, client.UnsafeDisableDeepCopy); err != nil {
			return nil, "", fmt.Errorf("list HostWorks: %w", err)
		}
		installed := nodewright.Installed(nw, hostWorks.Items)
		if errs := check(func(pkg string) bool { return installed[pkg] }); len(errs) > 0 {
			return accepted, errs.ToAggregate().Error(), nil
		}
	}
	if maps.Equal(accepted, wanted) || len(nodewright.ValidateInCluster(nw)) > 0 { // an invalid spec reaches no node
		return accepted, "", nil
	}
	return wanted, "", nil
}
