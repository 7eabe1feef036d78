package controller

import (
	"context"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// TestRolloutWithShippedRBAC rolls out a NodeWright with the whole controller and its shipped RBAC permissions. The
// controller starts before the NodeWright CRD is installed.
func TestRolloutWithShippedRBAC(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	w.addNode(t, "a", "gpu")
	o := testOptions(t)
	o.LeaderElect, o.HostLifecycleGracePeriod = true, time.Hour
	w.runController(t, o)
	w.setNodeCondition(t, "a", "Ready", "True")
	w.startFakeAgents(t)
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/nodewright/nodewright.nvidia.com_nodewrights.yaml", "../../deploy/nodewright/nodewright.nvidia.com_deploymentpolicies.yaml"); err != nil {
		t.Fatal(err)
	}
	await.Observed(t, "the default ServiceAccount exists", func() (bool, string) {
		err := w.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "default"}, &corev1.ServiceAccount{})
		return err == nil, "none"
	})
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "busy"}, Spec: corev1.PodSpec{
		NodeName: "a", TerminationGracePeriodSeconds: new(int64(0)), Containers: []corev1.Container{{Name: "main", Image: "example.com/web"}}}}
	nw := &nodewrightv1alpha1.NodeWright{ObjectMeta: metav1.ObjectMeta{Name: "tuning"}}
	nw.Spec.NodeSelectors.MatchLabels = map[string]string{"pool": "gpu"}
	nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{"sysctl": {Version: "1.0.0", Image: "example.com/sysctl", ConfigMap: map[string]string{"a.conf": "x=1"},
		Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{"containerd"}}}}
	for _, o := range append(undrainedVolume("a"), pod, nw) {
		if err := w.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	await.Observed(t, "the NodeWright is complete", func() (bool, string) {
		if err := w.Get(t.Context(), client.ObjectKeyFromObject(nw), nw); err != nil {
			return false, err.Error()
		}
		return nw.Status.Status == nodewrightv1alpha1.StatusComplete && nw.Status.CompleteNodes == "1/1", string(nw.Status.Status)
	})
	await.Observed(t, "the node is uncordoned and labelled complete", func() (bool, string) {
		n := w.getNode(t, "a")
		return !n.Spec.Unschedulable && n.Labels[nodewrightv1alpha1.StatusKey("tuning")] == "complete" && n.Annotations[nodewrightv1alpha1.CordonAnnotation("tuning")] == "", describe([]*corev1.Node{n})
	})
	if err := w.Get(t.Context(), client.ObjectKeyFromObject(pod), pod); client.IgnoreNotFound(err) != nil || err == nil {
		t.Errorf("the node was interrupted before its pod was evicted (error %v)", err)
	}
	await.Observed(t, "the spec is stored in a ControllerRevision", func() (bool, string) {
		var kept appsv1.ControllerRevisionList
		if err := w.List(t.Context(), &kept, client.MatchingLabels{nodewrightv1alpha1.Prefix + "name": nw.Name}); err != nil {
			return false, err.Error()
		}
		return len(kept.Items) == 1, "not exactly one revision"
	})
	requests, err := w.Requests()
	if err != nil {
		t.Fatal(err)
	}
	const most = 10
	if writes := requests.By(controllerUser).Writes().Where(func(r controlplane.Request) bool {
		return r.Name == "a" && (r.Resource == "nodes" || r.Resource == "hostworks")
	}); len(writes) > most {
		t.Errorf("got %d writes for one node, want at most %d: %s", len(writes), most, writes)
	}

	t.Run("Skyhooks", func(t *testing.T) { testSkyhooks(t, w) })
}

