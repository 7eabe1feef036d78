// Package gpupods decides which pods a fault of a GPU has hit, which of them have crashed, and which workloads own them. Its inputs
// are a Host and the pods of its node, so an agent cannot name a pod of another node. It does no I/O.
package gpupods

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/decide/podstate"
	"github.com/fettle-dev/fettle/internal/reasons"
)

const (
	// detectionDelay is how long a pod can fail before a check reports the cause.
	detectionDelay = 2 * time.Minute
	// queryDelay is how long after the start of a fault the agent can take to query the kubelet.
	queryDelay = 15 * time.Second
	// admissionError is the reason of a pod to which the kubelet could not give its devices.
	admissionError = "UnexpectedAdmissionError"
	// sharingLabel is set by NVIDIA's GPU Feature Discovery.
	sharingLabel = "nvidia.com/gpu.sharing-strategy"
)

// processFaults leave the GPU usable, but can end the processes on it, as Xid 94 does.
var processFaults = []string{"XidApplicationFault", "XidContactSupport"}

// Link is what connects a pod with a fault.
type Link int

const (
	// HasGPU means that the kubelet has named the pod, or its reservation pod.
	HasGPU Link = iota
	// FailedWithGPU means that the pod failed when the fault started. The kubelet forgets the devices of such a pod at once.
	FailedWithGPU
	// Rejected means that the kubelet could not start the pod. One lost GPU makes NVIDIA's device plugin fail for all.
	Rejected
	// Stuck means that a process of the pod is stuck in the GPU's driver for good.
	Stuck
)

// Hit is a pod that a fault has hit.
type Hit struct {
	Pod   *corev1.Pod
	Fault fettlev1alpha1.HostFault
	Link  Link
	// reservation is the pod that the kubelet has named in place of this one, or empty.
	reservation string
}

// Faults returns the open faults of a Host's GPUs that stop jobs or end processes. host may be nil.
func Faults(host *fettlev1alpha1.Host) []fettlev1alpha1.HostFault {
	return hoststatus.Faults(host, func(f fettlev1alpha1.HostFault) bool {
		hitsPods := f.Class.StopsJobs() || slices.Contains(processFaults, f.Reason) && !f.Silenced
		return f.IsOpen() && hitsPods && (len(f.Pods) > 0 || reasons.IsPodSubject(f.Part) || isGPU(host.Status.Hardware, f.Part))
	})
}

func isGPU(hardware *fettlev1alpha1.HostHardware, part string) bool {
	return slices.ContainsFunc(parts.Named(hardware, []string{part}), func(p fettlev1alpha1.Part) bool { return p.Kind == fettlev1alpha1.PartGPU })
}

// Hits returns the pods of a node that each of its Faults has hit. The pods of a group take the place of its reservation pod.
func Hits(node *corev1.Node, host *fettlev1alpha1.Host, pods []corev1.Pod) (all []Hit) {
	for _, fault := range Faults(host) {
		var hits []Hit
		sharing := reservationsOf(fault.Pods, pods)
		for i := range pods {
			hit := Hit{Pod: &pods[i], Fault: fault, reservation: sharing[nameOf(&pods[i])]}
			if link, linked := hit.link(hoststatus.UsesDRA(host)); linked && pods[i].Spec.NodeName == node.Name {
				hit.Link = link
				hits = append(hits, hit)
			}
		}
		if since, alone := heldAloneSince(node, hits); alone { // a pod that failed after that had another GPU
			hits = slices.DeleteFunc(hits, func(h Hit) bool { return h.Link == FailedWithGPU && !endedBefore(h.Pod, since.Add(time.Second)) })
		}
		all = append(all, hits...)
	}
	return all
}

