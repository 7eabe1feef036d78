package controller

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// TestRolloutRebootWaitsForAgentReport lets kubelets come back from a reboot before their agents have run any checks.
func TestRolloutRebootWaitsForAgentReport(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/nodewright/nodewright.nvidia.com_nodewrights.yaml", "../../deploy/nodewright/nodewright.nvidia.com_deploymentpolicies.yaml"); err != nil {
		t.Fatal(err)
	}
	w.runController(t, livenessOptions(t))
	outer := t

	t.Run("the node stays cordoned until its agent reports, and never becomes Unknown", func(t *testing.T) {
		a, versions := w.rebootByRollout(outer, "reports")
		a.boot = "boot-2"
		a.report(t)
		for _, seen := range readUntil(t, versions, "the node is uncordoned", func(n *corev1.Node) bool { return !n.Spec.Unschedulable }) {
			if c := conditionOf(seen, fettlev1alpha1.ConditionHealthy); c.Status != corev1.ConditionTrue {
				t.Errorf("got condition %v, want True", c)
			}
		}
	})
	t.Run("a deselected node becomes Unknown before it is uncordoned", func(t *testing.T) {
		a, versions := w.rebootByRollout(outer, "deselected")
		w.patch(t, a.node, `{"metadata":{"labels":{"rollout":null}}}`)
		w.waitForSilent(t, a.node)
		w.reportProgress(t, a.node.Name, "boot-2", func(_ *fettlev1alpha1.Admission, p *fettlev1alpha1.WorkProgress) bool { p.Ended = true; return true })
		seen := readUntil(t, versions, "the node is uncordoned", func(n *corev1.Node) bool { return !n.Spec.Unschedulable })
		if c := conditionOf(seen[len(seen)-1], fettlev1alpha1.ConditionHealthy); c.Reason != fettlev1alpha1.ReasonAgentSilent {
			t.Errorf("the node was uncordoned with condition %v, want AgentSilent", c)
		}
	})
}

// rebootByRollout creates a node and a NodeWright with the given name, and drives the rollout through a reboot. It
// returns when the work is done, the kubelet has reported the new boot, and the agent has not yet reported the node's
// health. The channel delivers the node's versions from the cordon onward.
func (f *fixture) rebootByRollout(t *testing.T, name string) (*fakeAgent, <-chan *corev1.Node) {
	t.Helper()
	n := f.createLabelledNode(t, name, map[string]string{"rollout": name})
	f.reportBoot(t, n, "boot-1")
	f.setNodeCondition(t, name, "Ready", "True")
	a := &fakeAgent{w: f, node: n, boot: "boot-1", leaseSeconds: 1, id: "test"}
	a.start(t)
	nw := &nodewrightv1alpha1.NodeWright{ObjectMeta: metav1.ObjectMeta{Name: name}}
	nw.Spec.NodeSelectors.MatchLabels = map[string]string{"rollout": name}
	nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{"driver": {Version: "1.0.0", Image: "example.com/driver",
		Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot}}}
	if err := f.Create(t.Context(), nw); err != nil {
		t.Fatal(err)
	}
	f.reportProgress(t, name, "boot-1", func(_ *fettlev1alpha1.Admission, p *fettlev1alpha1.WorkProgress) bool {
		p.Status, p.NeedsDrain = nodewrightv1alpha1.StatusInProgress, true
		return true
	})
	f.reportProgress(t, name, "boot-1", func(admission *fettlev1alpha1.Admission, p *fettlev1alpha1.WorkProgress) bool {
		p.Interrupt = &fettlev1alpha1.InterruptProgress{AdmissionID: admission.ID, Type: nodewrightv1alpha1.InterruptReboot, State: "in_progress", BootIDBefore: "boot-1"}
		return admission.Drained
	})
	versions := f.watchNode(t, name)
	f.waitForIdle(t)
	f.reportBoot(t, n, "boot-2")
	f.reportProgress(t, name, "boot-2", func(_ *fettlev1alpha1.Admission, p *fettlev1alpha1.WorkProgress) bool {
		p.Status, p.Interrupt.State = nodewrightv1alpha1.StatusComplete, "complete"
		return true
	})
	f.waitForIdle(t)
	if err := f.Get(t.Context(), client.ObjectKeyFromObject(nw), nw); err != nil {
		t.Fatal(err)
	}
	if !f.getNode(t, name).Spec.Unschedulable || !strings.HasPrefix(nw.Status.CompleteNodes, "0/") {
		t.Fatalf("the node was released based on conditions from before its reboot: %+v", nw.Status)
	}
	return a, versions
}

// reportProgress reports the progress of a node's only work item with the given boot ID. It retries until change
// returns true.
func (f *fixture) reportProgress(t *testing.T, node, boot string, change func(*fettlev1alpha1.Admission, *fettlev1alpha1.WorkProgress) bool) {
	t.Helper()
	f.eventually(t, "the agent of "+node+" reports its progress", func() (bool, string) {
		work := &fettlev1alpha1.HostWork{}
		if err := f.Get(t.Context(), client.ObjectKey{Name: node}, work); err != nil {
			return false, err.Error()
		}
		p := work.Spec.Work[0]
		if len(work.Status.Work) == 0 {
			work.Status.Work = []fettlev1alpha1.WorkProgress{{NodeWright: p.NodeWright, UID: p.UID, Revision: p.Revision, AdmissionID: p.Admission.ID}}
		}
		if work.Status.BootID = boot; !change(p.Admission, &work.Status.Work[0]) {
			return false, "the precondition is not met yet"
		}
		if err := f.Status().Update(t.Context(), work); err != nil {
			return false, err.Error()
		}
		return true, ""
	})
}
