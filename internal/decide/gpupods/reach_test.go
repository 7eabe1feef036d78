package gpupods

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

func TestReach(t *testing.T) {
	const complete, pending, all = fettlev1alpha1.PodsComplete, fettlev1alpha1.PodsPending, "all"
	now := time.Unix(1e9, 0)
	type fault struct {
		reason, gpu string
		list        fettlev1alpha1.PodList
		age         time.Duration
	}
	byReason := []fettlev1alpha1.FaultMatch{
		{Reasons: []string{"GPULost", "FabricFailed", "DriverLibraryMismatch"}},
		{Reasons: []string{"NVMLHung"}, For: &metav1.Duration{Duration: time.Minute}},
	}
	byCondition := func(name string) []fettlev1alpha1.FaultMatch {
		return []fettlev1alpha1.FaultMatch{{Condition: name, Status: "False"}}
	}
	for name, c := range map[string]struct {
		when   []fettlev1alpha1.FaultMatch
		faults []fault
		want   string
	}{
		"one GPU":                          {byReason, []fault{{"GPULost", "a", complete, 0}}, "[n/a]"},
		"the kubelet has not responded":    {byReason, []fault{{"GPULost", "a", pending, 0}}, "[]"},
		"the kubelet cannot be queried":    {byReason, []fault{{"GPULost", "a", "", 0}}, all},
		"no GPU is named":                  {byReason, []fault{{"GPULost", "", "", 0}}, all},
		"a fabric that names a GPU":        {byReason, []fault{{"FabricFailed", "a", complete, 0}}, all},
		"a mismatch of the library":        {byReason, []fault{{"DriverLibraryMismatch", "", "", 0}}, "[]"},
		"a hang during the rule's wait":    {byReason, []fault{{"GPULost", "a", complete, 0}, {"NVMLHung", "", "", 0}}, "[n/a]"},
		"a hang after it":                  {byReason, []fault{{"GPULost", "a", complete, 0}, {"NVMLHung", "", "", time.Minute}}, all},
		"another rule's GPU":               {byReason, []fault{{"GPULost", "a", complete, 0}, {"XidFatal", "b", complete, 0}}, "[n/a n/b]"},
		"a GPU that only needs service":    {byReason, []fault{{"GPULost", "a", complete, 0}, {"RowRemapPending", "b", complete, 0}}, "[n/a]"},
		"a new fault of the node":          {byReason, []fault{{"GPULost", "a", complete, 0}, {"ArrayFailed", "md0", "", 0}}, "[n/a]"},
		"a lasting fault of the node":      {byReason, []fault{{"GPULost", "a", complete, 0}, {"ArrayFailed", "md0", "", otherFaultTime}}, all},
		"the condition that the GPU fails": {byCondition(fettlev1alpha1.ConditionHealthy), []fault{{"GPULost", "a", complete, 0}}, "[n/a]"},
		"the condition of another tool":    {byCondition("AcceleratedHardwareReady"), []fault{{"GPULost", "a", complete, 0}}, all},
	} {
		h := faults.Health{Node: &corev1.Node{}, Host: &fettlev1alpha1.Host{}}
		h.Node.Status.Conditions = []corev1.NodeCondition{{Type: fettlev1alpha1.ConditionHealthy, Status: "False"}, {Type: "AcceleratedHardwareReady", Status: "False"}}
		for _, f := range c.faults {
			check := fettlev1alpha1.HostCheck{Check: f.reason, Reason: f.reason, Status: faults.CheckFatal, Since: metav1.NewTime(now.Add(-f.age))}
			entry := fettlev1alpha1.HostFault{Check: f.reason, Reason: f.reason, Part: f.gpu, PodList: f.list}
			if f.gpu != "" {
				check.Subjects = []string{f.gpu}
			}
			if f.list == complete {
				entry.Pods = []string{"n/" + f.gpu}
			}
			h.Checks = append(h.Checks, check)
			h.Host.Status.Faults = append(h.Host.Status.Faults, entry)
		}
		got := all
		if reach := ReachOf(c.when, h, now); reach.Limited {
			got = fmt.Sprint(reach.Pods)
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
