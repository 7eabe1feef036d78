package gpupods

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// otherFaultTime is how long a fault of the whole node must last before it costs the jobs that the repair of another fault spares.
const otherFaultTime = 5 * time.Minute

// Reach is which jobs the faults of a repair have broken. The zero value stands for all.
type Reach struct {
	// Limited is true if only Pods are broken. Those are the pods of the faulty GPUs, as NAMESPACE/NAME.
	Limited bool
	Pods    []string
	// Changes is when the Reach may grow without an event, or zero.
	Changes time.Time
}

// Among returns the Reach with the pods of a node that share a broken GPU through a reservation pod.
func (r Reach) Among(pods []corev1.Pod) Reach {
	r.Pods = slices.AppendSeq(slices.Clone(r.Pods), maps.Keys(reservationsOf(r.Pods, pods)))
	return r
}

// Includes reports whether the faults have broken a pod.
func (r Reach) Includes(pod *corev1.Pod) bool {
	return !r.Limited || slices.Contains(r.Pods, nameOf(pod))
}

// Covers reports whether a pod has a GPU that the faults have broken, itself or through its reservation pod.
func (r Reach) Covers(h Hit) bool { return r.Includes(h.Pod) || slices.Contains(r.Pods, h.reservation) }

// Spared returns those of the pods, as NAMESPACE/NAME, that the faults have not broken. A name does not show that a pod shares a broken
// GPU, so a repair waits for such a pod until it is evicted, as a Hit.
func (r Reach) Spared(pods []string) []string {
	return slices.DeleteFunc(slices.Clone(pods), func(pod string) bool { return !r.Limited || slices.Contains(r.Pods, pod) })
}

// ReachOf returns the Reach of a repair's faults, and of all others that have broken hardware of its node. It reads the last report
// of a silent agent too, because that agent's silence ends no job.
func ReachOf(when []fettlev1alpha1.FaultMatch, h faults.Health, now time.Time) Reach {
	h.Reporting = true
	matches := h.Matches(when)
	for _, match := range matches {
		isExplained := func(c fettlev1alpha1.HostCheck) bool { return isCause(c, match) }
		if !slices.ContainsFunc(h.Checks, isExplained) { // another detector's condition names no GPU
			return Reach{}
		}
	}
	r := Reach{Limited: len(matches) > 0}
	for _, c := range h.Checks {
		at := slices.IndexFunc(matches, func(match faults.Match) bool { return isCause(c, match) })
		if at < 0 && builtin.ClassOf(c) != fettlev1alpha1.ClassBroken {
			continue
		}
		pods, complete := podsOf(c, h.Host)
		counts := c.Since.Add(otherFaultTime)
		if at >= 0 {
			counts = matches[at].Due
		}
		switch {
		case complete:
			r.Pods = append(r.Pods, pods...)
		case !counts.After(now):
			return Reach{}
		case r.Changes.IsZero() || counts.Before(r.Changes):
			r.Changes = counts
		}
	}
	return r
}

// isCause reports whether a check is the fault that a rule has matched, or sets its condition.
func isCause(c fettlev1alpha1.HostCheck, match faults.Match) bool {
	return match.Trigger.Check == c.Check || slices.Contains(builtin.FalseConditions(c), match.Trigger.Condition)
}

// podsOf returns the pods that a fault breaks. complete is false if it may break others too. While the kubelet's response is
// pending, no pod counts as broken.
func podsOf(c fettlev1alpha1.HostCheck, host *fettlev1alpha1.Host) (pods []string, complete bool) {
	if reach := builtin.Reason(c.Reason).Reach; reach != "" {
		return nil, reach == reasons.NoJobs
	}
	for _, part := range c.Subjects {
		at := slices.IndexFunc(host.Status.Faults, func(f fettlev1alpha1.HostFault) bool {
			return f.PodList != "" && f.Check == c.Check && f.Reason == c.Reason && f.Part == part
		})
		if at < 0 {
			return nil, false
		}
		pods = append(pods, host.Status.Faults[at].Pods...)
	}
	return pods, len(c.Subjects) > 0
}