// startFakeAgents simulates the agents of all nodes. They run scriptedProgress until the test ends.
func (f *fixture) startFakeAgents(t testing.TB) {
	t.Helper()
	f.reportOnHosts(t)
	ctx, cancel := context.WithCancel(context.Background())
	watch, err := f.Watch(ctx, &fettlev1alpha1.HostWorkList{})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for e := range watch.ResultChan() {
			work, is := e.Object.(*fettlev1alpha1.HostWork)
			if !is || e.Type == "DELETED" {
				continue
			}
			was := work.DeepCopy()
			work.Status.Work = nil
			for i := range work.Spec.Work {
				work.Status.Work = append(work.Status.Work, scriptedProgress(&work.Spec.Work[i]))
			}
			_ = f.Status().Patch(ctx, work, client.MergeFrom(was)) // on failure, the watch delivers a later version
		}
	}()
	t.Cleanup(func() {
		cancel()
		watch.Stop()
		<-done
	})
}

// scriptedProgress finishes all work immediately. A package named "failing" fails until it is retried.
func scriptedProgress(p *fettlev1alpha1.PlannedWork) fettlev1alpha1.WorkProgress {
	progress := fettlev1alpha1.WorkProgress{
		NodeWright: p.NodeWright, UID: p.UID, Revision: p.Revision, AdmissionID: p.Admission.ID,
		Status: nodewrightv1alpha1.StatusComplete, Ended: p.Admission.Outcome != "",
	}
	for _, pkg := range p.Packages {
		state := nodewrightv1alpha1.PackageStatus{Name: pkg.Name, Version: pkg.Spec.Version, Image: pkg.Spec.Image, Stage: "config", State: "complete"}
		switch {
		case pkg.Spec.Interrupt != nil && !p.Admission.Drained:
			progress.Status, progress.NeedsDrain = nodewrightv1alpha1.StatusInProgress, true
			continue
		case pkg.Name == "failing" && pkg.Retry == "":
			progress.Status, state.State = nodewrightv1alpha1.StatusErroring, "erroring"
		}
		progress.Packages = append(progress.Packages, fettlev1alpha1.PackageProgress{PackageStatus: state})
	}
	return progress
}

// reportOnHosts registers an agent on every Host until the test ends. These agents have no Lease, so the controller needs a long
// grace period.
func (f *fixture) reportOnHosts(t testing.TB) {
	t.Helper()
	const status = `{"status":{"agent":{"version":"test","id":"test","mode":"Service","bootID":"","startedAt":"2026-01-01T00:00:00Z"}}}`
	ctx := t.Context()
	var done sync.WaitGroup
	done.Go(func() {
		for ctx.Err() == nil { // the API server may close a watch at any time
			watch, err := f.Watch(ctx, &fettlev1alpha1.HostList{})
			for err == nil {
				e, open := <-watch.ResultChan()
				if !open {
					break
				}
				if host, ok := e.Object.(*fettlev1alpha1.Host); ok && e.Type == "ADDED" {
					err = client.IgnoreNotFound(f.Status().Patch(ctx, host, client.RawPatch(types.MergePatchType, []byte(status))))
				}
			}
			if err != nil && ctx.Err() == nil {
				t.Errorf("report on Hosts: %v", err)
				return
			}
		}
	})
	t.Cleanup(done.Wait)
}

// undrainedVolume returns a volume on a node and a pod that uses it. The drain does not evict the pod, so it must not
// wait for the volume.
func undrainedVolume(node string) []client.Object {
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "data"}, Spec: corev1.PersistentVolumeClaimSpec{
		VolumeName: "volume", AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}}}}
	stays := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "stays"}, Spec: corev1.PodSpec{
		NodeName: node, Containers: []corev1.Container{{Name: "main", Image: "example.com/web"}}, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
		Volumes: []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name}}}}}}
	return []client.Object{claim, stays,
		&storagev1.CSINode{ObjectMeta: metav1.ObjectMeta{Name: node}, Spec: storagev1.CSINodeSpec{Drivers: []storagev1.CSINodeDriver{{Name: "csi.example.com", NodeID: node}}}},
		&storagev1.VolumeAttachment{ObjectMeta: metav1.ObjectMeta{Name: "csi-volume"}, Spec: storagev1.VolumeAttachmentSpec{
			Attacher: "csi.example.com", NodeName: node, Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: new("volume")}}},
	}
}
