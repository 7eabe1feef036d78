package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodestore"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/text"
)

// maxBootIDs keeps an Operation below the API server's size limit. Further nodes are rebooted in any case.
const maxBootIDs = 4000

// reportWaiting shows on an Operation which nodes it waits for. An Operation that finishes at once costs no such write.
func (p *pass) reportWaiting(ctx context.Context, op *fettlev1alpha1.Operation, w *view.NodeWright, nodes []string) error {
	reboots := requestsReboot(op, w)
	mayFinishAtOnce := !reboots && p.now.Sub(op.CreationTimestamp.Time) < admissionSlack
	if len(nodes) == 0 || mayFinishAtOnce || !p.o.Leadership.IsLeader() {
		return nil
	}
	nodes = slices.Sorted(slices.Values(nodes))
	updated := op.DeepCopy()
	updated.Status.Phase = fettlev1alpha1.OperationWaiting
	updated.Status.Message = p.describeWait(w, nodes)
	if reboots && op.Status.BootIDs == nil {
		updated.Status.BootIDs = map[string]string{}
		for _, node := range nodes[:min(len(nodes), maxBootIDs)] {
			updated.Status.BootIDs[node] = p.bootID(node)
		}
	}
	updated.Status = withProgress(op, updated.Status, p.now)
	if equality.Semantic.DeepEqual(updated.Status, op.Status) {
		return nil
	}
	// With the lock, a stale cache cannot replace the boot IDs or reopen an Operation that has finished.
	err := p.o.Client.Status().Patch(ctx, updated, client.MergeFromWithOptions(op, client.MergeFromWithOptimisticLock{}), nodewriter.FieldOwner)
	if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
		return fmt.Errorf("update the status of Operation %s: %w", op.Name, err)
	}
	return nil
}

// describeWait returns the number of nodes, and the first of them with its reason.
func (p *pass) describeWait(w *view.NodeWright, nodes []string) string {
	const limit = 512 // of the reason; the message may have 1,024 bytes
	s, _ := p.o.Ledger.Get(nodes[0], w.Object.Name)
	why := cmp.Or(s.Obstacle.Message, s.Wait.Message(), w.StopMessage(), "it has not been admitted yet")
	why = text.Truncate(why, limit)
	if len(nodes) == 1 {
		return fmt.Sprintf("waiting for node %s: %s", nodes[0], why)
	}
	return fmt.Sprintf("waiting for %d nodes, such as %s: %s", len(nodes), nodes[0], why)
}

// describeSkipped returns the end of an Operation's message, which names its quarantined nodes.
func (p *pass) describeSkipped(w *view.NodeWright, nodes []string) string {
	const limit = 512
	skipped := slices.DeleteFunc(slices.Sorted(slices.Values(nodes)), func(node string) bool {
		s, _ := p.o.Ledger.Get(node, w.Object.Name)
		return !s.Observed.Skipped()
	})
	return text.Prefixed(", or are skipped because they are quarantined: ", text.Truncate(strings.Join(skipped, ", "), limit))
}

// requestsReboot reports whether an Operation reruns only a reboot and what follows it.
func requestsReboot(op *fettlev1alpha1.Operation, w *view.NodeWright) bool {
	interrupt := w.Object.Spec.Packages[op.Spec.Package].Interrupt
	rerunsInterrupt := op.Spec.Action == fettlev1alpha1.ActionRerun && op.Spec.Stage == "interrupt"
	return rerunsInterrupt && interrupt != nil && interrupt.Type == nodewrightv1alpha1.InterruptReboot
}

// withoutNeedlessReboot reduces a requested reboot to the post-interrupt stage if the node has rebooted since the request.
func (p *pass) withoutNeedlessReboot(op *fettlev1alpha1.Operation, node string, requested map[string]view.PackageRequest) map[string]view.PackageRequest {
	if before := op.Status.BootIDs[node]; before == "" || before == cmp.Or(p.bootID(node), before) {
		return requested
	}
	return map[string]view.PackageRequest{op.Spec.Package: {Rerun: &fettlev1alpha1.StageRerun{ID: string(op.UID), Stage: "post-interrupt"}}}
}

// bootID returns the boot ID of a cached node, or "".
func (p *pass) bootID(name string) string {
	if node := nodestore.Get(p.scheduler.nodeStore, name); node != nil {
		return node.Status.NodeInfo.BootID
	}
	return ""
}
