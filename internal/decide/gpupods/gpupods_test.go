package gpupods

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

const address = "0000:1b:00.0"

var start = time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)

func hostWith(pods ...string) *fettlev1alpha1.Host {
	return &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{
		Hardware: &fettlev1alpha1.HostHardware{GPUs: []fettlev1alpha1.DeviceGroup{{Devices: []fettlev1alpha1.HostDevice{{Address: address}}}}},
		Faults: []fettlev1alpha1.HostFault{
			{Check: "gpu-nvml", Reason: "GPULost", Part: address, Class: fettlev1alpha1.ClassBroken, Start: metav1.NewTime(start), Pods: pods},
			{Check: "bmc", Reason: "FanFailed", Part: "FAN1", Class: fettlev1alpha1.ClassNeedsService, Start: metav1.NewTime(start)},
			{Check: "gpu-xid", Reason: "XidFatal", Part: address, Class: fettlev1alpha1.ClassForInformation, Silenced: true, Start: metav1.NewTime(start)},
		},
	}}
}

func limitOf(name corev1.ResourceName) corev1.ResourceRequirements {
	return corev1.ResourceRequirements{Limits: corev1.ResourceList{name: resource.MustParse("1")}}
}

func newPod(name string, changes ...func(*corev1.Pod)) corev1.Pod {
	pod := corev1.Pod{
		Namespace: "team", Name: name, CreationTimestamp: metav1.NewTime(start.Add(-time.Hour)),
		Spec:   corev1.PodSpec{NodeName: "gpu-1", Containers: []corev1.Container{{Name: "main", Resources: limitOf("nvidia.com/gpu")}, {Name: "logs"}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning},
	}
	for _, change := range changes {
		change(&pod)
	}
	return pod
}

func exit(code int32, after time.Duration) corev1.ContainerState {
	return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, FinishedAt: metav1.NewTime(start.Add(after))}}
}

func failed(after time.Duration) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Status.Phase = corev1.PodFailed
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "main", State: exit(1, after)}}
	}
}

func startedLater(p *corev1.Pod) {
	p.Status.StartTime = new(metav1.NewTime(start.Add(5 * time.Second)))
}

func TestHitsAndTheirWorkloads(t *testing.T) {
	elsewhere := func(p *corev1.Pod) { p.Spec.NodeName = "gpu-2" }
	onMIG := func(p *corev1.Pod) { p.Spec.Containers[0].Resources = limitOf("nvidia.com/mig-1g.10gb") }
	rejected := func(p *corev1.Pod) { p.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: admissionError} }
	startedJustBefore := func(p *corev1.Pod) { p.Status.StartTime = new(metav1.NewTime(start.Add(-20 * time.Second))) }
	a := []string{"team/a"}
	for name, test := range map[string]struct {
		named          []string
		sharing        string
		pods           []corev1.Pod
		hit, workloads string
	}{
		"the named pod":                      {a, "", []corev1.Pod{newPod("a"), newPod("b")}, "a", "a"},
		"a pod of another node":              {a, "", []corev1.Pod{newPod("a", elsewhere)}, "", ""},
		"a pod of another namespace":         {[]string{"other/a"}, "", []corev1.Pod{newPod("a")}, "", ""},
		"a shared GPU":                       {[]string{"team/a", "team/b"}, "", []corev1.Pod{newPod("a"), newPod("b"), newPod("c")}, "ab", "ab"},
		"a later pod is no cause":            {a, "", []corev1.Pod{newPod("a", startedLater)}, "a", ""},
		"a named pod that ended long ago":    {a, "", []corev1.Pod{newPod("a", failed(-time.Hour))}, "", ""},
		"a pod that failed first":            {nil, "", []corev1.Pod{newPod("a", failed(-30*time.Second)), newPod("b")}, "a", "a"},
		"a failed pod and its replacement":   {a, "", []corev1.Pod{newPod("a", startedLater), newPod("b", failed(0))}, "ab", "b"},
		"the next job came before the check": {a, "", []corev1.Pod{newPod("a", startedJustBefore), newPod("b", failed(-30*time.Second))}, "ab", "ab"},
		"two workloads failed":               {nil, "", []corev1.Pod{newPod("a", failed(0)), newPod("b", failed(0))}, "ab", ""},
		"failures at other times":            {nil, "", []corev1.Pod{newPod("a", failed(-time.Hour)), newPod("b", failed(time.Minute))}, "", ""},
		"a failure on another GPU":           {a, "none", []corev1.Pod{newPod("a"), newPod("b", failed(0))}, "a", "a"},
		"a failure beside a surviving pod":   {a, "time-slicing", []corev1.Pod{newPod("a"), newPod("b", failed(0))}, "ab", "ab"},
		"a failure on a MIG device":          {nil, "", []corev1.Pod{newPod("a", failed(0), onMIG)}, "a", "a"},
		"rejections during and before that":  {nil, "", []corev1.Pod{newPod("a", rejected, startedLater), newPod("b", rejected)}, "a", ""},
	} {
		node := &corev1.Node{Name: "gpu-1", Labels: map[string]string{sharingLabel: test.sharing}}
		hits := Hits(node, hostWith(test.named...), test.pods)
		var hit, workloads string
		for _, h := range hits {
			hit += h.Pod.Name
		}
		for _, w := range Workloads(nil, hits) {
			workloads += w.Workload.Name
			if w.Inferred == slices.Contains(test.named, "team/"+w.Workload.Name) {
				t.Errorf("%s: the entry is %+v", name, w)
			}
		}
		if hit != test.hit || workloads != test.workloads {
			t.Errorf("%s: the pods %q and the workloads %q, want %q and %q", name, hit, workloads, test.hit, test.workloads)
		}
	}
}

