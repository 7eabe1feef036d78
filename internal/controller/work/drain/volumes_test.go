package drain

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
)

const driver = "csi.example.com"

// attached returns a VolumeAttachment with a finalizer like the one that a CSI driver keeps until the volume is
// detached.
func attached(name, attacher, node string) *storagev1.VolumeAttachment {
	return &storagev1.VolumeAttachment{
		Name: "csi-" + name, Finalizers: []string{"external-attacher/" + attacher},
		Spec: storagev1.VolumeAttachmentSpec{Attacher: attacher, NodeName: node, Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: &name}},
	}
}

func TestDetaching(t *testing.T) {
	inline := attached("inline", driver, node)
	inline.Spec.Source = storagev1.VolumeAttachmentSource{InlineVolumeSpec: &corev1.PersistentVolumeSpec{}}
	all := []*storagev1.VolumeAttachment{attached("data", driver, node), attached("logs", driver, node), attached("old", "gone.example.com", node), inline}
	got := detaching(all, map[string]bool{driver: true}, map[string]bool{"logs": true})
	if len(got) != 1 || got[0].Name != "data" || got[0].Reason != eviction.VolumeAttached {
		t.Errorf("detaching() = %+v, want only data", got)
	}
	p := eviction.Progress{Remaining: got}
	if p.Drained() || !p.Detaching() || len(p.Blocked()) > 0 || p.String() != "VolumeAttached: data (waiting for csi.example.com to detach it)" {
		t.Errorf("got progress %s, blocked %v", p, p.Blocked())
	}
	if (eviction.Progress{}).Detaching() || (eviction.Progress{Remaining: []eviction.Remaining{{Reason: eviction.Terminating}}}).Detaching() {
		t.Error("Detaching() = true without a remaining volume")
	}
}

// The drain waits only for the volumes of evicted pods, and not for those whose driver is missing from the node.
func TestDrainWaitsForVolumeDetach(t *testing.T) {
	c := newCluster(t)
	c.createClaim(t, "of-staying", "stays")
	c.runPod(t, "web")
	c.runPod(t, "stays", func(p *corev1.Pod) {
		p.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "static"}
		p.Spec.Volumes = []corev1.Volume{{Name: "data", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "of-staying"}}}
	})
	data := attached("data", driver, node)
	c.create(t, data, attached("stays", driver, node), attached("elsewhere", driver, "node-2"), attached("lost", "gone.example.com", node),
		&storagev1.CSINode{Name: node, Spec: storagev1.CSINodeSpec{Drivers: []storagev1.CSINodeDriver{{Name: driver, NodeID: node}}}})

	if got := reasons(c.step(t, eviction.DefaultConfig())); len(got) != 1 || got["web"] != eviction.Terminating {
		t.Errorf("unexpected pods after the first step: %v", got)
	}
	c.finishTermination(t.Context(), t)
	for range 2 { // the attachment counts both before and after its deletion is requested
		progress := c.step(t, eviction.DefaultConfig())
		if got := reasons(progress); len(got) != 1 || got["data"] != eviction.VolumeAttached || !progress.Detaching() {
			t.Errorf("unexpected progress with an attached volume: %s", progress)
		}
		if err := c.Delete(t.Context(), data); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Get(t.Context(), client.ObjectKeyFromObject(data), data); err != nil {
		t.Fatal(err)
	}
	data.Finalizers = nil
	if err := c.Update(t.Context(), data); err != nil {
		t.Fatal(err)
	}
	if progress := c.step(t, eviction.DefaultConfig()); !progress.Drained() {
		t.Errorf("node is not drained: %s", progress)
	}
}

// createClaim creates a PersistentVolumeClaim that is bound to a volume.
func (c *cluster) createClaim(t *testing.T, name, volume string) {
	t.Helper()
	c.create(t, &corev1.PersistentVolumeClaim{
		Namespace: "work", Name: name,
		Spec: corev1.PersistentVolumeClaimSpec{VolumeName: volume, AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}}},
	})
}
