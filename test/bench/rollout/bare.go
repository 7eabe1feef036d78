package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/bench/ground"
)

// bareLoop is the baseline. For every node it replays the writes of the controller, the agent and the kubelet, except
// events. It handles all nodes at once, ignores all budgets, and does not read their state. Meanwhile the simulated
// hosts do no work, but their agents renew their Leases.
func (b *bench) bareLoop(ctx context.Context) (result, error) {
	b.running.Shutdown()
	b.running = nil
	b.fleet.StopWork()
	template := b.watcher.example()
	err := b.fleet.Each(func(i int) error { // one request to delete thousands would time out in the API server
		return b.api.Delete(ctx, &fettlev1alpha1.HostWork{Name: b.fleet.Name(i)})
	})
	if err != nil {
		return result{}, err
	}
	var nodes corev1.NodeList
	if err := b.api.List(ctx, &nodes); err != nil {
		return result{}, err
	}
	if err := b.until(ctx, func(s snapshot) bool { return s.succeeded == 0 }); err != nil {
		return result{}, err
	}
	b.watcher.resetTimes()
	loop := &loop{bench: b, template: template, slots: make(chan struct{}, ground.Workers)}
	mark, err := b.env.Mark(ctx)
	if err != nil {
		return result{}, err
	}
	r := result{start: time.Now()}
	errs := make([]error, len(nodes.Items))
	var wg sync.WaitGroup
	for i := range nodes.Items {
		wg.Go(func() { errs[i] = loop.rollOutNode(ctx, &nodes.Items[i]) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return result{}, err
	}
	if err := b.until(ctx, func(s snapshot) bool { return s.cordoned == 0 }); err != nil {
		return result{}, err
	}
	r.snapshot = b.watcher.snapshot()
	r.requests, err = b.env.RequestsSince(ctx, mark)
	return r, err
}

// loop replays the writes of a rollout.
type loop struct {
	*bench
	// template is a HostWork in its final state.
	template *fettlev1alpha1.HostWork
	slots    chan struct{}
}

// rollOutNode performs all writes and waits for one node, in order.
func (l *loop) rollOutNode(ctx context.Context, node *corev1.Node) error {
	work := &fettlev1alpha1.HostWork{
		Name: node.Name, OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID}},
		Spec: *l.template.Spec.DeepCopy(),
	}
	work.Spec.NodeUID = node.UID
	admission := work.Spec.Work[0].Admission
	admission.Drained, admission.Outcome = false, ""
	status := l.template.Status.DeepCopy()
	status.Summary = fettlev1alpha1.SummaryVerifying
	reported := false
	reportStatus := func(is nodewrightv1alpha1.Status) func() error {
		return func() error {
			status.Work[0].Status, status.Work[0].NeedsDrain = is, !reported // the API server does not store an unchanged status
			reported = true
			patch, err := replacePatch(work.UID, "/status", status)
			if err != nil {
				return err
			}
			return l.api.Status().Patch(ctx, work.DeepCopy(), patch)
		}
	}
	patchAdmission := func(path string, value any) func() error {
		return func() error {
			patch, err := replacePatch(work.UID, "/spec/work/0/admission/"+path, value)
			if err != nil {
				return err
			}
			return l.api.Patch(ctx, work.DeepCopy(), patch)
		}
	}
	updateNode := func(unschedulable bool, is nodewrightv1alpha1.Status) func() error {
		return func() error { return l.patchNode(ctx, node, unschedulable, is) }
	}
	kubelet := func(ready corev1.ConditionStatus) func() error {
		return func() error { return l.setCondition(ctx, node, corev1.NodeReady, ready) }
	}
	rest := func(share float64) func() error {
		return func() error { return ground.Wait(ctx, time.Duration(share*float64(l.work))) }
	}
	before, after := shares["apply"]+shares["config"], shares["post-interrupt"]
	all := []func() error{
		l.throttled(func() error { return l.api.Create(ctx, work) }),
		l.throttled(reportStatus(nodewrightv1alpha1.StatusInProgress)),
		l.throttled(updateNode(true, nodewrightv1alpha1.StatusInProgress)),
		l.throttled(patchAdmission("drained", true)),
		l.throttled(func() error { return l.setCondition(ctx, node, nodemeta.MaintenanceInProgress, corev1.ConditionTrue) }),
		rest(before),
		l.throttled(reportStatus(nodewrightv1alpha1.StatusInProgress)),
	}
	if l.reboot {
		all = append(all, l.throttled(kubelet(corev1.ConditionFalse)), func() error { return ground.Wait(ctx, l.rebootTime) }, l.throttled(kubelet(corev1.ConditionTrue)))
	} else {
		all = append(all, rest(shares["interrupt"]))
	}
	all = append(all, rest(after),
		l.throttled(reportStatus(nodewrightv1alpha1.StatusComplete)),
		l.throttled(patchAdmission("outcome", fettlev1alpha1.AdmissionSucceeded)),
		l.throttled(updateNode(false, nodewrightv1alpha1.StatusComplete)),
		l.throttled(func() error {
			return l.setCondition(ctx, node, nodewrightv1alpha1.Prefix+nodeWright+"/Replayed", corev1.ConditionFalse)
		}),
		l.throttled(func() error {
			status.Summary = string(nodewrightv1alpha1.StatusComplete)
			return reportStatus(nodewrightv1alpha1.StatusComplete)()
		}),
	)
	for _, do := range all {
		if err := do(); err != nil {
			return fmt.Errorf("node %s: %w", node.Name, err)
		}
	}
	return nil
}