func TestCrashed(t *testing.T) {
	running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
	runningSince := func(after time.Duration) corev1.ContainerState {
		return corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(start.Add(after))}}
	}
	inPlace := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 137, Reason: "RestartingAllContainers"}}
	waiting := func(reason string) corev1.ContainerState {
		return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}
	}
	for name, test := range map[string]struct {
		container   string
		state, last corev1.ContainerState
		want        bool
	}{
		"never failed":                       {"main", running, corev1.ContainerState{}, false},
		"has just failed":                    {"main", exit(1, time.Second), corev1.ContainerState{}, true},
		"runs between two crashes":           {"main", running, exit(1, time.Minute), true},
		"runs since before the fault":        {"main", running, exit(1, -10*time.Second), false},
		"cannot start since just before it":  {"main", waiting("CreateContainerError"), exit(1, -10*time.Second), true},
		"has not crashed again yet":          {"main", waiting("CrashLoopBackOff"), exit(1, -4*time.Minute), false},
		"is stopped by its probe repeatedly": {"main", waiting("CrashLoopBackOff"), exit(0, time.Minute), true},
		"has finished":                       {"main", exit(0, time.Minute), corev1.ContainerState{}, false},
		"waits for a restart in place":       {"main", waiting("RestartingAllContainers"), inPlace, true},
		"has restarted in place":             {"main", runningSince(time.Second), inPlace, true},
		"did so before the fault":            {"main", runningSince(-time.Second), inPlace, false},
		"a sidecar has failed":               {"logs", running, exit(1, time.Minute), false},
	} {
		pod := newPod("a")
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: test.container, State: test.state, LastTerminationState: test.last}}
		hit := Hit{Pod: &pod, Fault: hostWith().Status.Faults[0]}
		if hit.Crashed() != test.want {
			t.Errorf("%s: crashed is %t", name, !test.want)
		}
		if pod.Status.Phase = corev1.PodFailed; hit.Crashed() {
			t.Errorf("%s: a failed pod would be evicted, and lose its logs", name)
		}
	}
}

