package skyhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/jsonpatch"
)

const fieldManager = string(nodewriter.FieldOwner)

// pass is one comparison of all sources with their targets. It reads from the API server, because a cache could show a target as
// missing that was just created.
type pass struct {
	*Importer
	// mayWrite returns an error if another controller runs.
	mayWrite func() error
	outcomes map[types.UID]outcome
	// missing is the first enabled Skyhook that has no NodeWright yet, or nil. Skyhooks with a later priority may depend on it.
	missing *unstructured.Unstructured
	// retry is true if a write was rejected or was based on an outdated object.
	retry bool
}

// importKind imports the objects of one kind, in the order in which they run.
func (p *pass) importKind(ctx context.Context, k kind) error {
	sources, err := p.list(ctx, k.source)
	if err != nil || len(sources) == 0 {
		return client.IgnoreNotFound(err) // the CRD is not established yet, or was just deleted
	}
	targets, err := p.list(ctx, k.target)
	if err != nil {
		return err
	}
	byName := map[string]*unstructured.Unstructured{}
	for i := range targets {
		byName[targets[i].GetName()] = &targets[i]
	}
	slices.SortFunc(sources, func(a, b unstructured.Unstructured) int {
		return cmp.Or(cmp.Compare(priorityOf(&a), priorityOf(&b)), cmp.Compare(a.GetName(), b.GetName()))
	})
	var errs []error
	for i := range sources {
		source := &sources[i]
		p.outcomes[source.GetUID()] = p.reported[source.GetUID()]
		switch err := p.importOne(ctx, k, source, byName[source.GetName()]); {
		case isOutdated(err):
			p.retry = true
		case err != nil:
			errs = append(errs, fmt.Errorf("import %s %s: %w", k.sourceKind, source.GetName(), err))
		}
	}
	return errors.Join(errs...)
}

func (p *pass) list(ctx context.Context, resource schema.GroupVersionResource) ([]unstructured.Unstructured, error) {
	list, err := p.api.Resource(resource).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", resource.GroupResource(), err)
	}
	return list.Items, nil
}

// isOutdated reports whether a write failed because an object has changed since it was read.
func isOutdated(err error) bool {
	return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err)
}

// importOne brings one source and its target up to date. target is nil if it does not exist.
func (p *pass) importOne(ctx context.Context, k kind, source, target *unstructured.Unstructured) error {
	if source.GetDeletionTimestamp() != nil {
		released, err := p.removeFinalizer(ctx, k, source)
		if released && target == nil {
			p.report(k, source, outcome{reason: reasonReleased, message: "deleted without a NodeWright; its packages and cordons stay on the nodes"})
		}
		return err
	}
	d := decide(k, source, target)
	if target == nil && d.write != nil && p.missing != nil && priorityOf(p.missing) < priorityOf(source) {
		d = decision{reason: reasonWaiting, message: "Skyhook " + p.missing.GetName() + " runs first and is not imported; correct, disable or delete it"}
	}
	o, target, err := p.execute(ctx, k, source, target, d)
	if k == skyhooks && p.missing == nil && !hadTarget(o.reason) && !nodewrightv1alpha1.IsDisabled(source.GetAnnotations()) {
		p.missing = source
	}
	if err != nil {
		return err
	}
	// A new leader does not repeat the event of a successful import.
	if last := p.outcomes[source.GetUID()]; o.reason == reasonImported && d.write != nil && d.write.spec != nil || o.reason != reasonImported && o != last {
		p.report(k, source, o)
	}
	p.outcomes[source.GetUID()] = o
	if k == skyhooks {
		err = p.writeStatus(ctx, source, target, o)
	}
	if err != nil || !hadTarget(o.reason) {
		return err
	}
	_, err = p.removeFinalizer(ctx, k, source) // now, so that the Skyhook can also be deleted after Fettle is uninstalled
	return err
}