func (h Hit) link(usesDRA bool) (_ Link, linked bool) {
	pod, fault := h.Pod, h.Fault
	earliest := fault.Start.Add(-detectionDelay)
	switch {
	case reasons.IsPodSubject(fault.Part):
		return Stuck, fault.Part == reasons.PodSubject(string(pod.UID))
	case IsReservation(pod):
		return 0, false
	case h.reservation != "", slices.Contains(fault.Pods, nameOf(pod)):
		return HasGPU, !endedBefore(pod, earliest) // before Kubernetes 1.34, the kubelet can name such pods
	case pod.Status.Phase != corev1.PodFailed, !MayHaveGPU(pod, usesDRA):
		return 0, false
	case pod.Status.Reason == admissionError:
		return Rejected, fault.Class.StopsJobs() && !startOf(pod).Before(earliest)
	}
	wasStopped := pod.DeletionTimestamp != nil
	return FailedWithGPU, !wasStopped && slices.ContainsFunc(statusesOf(pod), func(s corev1.ContainerStatus) bool {
		return failedSince(s.State, earliest) && !failedSince(s.State, fault.Start.Add(queryDelay))
	})
}

func (h Hit) hadGPUAtStart() bool {
	return (h.Link == HasGPU || h.Link == Stuck) && !startOf(h.Pod).After(h.Fault.Start.Time)
}

// Runs reports whether the pod still has the GPU, and is not about to leave.
func (h Hit) Runs() bool { return !podstate.HasEnded(h.Pod) && h.Pod.DeletionTimestamp == nil }

// RunsBroken reports whether the pod is known to keep a GPU that is broken.
func (h Hit) RunsBroken() bool {
	return h.Runs() && h.Fault.PodList == fettlev1alpha1.PodsComplete && h.Fault.Class == fettlev1alpha1.ClassBroken
}

// Crashed reports whether a container is stuck or has failed on the GPU since the fault began, and the pod keeps that GPU.
func (h Hit) Crashed() bool {
	if h.Link == Stuck {
		return h.Runs()
	}
	return h.Runs() && slices.ContainsFunc(statusesOf(h.Pod), func(s corev1.ContainerStatus) bool {
		since := h.Fault.Start.Time
		if restartedInPlace(s, since) {
			return true
		}
		if s.State.Running == nil { // it may never start again
			since = since.Add(-detectionDelay)
		}
		if w := s.State.Waiting; w != nil && w.Reason == "CrashLoopBackOff" { // a server that its probe stops can exit with 0
			return exitedSince(s.LastTerminationState, since)
		}
		return failedSince(s.State, since) || failedSince(s.LastTerminationState, since)
	})
}

// CrashedPods returns the first hit of each pod that has crashed.
func CrashedPods(hits []Hit) (crashed []Hit) {
	for _, h := range hits {
		if h.Crashed() && !slices.ContainsFunc(crashed, func(other Hit) bool { return other.Pod == h.Pod }) {
			crashed = append(crashed, h)
		}
	}
	return crashed
}

// Describe explains the hit to the owner of the pod.
func (h Hit) Describe() string {
	pod := "pod " + h.Pod.Name + " on node " + h.Pod.Spec.NodeName
	switch h.Link {
	case FailedWithGPU:
		return pod + " failed when a GPU of the node got the fault " + h.Fault.Describe() + "; the pod may have had that GPU"
	case Stuck:
		return pod + " is stuck in the GPU driver, and will never finish: " + h.Fault.Reason
	case Rejected:
		return pod + " could not start while a GPU of the node had the fault " + h.Fault.Describe()
	default:
		return "the GPU of " + pod + " has the fault " + h.Fault.Describe()
	}
}

// heldAloneSince returns the start of the only pod that had the GPU when the fault began. alone is false if the GPU is shared.
func heldAloneSince(node *corev1.Node, hits []Hit) (_ time.Time, alone bool) {
	holders := slices.DeleteFunc(slices.Clone(hits), func(h Hit) bool { return !h.hadGPUAtStart() })
	if len(holders) != 1 || cmp.Or(node.Labels[sharingLabel], "none") != "none" {
		return time.Time{}, false
	}
	return startOf(holders[0].Pod), true
}
