package repairpolicy

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/internal/decide/repair"
)

// Annotate writes annotations of Maintenances. The watch triggers the pass that writes those beyond maxCreatesPerPass.
func (p *Manager) Annotate(ctx context.Context, changes []repair.Annotation) error {
	for _, change := range changes[:min(len(changes), maxCreatesPerPass)] {
		if !p.o.Leadership.IsLeader() {
			return nil
		}
		m := change.Maintenance.DeepCopy()
		written, err := p.annotate(ctx, m, change.Key, change.Value)
		if err != nil {
			return fmt.Errorf("set annotation %s of Maintenance %s: %w", change.Key, m.Name, err)
		}
		if written {
			p.o.Ledger.UpdateMaintenance(m)
		}
	}
	return nil
}

// syncRecords writes the annotations of a policy and of its repairs, and updates policy.
func (p *Manager) syncRecords(ctx context.Context, policy *fettlev1alpha1.RepairPolicy, result *repair.Result) error {
	if err := p.Annotate(ctx, result.Annotations); err != nil {
		return err
	}
	if result.Record == "" || policy.Annotations[fettlev1alpha1.HaltRecordAnnotation] == result.Record {
		return nil
	}
	updated := policy.DeepCopy()
	written, err := p.annotate(ctx, updated, fettlev1alpha1.HaltRecordAnnotation, result.Record)
	if err != nil {
		return fmt.Errorf("annotate RepairPolicy %s: %w", policy.Name, err)
	}
	if written {
		updated.DeepCopyInto(policy)
		p.policies.Put(updated)
	}
	return nil
}

// annotate sets an annotation, or removes it if value is empty. It does nothing if the object has changed, because its watch then
// triggers another pass.
func (p *Manager) annotate(ctx context.Context, o client.Object, key, value string) (written bool, _ error) {
	annotations := map[string]*string{key: nil}
	if value != "" {
		annotations[key] = &value
	}
	patch := record.Encode(map[string]any{"metadata": map[string]any{"resourceVersion": o.GetResourceVersion(), "annotations": annotations}})
	err := p.o.Client.Patch(ctx, o, client.RawPatch(types.MergePatchType, []byte(patch)), nodewriter.FieldOwner)
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return false, nil
	}
	o.SetManagedFields(nil)
	return err == nil, err
}
