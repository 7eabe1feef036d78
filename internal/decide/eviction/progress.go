package eviction

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Progress is the result of a drain step.
type Progress struct {
	// Remaining holds the pods that must still leave, sorted by reason, namespace and name. After the last pod has
	// left, it holds the attached volumes. It is empty if the node is drained.
	Remaining []Remaining
	// Left holds the pods of Plan.Left, sorted in the same way.
	Left []Remaining
}

// Remaining is a pod or a volume that is still on the node. A volume has no namespace.
type Remaining struct {
	Namespace, Name string
	UID             types.UID
	Reason          Reason
	// Message is stable: it contains no numbers that change while the state stays the same.
	Message string
	// Fate is set for a protected pod.
	Fate Fate
	// delayed is true for a pod that only needs its turn or its grace period, and had to wait for an earlier round.
	delayed bool
	// overdue is true for a pod that has outlasted its grace period.
	overdue bool
}

// Fate is whether a protected pod stays until it finishes.
type Fate uint8

// The values of Fate.
const (
	Finishes Fate = iota
	// MayBeEvicted means that its protection has a limit.
	MayBeEvicted
	// WillBeEvicted means that its eviction is decided, or has happened.
	WillBeEvicted
)

// Blocks reports whether the pod itself keeps a drain from finishing.
func (r Remaining) Blocks() bool {
	return !slices.Contains([]Reason{Terminating, AfterOthers, BlockedByOthers, Held, VolumeAttached, NotEvicted}, r.Reason)
}

// Drained reports whether no pods or volumes remain.
func (p Progress) Drained() bool { return len(p.Remaining) == 0 }

// InLaterRounds reports whether the drain waits for pods of its later rounds to end, and at most for overdue pods besides.
func (p Progress) InLaterRounds() bool {
	isDelayed := func(r Remaining) bool { return r.delayed }
	return slices.ContainsFunc(p.Remaining, isDelayed) && !slices.ContainsFunc(p.Remaining, func(r Remaining) bool { return !r.delayed && !r.overdue })
}

// Detaching reports whether all pods have left but volumes are still attached.
func (p Progress) Detaching() bool {
	return len(p.Remaining) > 0 && p.Remaining[0].Reason == VolumeAttached
}

// Blocked returns the distinct reasons that need user intervention, sorted.
func (p Progress) Blocked() []Reason {
	var reasons []Reason
	for _, l := range p.Remaining {
		if l.Blocks() {
			reasons = append(reasons, l.Reason)
		}
	}
	slices.Sort(reasons)
	return slices.Compact(reasons)
}

// String lists the first few remaining pods or volumes for each reason.
func (p Progress) String() string { return p.list(shownByDefault) }

// shownByDefault is how many names String lists for each reason.
const shownByDefault = 3

// Fill is like String, but lists more names as long as the result fits into limit bytes.
func (p Progress) Fill(limit int) string {
	shown := shownByDefault
	for shown < len(p.Remaining) && len(p.list(shown+1)) <= limit {
		shown++
	}
	return p.list(shown)
}

func (p Progress) list(shown int) string {
	var parts []string
	for i := 0; i < len(p.Remaining); {
		end := i
		var names []string
		for ; end < len(p.Remaining) && p.Remaining[end].Reason == p.Remaining[i].Reason; end++ {
			if end-i < shown {
				names = append(names, strings.TrimPrefix(p.Remaining[end].Namespace+"/"+p.Remaining[end].Name, "/"))
			}
		}
		if more := end - i - len(names); more > 0 {
			names = append(names, fmt.Sprintf("%d more", more))
		}
		parts = append(parts, fmt.Sprintf("%s: %s (%s)", p.Remaining[i].Reason, strings.Join(names, ", "), p.Remaining[i].Message))
		i = end
	}
	return strings.Join(parts, "; ")
}

// Sort sorts Remaining and Left.
func (p *Progress) Sort() {
	order := func(a, b Remaining) int {
		return cmp.Or(cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	}
	slices.SortFunc(p.Remaining, order)
	slices.SortFunc(p.Left, order)
}

// RemainingPod describes a pod that is still on its node.
func RemainingPod(pod *corev1.Pod, reason Reason, message string) Remaining {
	return Remaining{Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID, Reason: reason, Message: message}
}

// TerminatingPod describes a pod that is being deleted.
func (c Config) TerminatingPod(pod *corev1.Pod) Remaining {
	message := "waiting for termination"
	if c.NodeNotReady {
		message = "may still run, because the node is not Ready: restore its kubelet and container runtime"
	}
	if len(pod.Finalizers) > 0 {
		message += "; finalizers: " + strings.Join(pod.Finalizers, ", ")
	}
	remaining := RemainingPod(pod, Terminating, message)
	remaining.overdue = c.State.isOverdue(pod)
	remaining.delayed = !remaining.overdue && roundOf(pod) > firstRound
	return remaining
}
