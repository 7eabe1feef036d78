package maintenance

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/text"
)

// hasFailedSpare reports whether a quarantined node has received a part that has failed before. An idle GPU hides its fault, so only
// a release returns that node.
func (v *view) hasFailedSpare() bool {
	changes := v.m.Status.ChangedParts
	return len(changes) > 0 && v.Failures != nil && len(parts.FailedSpares(changes, v.Failures())) > 0
}

// MayReturnBroken reports whether only the deletion of its Node has ended the quarantine of a GPU, and the name has another Node now.
// A later quarantine in the history replaces it.
func MayReturnBroken(m *fettlev1alpha1.Maintenance, h faults.Health, history []*fettlev1alpha1.Maintenance) bool {
	if m.Status.ReleaseReason != fettlev1alpha1.ReleasedNodeDeleted || isDeleted(m) || !h.Reporting || len(faultyGPUs(m)) == 0 {
		return false
	}
	return !slices.ContainsFunc(history, func(other *fettlev1alpha1.Maintenance) bool {
		return other.Status.Phase == fettlev1alpha1.MaintenanceQuarantined && other.Status.NodeUID != m.Status.NodeUID && other.CreationTimestamp.After(m.CreationTimestamp.Time)
	})
}

func faultyGPUs(m *fettlev1alpha1.Maintenance) (gpus []fettlev1alpha1.Part) {
	for _, f := range parts.FailuresOf(m) {
		if f.Part.Kind == fettlev1alpha1.PartGPU {
			gpus = append(gpus, f.Part)
		}
	}
	return gpus
}

// ReturnedBroken returns the status with which such a quarantine continues on the new Node. found is false if that lacks any of the
// faulty GPUs. h must have the whole Host.
func ReturnedBroken(m *fettlev1alpha1.Maintenance, h faults.Health, now time.Time) (_ fettlev1alpha1.MaintenanceStatus, found bool) {
	present := parts.Present(h.Hardware())
	if slices.ContainsFunc(faultyGPUs(m), func(gpu fettlev1alpha1.Part) bool { return !parts.Contains(present, gpu) }) {
		return m.Status, false
	}
	v := &view{m: m.DeepCopy(), now: metav1.NewTime(now.Truncate(time.Second))}
	v.Health = h
	s := &v.m.Status
	s.NodeUID = h.Node.UID
	s.ReleaseTime = nil
	s.ReleaseReason = ""
	s.HandoverTime = nil
	s.Message = text.Truncate("the Node has registered again with the faulty GPU"+releaseHint(m), maxMessage)
	for _, p := range present {
		if !parts.Contains(s.Evidence.FaultyParts, p) {
			s.Evidence.OtherParts = append(s.Evidence.OtherParts, fettlev1alpha1.Part{Kind: p.Kind, HostDevice: p.HostDevice})
		}
	}
	limitEvidence(s.Evidence)
	if s.Admission != nil {
		planner.Undrain(s.Admission)
	}
	ForgetDrain(v.m)
	v.setConditions()
	return WithProgress(m, *s, now), true
}
