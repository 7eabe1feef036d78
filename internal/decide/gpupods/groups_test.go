package gpupods

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/test/pods"
)

var gpuNode = &corev1.Node{Name: "gpu-1"}

func TestPodsOfAGroupHaveTheGPUOfItsReservation(t *testing.T) {
	all := []corev1.Pod{
		*pods.New("broken", gpuNode.Name, pods.Reservation("x")), *pods.New("sound", gpuNode.Name, pods.Reservation("y")),
		*pods.New("a", gpuNode.Name, pods.Job, pods.InGroup("x")),
		*pods.New("b", gpuNode.Name, pods.Label("runai-gpu-group/x", "x"), pods.Label("runai-gpu-group/y", "y")),
		*pods.New("c", gpuNode.Name, pods.Job, pods.InGroup("y")), *pods.New("d", gpuNode.Name, pods.Job),
	}
	reach := Reach{Limited: true, Pods: []string{"kai-resource-reservation/broken"}}
	var hit, broken string
	for _, h := range Hits(gpuNode, hostWith(reach.Pods...), all) {
		if h.Link == HasGPU && reach.Covers(h) {
			hit += h.Pod.Name
		}
	}
	for i := range all[2:] {
		if pod := &all[2+i]; reach.Among(all).Includes(pod) {
			broken += pod.Name
		}
	}
	if hit != "ab" || broken != "ab" {
		t.Errorf("the fault has hit %q, and has broken %q", hit, broken)
	}
}

func TestSlurmWorkersAreNoWorkload(t *testing.T) {
	for name, shape := range map[string]pods.Change{"Slinky": pods.SlinkyWorker, "Soperator": pods.SoperatorWorker} {
		hits := Hits(gpuNode, hostWith("default/a"), []corev1.Pod{*pods.New("a", gpuNode.Name, shape)})
		if workloads := Workloads(nil, hits); len(hits) != 1 || len(workloads) > 0 {
			t.Errorf("%s: got %d hits, and the workloads %v", name, len(hits), workloads)
		}
	}
}

func TestPodThatIsStuckInTheDriverHasCrashed(t *testing.T) {
	host := &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{Faults: []fettlev1alpha1.HostFault{
		{Check: "kernel-log", Reason: "GPUDriverStuck", Part: reasons.PodSubject("1"), Class: fettlev1alpha1.ClassNotHardware, Start: metav1.NewTime(start)},
	}}}
	all := []corev1.Pod{newPod("stuck", func(p *corev1.Pod) { p.UID = "1" }), newPod("sound", func(p *corev1.Pod) { p.UID = "2" }), newPod("failed", failed(0))}
	hits := Hits(gpuNode, host, all)
	if len(hits) != 1 || hits[0].Pod.Name != "stuck" || !hits[0].Crashed() {
		t.Fatalf("got %+v", hits)
	}
	if got := Workloads(nil, hits); len(got) != 1 || got[0].Inferred {
		t.Errorf("got the workloads %+v", got)
	}
}
