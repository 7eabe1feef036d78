package health

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Limits of HostFault.Pods. The first two match the Host CRD.
const (
	maxPods      = 64
	maxPodName   = 317
	maxEndedPods = 8
)

// GPUFault identifies a fault that stops the jobs of a GPU. Part is empty if it stops those of all GPUs.
type GPUFault struct{ Check, Reason, Part string }

// GPUPods is a response of the kubelet.
type GPUPods struct {
	// Queried are the faults for which it was queried.
	Queried []GPUFault
	// ByPart has the pods of each GPU, as NAMESPACE/NAME. It is nil if the query has failed.
	ByPart map[string][]string
	// Complete is false if a pod has a device whose GPU is unknown. OnUnknownGPU has those pods.
	Complete     bool
	OnUnknownGPU []string
}

// GPUFaults returns the faults for whose parts the caller should call NotePods.
func (r *Record) GPUFaults() (all []GPUFault) {
	add := func(f *Fault) {
		if f.AllGPUs || r.isGPU(f.Part) {
			all = append(all, GPUFault{Check: f.Check, Reason: f.Reason, Part: f.Part})
		}
	}
	for i := range r.faults {
		if r.faults[i].takesPods() {
			add(&r.faults[i])
		}
	}
	for i := range r.suspected {
		add(&r.suspected[i])
	}
	return all
}

func (r *Record) isGPU(part string) bool {
	named := parts.Named(r.hardware, []string{part})
	return len(named) > 0 && named[0].Kind == fettlev1alpha1.PartGPU
}

// awaitsPods reports whether the first query for the pods of a GPU's fault has no result yet. A repair waits for it.
func (r *Record) awaitsPods(f *Fault) bool {
	return r.queriesPods && !f.isQueried && f.PodList == "" && f.takesPods() && r.isGPU(f.Part)
}

// takesPods is false after a reboot until the check finds the fault again, because the GPU may be cured.
func (f *Fault) takesPods() bool { return f.isKnown() && f.Class.StopsJobs() }

// stopsAllGPUs reports whether a fault is one of the host, or of the running GPU driver as a whole. Any other fault without a part is
// on an unknown GPU.
func (c *Check) stopsAllGPUs(reason reasons.Reason, part string) bool {
	driverIsBroken := reason.Class == reasons.Broken && reason.Driver == reasons.DriverFaulty
	return (driverIsBroken || reason.AllGPUs) && part == "" && c.DefaultCondition == fettlev1alpha1.ConditionGPUReady
}

// NotePods adds the pods that have a GPU now, as NAMESPACE/NAME, to the open faults of that part that stop jobs. The empty part stands
// for all GPUs. complete is true if no other pod can have the GPU.
func (r *Record) NotePods(part string, pods []string, complete bool) {
	holders := slices.Compact(slices.Sorted(slices.Values(pods)))
	all := len(holders)
	holders = slices.DeleteFunc(holders, func(pod string) bool { return len(pod) > maxPodName })
	holders = holders[:min(len(holders), maxPods)]
	note := func(f *Fault) {
		if f.Part == part && (part != "" || f.AllGPUs) {
			f.setHolders(holders)
			f.PodList = ""
			if complete && part != "" && len(holders) == all {
				f.PodList = fettlev1alpha1.PodsComplete
			}
		}
	}
	r.update(func(f *Fault) {
		if f.takesPods() {
			note(f)
		}
	})
	for i := range r.suspected {
		note(&r.suspected[i])
	}
}

// setHolders appends the new holders to Pods. Beyond the limit it drops the latest former ones, because the first were on the GPU when
// the fault started.
func (f *Fault) setHolders(holders []string) {
	pods := slices.Clone(f.Pods)
	for _, pod := range holders {
		if !slices.Contains(pods, pod) {
			pods = append(pods, pod)
		}
	}
	for i := len(pods) - 1; len(pods) > maxPods; i-- {
		if !slices.Contains(holders, pods[i]) {
			pods = slices.Delete(pods, i, i+1)
		}
	}
	f.Pods = pods
	f.Holders = holders
}

// suspect replaces the suspected faults of a check with those of its latest run. The kubelet no longer lists a pod that has failed, so
// the pods cannot wait for the check's threshold.
func (r *Record) suspect(c *Check, run Result) {
	var found []Fault
	run = c.Severity.cap(run)
	reason := c.reason(run.Reason, run.Verdict)
	if !c.DryRun && run.isFault() && reason.ClassAt(reasons.Severity(run.Verdict), 0).StopsJobs() {
		for _, part := range run.parts() {
			f := Fault{Check: c.Name, Reason: run.Reason, Part: part, AllGPUs: c.stopsAllGPUs(reason, part)}
			if slices.ContainsFunc(r.faults, func(known Fault) bool { return known.is(f.HostFault) && known.takesPods() }) {
				continue
			}
			// The reason can change within a streak.
			if i := slices.IndexFunc(r.suspected, func(s Fault) bool { return s.Check == c.Name && s.Part == part && s.AllGPUs == f.AllGPUs }); i >= 0 {
				f.addPodsOf(&r.suspected[i])
			}
			found = append(found, f)
		}
	}
	r.suspected = append(slices.DeleteFunc(r.suspected, func(s Fault) bool { return s.Check == c.Name }), found...)
}

// adoptPods gives an open fault the pods that were noted while it was suspected.
func (r *Record) adoptPods(f *Fault) {
	if i := slices.IndexFunc(r.suspected, func(s Fault) bool { return f.is(s.HostFault) }); i >= 0 && f.takesPods() {
		f.addPodsOf(&r.suspected[i])
		r.suspected = slices.Delete(r.suspected, i, i+1)
	}
}

func (f *Fault) addPodsOf(other *Fault) {
	f.setHolders(other.Pods)
	f.Holders = other.Holders
}

// fitPods returns the pods of each fault that fit into some bytes of JSON. Several checks report one broken GPU, so each holder is
// listed once before any is repeated. Former holders come last.
func fitPods(faults []*Fault, free int) [][]string {
	fitted := make([][]string, len(faults))
	listed := map[string]bool{}
	take := func(selected func(f *Fault, pod string) bool) {
		for i, f := range faults {
			for _, pod := range f.Pods {
				if !selected(f, pod) || slices.Contains(fitted[i], pod) {
					continue
				}
				size := sizeInList(pod)
				if fitted[i] == nil {
					size += len(`"pods":[]`)
				}
				if size <= free {
					free -= size
					fitted[i] = append(fitted[i], pod)
					listed[pod] = true
				}
			}
		}
	}
	take(func(f *Fault, pod string) bool { return !listed[pod] && slices.Contains(f.Holders, pod) })
	take(func(f *Fault, pod string) bool { return slices.Contains(f.Holders, pod) })
	take(func(*Fault, string) bool { return true })
	for i, f := range faults {
		slices.SortFunc(fitted[i], func(a, b string) int { return slices.Index(f.Pods, a) - slices.Index(f.Pods, b) })
	}
	return fitted
}