func TestWorkloadOf(t *testing.T) {
	for _, test := range []struct{ kind, name, label, value, want string }{
		{"Job", "train", "", "", "Job team/train"},
		{"Job", "train-20260501", "", "", "Job team/train-20260501"},
		{"Job", fmt.Sprint("nightly-", start.Unix()/60-61), "", "", "CronJob team/nightly"},
		{"Job", "llm-workers-3", jobSetLabel, "llm", "JobSet team/llm"},
		{"ReplicaSet", "web-api-5d8f", "pod-template-hash", "5d8f", "Deployment team/web-api"},
		{"ReplicaSet", "web-api", "", "", "ReplicaSet team/web-api"},
		{"PyTorchJob", "bert", "", "", "PyTorchJob team/bert"},
	} {
		pod := newPod("a")
		pod.Labels = map[string]string{test.label: test.value}
		pod.OwnerReferences = []metav1.OwnerReference{{Kind: test.kind, Name: test.name, Controller: new(true)}}
		if got := WorkloadOf(&pod).String(); got != test.want {
			t.Errorf("%s %s belongs to %s, want %s", test.kind, test.name, got, test.want)
		}
	}
}

func TestWorkloadsAreLimitedAndStable(t *testing.T) {
	var hits []Hit
	for i := range 2 * maxWorkloads {
		hits = append(hits, Hit{Pod: new(newPod(fmt.Sprint(i))), Fault: hostWith().Status.Faults[0]})
	}
	first := Workloads(nil, hits)
	if again := Workloads(first, hits); len(first) != maxWorkloads || !slices.Equal(first, again) {
		t.Errorf("the workloads are %v, and then %v", first, again)
	}
	hits[0].Fault.Start.Time = start.Add(2 * keepTime)
	if later := Workloads(first, hits[:1]); len(later) != 1 {
		t.Errorf("two months later, the workloads are %v", later)
	}
}

var claim = corev1.ResourceRequirements{Claims: []corev1.ResourceClaim{{Name: "gpu"}}}

func TestOnlyTheContainerWithTheGPUCrashes(t *testing.T) {
	for name, resources := range map[string][2]corev1.ResourceRequirements{
		"AMD":                      {limitOf("amd.com/gpu")},
		"MIG":                      {limitOf("nvidia.com/mig-1g.10gb")},
		"a name of the user's own": {limitOf("nvidia.com/a100"), limitOf("memory")},
		"a claim":                  {claim},
		"a sidecar with a claim":   {limitOf("nvidia.com/gpu"), claim},
	} {
		for container, want := range map[string]bool{"main": true, "logs": false} {
			pod := newPod("a")
			pod.Spec.Containers[0].Resources = resources[0]
			pod.Spec.Containers[1].Resources = resources[1]
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: container, State: exit(1, time.Minute)}}
			if got := (Hit{Pod: &pod, Fault: hostWith().Status.Faults[0]}).Crashed(); got != want {
				t.Errorf("%s: after an exit of %s, crashed is %t", name, container, got)
			}
		}
	}
}

func TestPodWithAClaim(t *testing.T) {
	node := &corev1.Node{Name: "gpu-1"}
	pod := newPod("a", failed(0))
	pod.Spec.RestartPolicy = corev1.RestartPolicyNever
	pod.Spec.Containers = []corev1.Container{{Name: "main", Resources: claim}}
	host := hostWith()
	if hits := Hits(node, host, []corev1.Pod{pod}); len(hits) > 0 {
		t.Errorf("where no GPU is claimed: got %v", hits)
	}
	host.Status.DRADriver = "gpu.nvidia.com"
	if hits := Hits(node, host, []corev1.Pod{pod}); len(hits) != 1 || hits[0].Link != FailedWithGPU {
		t.Errorf("with a DRA driver: got %v", hits)
	}
	pod.Status.Phase = corev1.PodRunning // the driver is away
	if hits := Hits(node, hostWith("team/a"), []corev1.Pod{pod}); len(hits) != 1 || hits[0].Crashed() {
		t.Errorf("got %v, want one pod that is not evicted", hits)
	}
}
