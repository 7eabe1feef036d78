package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/decide/record"
)

// operationRecord is the progress of an Operation.
type operationRecord = record.Record[fettlev1alpha1.OperationStatus]

// knownOperation is the record of an Operation that a user named, and when a pass first missed the object.
type knownOperation struct {
	operationRecord
	gone time.Time
}

// operationRestoreTime is how long a restored Operation waits for its NodeWright.
const operationRestoreTime = 10 * time.Minute

// recordOperations keeps the record of each Operation current, and gives restored ones their status back. It returns those that the
// pass must process. An unfinished one has the UID and the creation time of the first object with its request, so that no node
// receives the request twice. It fills created as described in pendingRequests.
func (p *pass) recordOperations(ctx context.Context, all []fettlev1alpha1.Operation, created map[string]time.Time) (ops []*fettlev1alpha1.Operation, _ error) {
	known := p.scheduler.knownOps
	for key, k := range known {
		k.gone = cmp.Or(k.gone, p.now)
		known[key] = k
	}
	maps.DeleteFunc(known, func(_ string, k knownOperation) bool { return p.now.Sub(k.gone) > record.Retention })
	var errs []error
	for i := range all {
		op := new(all[i])
		r := p.operationRecord(op)
		first := fettlev1alpha1.Operation{CreationTimestamp: r.Created, Spec: op.Spec}
		created[string(r.UID)] = createdAt(&first)
		delete(known, r.Key)
		if op.GenerateName == "" && r.Status.Phase != fettlev1alpha1.OperationFailed {
			known[r.Key] = knownOperation{operationRecord: r}
		}
		if p.o.Leadership.IsLeader() {
			errs = append(errs, p.writeRecord(ctx, op, r))
		}
		if r.Status.Ended != nil {
			op.Status = r.Status
		} else if r.UID != op.UID {
			if p.awaitsNodeWright(op) {
				continue
			}
			op.UID = r.UID
			op.CreationTimestamp = r.Created
		}
		ops = append(ops, op)
	}
	return ops, errors.Join(errs...)
}

func (p *pass) awaitsNodeWright(op *fettlev1alpha1.Operation) bool {
	missing := op.Spec.NodeWright != "" && p.snapshot.ByName[op.Spec.NodeWright] == nil
	return missing && p.now.Sub(op.CreationTimestamp.Time) < operationRestoreTime
}

// operationRecord returns the record that an Operation must have.
func (p *pass) operationRecord(op *fettlev1alpha1.Operation) operationRecord {
	r, _ := record.Of[fettlev1alpha1.OperationStatus](op, record.Key(op.Name, op.Spec))
	if earlier, found := p.scheduler.knownOps[r.Key]; found && r.Status.Ended == nil {
		r = earlier.operationRecord
		if r.Status.Ended != nil && r.UID != op.UID {
			r.Status.Message = record.NotRepeated(r.Status.Message)
		}
	}
	if op.Status.Ended != nil {
		r.Status = op.Status
		r.Status.ObservedGeneration = 0
		r.Status.Conditions = nil
	} else if r.Status.Ended == nil {
		r.Status = p.scheduler.finishedOps[r.UID]
	}
	return r
}

// writeRecord writes the record of an Operation, and the status of a finished one that has lost it or lacks its conditions.
// op may share memory with the cache.
func (p *pass) writeRecord(ctx context.Context, op *fettlev1alpha1.Operation, r operationRecord) error {
	if value := record.Encode(r); op.Annotations[fettlev1alpha1.RecordAnnotation] != value {
		updated := op.DeepCopy()
		metav1.SetMetaDataAnnotation(&updated.ObjectMeta, fettlev1alpha1.RecordAnnotation, value)
		switch err := p.o.Client.Patch(ctx, updated, client.MergeFromWithOptions(op, client.MergeFromWithOptimisticLock{}), nodewriter.FieldOwner); {
		case apierrors.IsConflict(err), apierrors.IsNotFound(err):
			p.o.Triggers.Wake()
			return nil
		case err != nil:
			return fmt.Errorf("annotate Operation %s: %w", op.Name, err)
		}
		*op = *updated
	}
	status := withProgress(op, r.Status, p.now)
	if status.Ended == nil || equality.Semantic.DeepEqual(status, op.Status) {
		return nil
	}
	updated := op.DeepCopy()
	updated.Status = *status.DeepCopy()
	if err := p.o.Client.Status().Patch(ctx, updated, client.MergeFrom(op), nodewriter.FieldOwner); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("restore the status of Operation %s: %w", op.Name, err)
	}
	return nil
}
