package controller

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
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
	w.startAgent(t, "a", fleet.Options{Work: &fleet.Work{}})
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/nodewright/nodewright.nvidia.com_nodewrights.yaml", "../../deploy/nodewright/nodewright.nvidia.com_deploymentpolicies.yaml"); err != nil {
		t.Fatal(err)
	}
	await.Observed(t, "the default ServiceAccount exists", func() (bool, string) {
		err := w.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "default"}, &corev1.ServiceAccount{})
		return err == nil, "none"
	})
	pod := &corev1.Pod{Namespace: "default", Name: "busy", Spec: corev1.PodSpec{
		NodeName: "a", TerminationGracePeriodSeconds: new(int64(0)), Containers: []corev1.Container{{Name: "main", Image: "example.com/web"}}}}
	nw := &nodewrightv1alpha1.NodeWright{Name: "tuning"}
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

	t.Run("Skyhooks", func(t *testing.T) { testSkyhooks(t, w) })
}

// startAgent starts a simulated agent on an existing node.
func (f *fixture) startAgent(t testing.TB, node string, options fleet.Options) *fleet.Fleet {
	t.Helper()
	options.Nodes = 1
	options.Customize = func(_ int, n *corev1.Node) { n.Name = node }
	return fleet.ForTest(t, f.ControlPlane, options)
}

// undrainedVolume returns a volume on a node and a pod that uses it. The drain does not evict the pod, so it must not
// wait for the volume.
func undrainedVolume(node string) []client.Object {
	claim := &corev1.PersistentVolumeClaim{Namespace: "default", Name: "data", Spec: corev1.PersistentVolumeClaimSpec{
		VolumeName: "volume", AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}}}}
	stays := &corev1.Pod{Namespace: "default", Name: "stays", Annotations: map[string]string{corev1.MirrorPodAnnotationKey: "static"}, Spec: corev1.PodSpec{
		NodeName: node, Containers: []corev1.Container{{Name: "main", Image: "example.com/web"}},
		Volumes: []corev1.Volume{{Name: "data", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name}}}}}
	return []client.Object{claim, stays,
		&storagev1.CSINode{Name: node, Spec: storagev1.CSINodeSpec{Drivers: []storagev1.CSINodeDriver{{Name: "csi.example.com", NodeID: node}}}},
		&storagev1.VolumeAttachment{Name: "csi-volume", Spec: storagev1.VolumeAttachmentSpec{
			Attacher: "csi.example.com", NodeName: node, Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: new("volume")}}},
	}
}
