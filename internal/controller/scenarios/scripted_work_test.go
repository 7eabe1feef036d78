package scenarios

import (
	"context"
	"fmt"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// scriptedWork simulates agents that complete every plan immediately.
type scriptedWork struct {
	client client.WithWatch
	mu     sync.Mutex
	// behaviors modifies the agents' reports, by node name. Guarded by mu.
	behaviors map[string]func(*fettlev1alpha1.PlannedWork, *fettlev1alpha1.WorkProgress)
	// unsupported is the node whose agent cannot run packages, or "". Guarded by mu.
	unsupported string
	// violations lists the invariant violations that the agents observed. Guarded by mu.
	violations []string
}

func startScriptedWork(t *testing.T, c client.WithWatch) *scriptedWork {
	t.Helper()
	a := &scriptedWork{client: c, behaviors: map[string]func(*fettlev1alpha1.PlannedWork, *fettlev1alpha1.WorkProgress){}}
	ctx, cancel := context.WithCancel(context.Background())
	watch, err := c.Watch(ctx, &fettlev1alpha1.HostWorkList{})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for e := range watch.ResultChan() {
			if work, ok := e.Object.(*fettlev1alpha1.HostWork); ok && e.Type != "DELETED" {
				a.report(ctx, work)
			}
		}
	}()
	t.Cleanup(func() {
		cancel()
		watch.Stop()
		<-done
		for _, v := range a.violations {
			t.Error(v)
		}
	})
	return a
}

// setBehavior sets a function that modifies the reports of a node's agent.
func (a *scriptedWork) setBehavior(t *testing.T, node string, change func(*fettlev1alpha1.PlannedWork, *fettlev1alpha1.WorkProgress)) {
	t.Helper()
	a.mu.Lock()
	a.behaviors[node] = change
	a.mu.Unlock()
	work := &fettlev1alpha1.HostWork{}
	switch err := a.client.Get(t.Context(), client.ObjectKey{Name: node}, work); {
	case err == nil:
		a.report(t.Context(), work)
	case !apierrors.IsNotFound(err):
		t.Fatal(err)
	}
}

// setUnsupported makes a node's agent report that it cannot run packages.
func (a *scriptedWork) setUnsupported(node string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unsupported = node
}

// report writes the status for the plans in a HostWork.
func (a *scriptedWork) report(ctx context.Context, work *fettlev1alpha1.HostWork) {
	a.mu.Lock()
	defer a.mu.Unlock()
	previous := work.DeepCopy()
	var all []fettlev1alpha1.WorkProgress
	for i := range work.Spec.Work {
		planned := &work.Spec.Work[i]
		p := a.progress(planned, progressOf(work, planned.NodeWright))
		if p == nil {
			continue
		}
		if change := a.behaviors[work.Name]; change != nil {
			change(planned, p)
		}
		all = append(all, *p)
		if planned.Admission != nil && planned.Admission.Drained {
			a.checkCordoned(ctx, work.Name, planned)
		}
	}
	work.Status.Work = all
	if work.Name == a.unsupported {
		work.Status = fettlev1alpha1.HostWorkStatus{Reason: "NoSystemd", Message: "this host does not run systemd"}
	}
	_ = a.client.Status().Patch(ctx, work, client.MergeFrom(previous)) // a concurrent plan change triggers another event
}

// checkCordoned records a violation if a node is marked as drained but is not cordoned.
func (a *scriptedWork) checkCordoned(ctx context.Context, node string, planned *fettlev1alpha1.PlannedWork) {
	n := &corev1.Node{}
	if err := a.client.Get(ctx, client.ObjectKey{Name: node}, n); err != nil || planned.Admission.Outcome != "" || n.Spec.Unschedulable {
		return
	}
	now := &fettlev1alpha1.HostWork{}
	if err := a.client.Get(ctx, client.ObjectKey{Name: node}, now); err != nil {
		return
	}
	if p := plannedOf(now, planned.NodeWright); p != nil && p.Admission != nil && p.Admission.Outcome == "" {
		a.violations = append(a.violations, fmt.Sprintf("node %s is marked as drained but is not cordoned", node))
	}
}

// progress returns the report of an agent that completes everything immediately, or nil if there is nothing to report.
func (a *scriptedWork) progress(planned *fettlev1alpha1.PlannedWork, previous *fettlev1alpha1.WorkProgress) *fettlev1alpha1.WorkProgress {
	admission := planned.Admission
	if admission == nil {
		return previous
	}
	if admission.Outcome != "" {
		if previous == nil {
			return nil
		}
		p := previous.DeepCopy()
		p.Ended = true
		return p
	}
	p := &fettlev1alpha1.WorkProgress{NodeWright: planned.NodeWright, UID: planned.UID, Revision: planned.Revision,
		AdmissionID: admission.ID, Status: nodewrightv1alpha1.StatusComplete}
	if planned.Hold != "" {
		p.Status = nodewrightv1alpha1.StatusWaiting
		return p
	}
	for i := range planned.Packages {
		pkg := &planned.Packages[i]
		if pkg.Desired == fettlev1alpha1.DesiredUninstalled {
			continue
		}
		report := fettlev1alpha1.PackageProgress{PackageStatus: nodewrightv1alpha1.PackageStatus{
			Name: pkg.Name, Version: pkg.Spec.Version, Image: pkg.Spec.Image, Stage: "config", State: "complete"}}
		if pkg.Spec.Interrupt != nil {
			if !admission.Drained {
				p.Status, p.NeedsDrain = nodewrightv1alpha1.StatusInProgress, true
				continue
			}
			p.NeedsDrain = true
			report.Stage = "post-interrupt"
			p.Interrupt = &fettlev1alpha1.InterruptProgress{AdmissionID: admission.ID, Type: pkg.Spec.Interrupt.Type, Services: pkg.Spec.Interrupt.Services, State: "complete"}
		}
		p.Packages = append(p.Packages, report)
	}
	return p
}

// failsUntilRetry makes an agent fail the package until a retry is requested.
func failsUntilRetry(planned *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
	if planned.Packages[0].Retry != "" {
		return
	}
	p.Status, p.Reason = nodewrightv1alpha1.StatusErroring, "StageFailed"
	for i := range p.Packages {
		p.Packages[i].State = "erroring"
	}
}

// failsVersion makes an agent fail one version of the package.
func failsVersion(version string) func(*fettlev1alpha1.PlannedWork, *fettlev1alpha1.WorkProgress) {
	return func(planned *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
		if planned.Packages[0].Spec.Version == version {
			failsUntilRetry(planned, p)
		}
	}
}

// neverFinishes makes an agent stay in progress forever.
func neverFinishes(_ *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
	p.Status = nodewrightv1alpha1.StatusInProgress
}