// throttled wraps do so that the number of concurrent writes is limited.
func (l *loop) throttled(do func() error) func() error {
	return func() error {
		l.slots <- struct{}{}
		defer func() { <-l.slots }()
		return do()
	}
}

// replacePatch returns a JSON patch that sets path, and applies only to the object with the given UID.
func replacePatch(uid types.UID, path string, value any) (client.Patch, error) {
	body, err := json.Marshal([]map[string]any{
		{"op": "test", "path": "/metadata/uid", "value": uid},
		{"op": "add", "path": path, "value": value},
	})
	return client.RawPatch(types.JSONPatchType, body), err
}

// patchNode cordons or uncordons a node, and records the status in its metadata.
func (l *loop) patchNode(ctx context.Context, node *corev1.Node, unschedulable bool, is nodewrightv1alpha1.Status) error {
	state, err := json.Marshal(l.template.Status.Work[0].Packages)
	if err != nil {
		return err
	}
	cordon := any(nil)
	if unschedulable {
		cordon = "true"
	}
	body, err := json.Marshal(map[string]any{
		"metadata": map[string]any{
			"annotations": map[string]any{
				nodewrightv1alpha1.CordonAnnotation(nodeWright): cordon, nodewrightv1alpha1.StatusKey(nodeWright): is,
				nodewrightv1alpha1.NodeStateAnnotation(nodeWright): string(state),
			},
			"labels": map[string]any{nodewrightv1alpha1.StatusKey(nodeWright): is},
		},
		"spec": map[string]any{"unschedulable": unschedulable},
	})
	if err != nil {
		return err
	}
	_, err = l.env.Clients.CoreV1().Nodes().Patch(ctx, node.Name, types.MergePatchType, body, metav1.PatchOptions{FieldManager: "bench"})
	return err
}

// setCondition sets a condition of a node.
func (l *loop) setCondition(ctx context.Context, node *corev1.Node, conditionType corev1.NodeConditionType, status corev1.ConditionStatus) error {
	body, err := json.Marshal(map[string]any{"status": map[string]any{"conditions": []corev1.NodeCondition{{
		Type: conditionType, Status: status, Reason: "Bench", LastTransitionTime: metav1.Now(),
	}}}})
	if err != nil {
		return err
	}
	_, err = l.env.Clients.CoreV1().Nodes().Patch(ctx, node.Name, types.StrategicMergePatchType, body, metav1.PatchOptions{FieldManager: "bench"}, "status")
	return err
}