// execute makes the write of a decision. It returns the outcome and the latest version of the target.
func (p *pass) execute(ctx context.Context, k kind, source, target *unstructured.Unstructured, d decision) (outcome, *unstructured.Unstructured, error) {
	if d.write == nil {
		return d.outcome, target, nil
	}
	if err := p.mayWrite(); err != nil {
		return outcome{}, target, err
	}
	written, err := p.writeTarget(ctx, k, source.GetName(), target, d.write)
	if err == nil {
		return d.outcome, written, nil
	}
	o := outcome{reason: reasonRejected, message: fmt.Sprintf("cannot create the %s: %v", k.targetKind, err)}
	if target != nil {
		o = outcome{reason: reasonEditRejected, message: fmt.Sprintf("cannot update the %s, which keeps its earlier spec: %v", k.targetKind, err)}
	}
	if isOutdated(err) {
		return o, target, err
	}
	p.retry = true
	if d.stop == nil {
		return o, target, nil
	}
	_, err = p.writeTarget(ctx, k, source.GetName(), target, d.stop)
	return o, target, err
}

// writeTarget creates a target, or changes it unless it has changed since it was read. Unknown fields are rejected, not dropped: a
// NodeWright without its misspelled selector would select every node.
func (p *pass) writeTarget(ctx context.Context, k kind, name string, target *unstructured.Unstructured, c *content) (*unstructured.Unstructured, error) {
	if target == nil {
		target = &unstructured.Unstructured{Object: map[string]any{"spec": c.spec}}
		target.SetGroupVersionKind(k.target.GroupVersion().WithKind(k.targetKind))
		target.SetName(name)
		target.SetAnnotations(c.annotations)
		return p.api.Resource(k.target).Create(ctx, target, metav1.CreateOptions{FieldManager: fieldManager, FieldValidation: metav1.FieldValidationStrict})
	}
	patch := []jsonpatch.Operation{jsonpatch.Replace("/metadata/resourceVersion", target.GetResourceVersion()), jsonpatch.Add("/metadata/annotations", c.annotations)}
	if c.spec != nil {
		patch = append(patch, jsonpatch.Add("/spec", c.spec))
	}
	return p.api.Resource(k.target).Patch(ctx, name, types.JSONPatchType, mustMarshal(patch), metav1.PatchOptions{FieldManager: fieldManager, FieldValidation: metav1.FieldValidationStrict})
}

// writeStatus updates the status of a Skyhook if it has changed, and replaces source with the result.
func (p *pass) writeStatus(ctx context.Context, source, target *unstructured.Unstructured, o outcome) error {
	want, current := desiredStatus(source, target, o, time.Now()), summaryOf(source)
	write := func() error {
		if equality.Semantic.DeepEqual(want, current) {
			return nil
		}
		if importReason(source) == "" { // the status may still be the operator's
			if err := p.mayWrite(); err != nil {
				return err
			}
		}
		var status any = want
		if hadTarget(o.reason) { // the operator's details would stay outdated
			status = struct {
				summary
				NodeState           any `json:"nodeState"`
				NodeStatus          any `json:"nodeStatus"`
				CompartmentStatuses any `json:"compartmentStatuses"`
			}{summary: want}
		}
		patch := mustMarshal(map[string]any{"metadata": map[string]any{"uid": source.GetUID()}, "status": status})
		written, err := p.api.Resource(skyhooks.source).Patch(ctx, source.GetName(), types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager}, "status")
		if err == nil {
			*source = *written
		}
		return err
	}
	err := write()
	if apierrors.IsInvalid(err) { // the schemas of early operators have fewer statuses
		want.Status = nodewrightv1alpha1.StatusUnknown
		err = write()
	}
	return err
}

// removeFinalizer removes the Skyhook operator's finalizer, which no other controller would, and reports whether it was set.
func (p *pass) removeFinalizer(ctx context.Context, k kind, source *unstructured.Unstructured) (removed bool, _ error) {
	finalizers := source.GetFinalizers()
	if !slices.Contains(finalizers, nodewrightv1alpha1.LegacyFinalizer) {
		return false, nil
	}
	if err := p.mayWrite(); err != nil {
		return false, err
	}
	patch := mustMarshal(map[string]any{"metadata": map[string]any{
		"resourceVersion": source.GetResourceVersion(),
		"finalizers":      slices.DeleteFunc(finalizers, func(f string) bool { return f == nodewrightv1alpha1.LegacyFinalizer }),
	}})
	if _, err := p.api.Resource(k.source).Patch(ctx, source.GetName(), types.MergePatchType, patch, metav1.PatchOptions{FieldManager: fieldManager}); err != nil {
		return false, fmt.Errorf("remove the finalizer, for which the old operator's webhook configurations must be deleted: %w", err)
	}
	return true, nil
}
