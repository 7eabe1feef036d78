package status

import (
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestStatusNamesTheLikelyCause(t *testing.T) {
	type status = fettlev1alpha1.HostStatus
	const named = "the likely cause is Job team/train, which had the GPU on n0, n1, n2"
	train := fettlev1alpha1.Workload{Kind: "Job", Namespace: "team", Name: "train"}
	ago := func(hours int) metav1.Time {
		return metav1.NewTime(fleettest.Now.Add(-time.Duration(hours) * time.Hour))
	}
	for name, test := range map[string]struct {
		// change applies to the first of three nodes, or to all.
		change func(*status)
		all    bool
		want   string
	}{
		"open for days":      {change: func(*status) {}, want: named},
		"cured within a day": {change: func(s *status) { s.Faults[0].End = new(ago(23)) }, want: named},
		"cured earlier":      {change: func(s *status) { s.Faults[0].End = new(ago(25)) }},
		"an old occurrence":  {change: func(s *status) { s.Faults[0].Start = ago(1) }},
		"another namespace":  {change: func(s *status) { s.Workloads[0].Workload.Namespace = "other" }},
		"another reason":     {change: func(s *status) { s.Workloads[0].Reason, s.Faults[0].Reason = "GPULost", "GPULost" }},
		"unverified pods":    {change: func(s *status) { s.Workloads = nil }, all: true},
		"three GPUs of one node": {change: func(s *status) {
			s.Workloads[0].Workload.Name = "other"
			s.Workloads = slices.Repeat(s.Workloads, 3)
		}},
		"two checks": {all: true, want: named, change: func(s *status) {
			s.Workloads = append(s.Workloads, fettlev1alpha1.FaultWorkload{Workload: train, Check: "gpu-xid", Reason: "XidFatal", Start: ago(1)})
		}},
		"all at once": {all: true, change: func(s *status) { s.Workloads[0].Start = ago(1) },
			want: "the likely cause is Job team/train or shared hardware: the fault began together on n0, n1, n2"},
	} {
		o := fleettest.Cluster(t)
		for i := range 3 {
			host := fettlev1alpha1.Host{Name: fmt.Sprint("n", i), Status: status{
				Faults:    []fettlev1alpha1.HostFault{{Check: "gpu-nvml", Reason: "NVMLHung", Start: ago(50 + i), Pods: []string{"team/train-0"}}},
				Workloads: fleet.Workloads{{Workload: train, Check: "gpu-nvml", Reason: "NVMLHung", Start: ago(50 + i)}},
			}}
			if i == 0 || test.all {
				test.change(&host.Status)
			}
			o.Hosts = append(o.Hosts, host)
		}
		s := Of(o, advice.Hints{})
		got := ""
		for _, w := range s.Warnings {
			got += w.Message
			if w.LikelyCause != train || w.Reason != "NVMLHung" || len(w.Nodes) != 3 {
				t.Errorf("%s: got %+v", name, w)
			}
		}
		if got != test.want || len(s.Problems) > 0 {
			t.Errorf("%s: got %q and the problems %v, want %q", name, got, s.Problems, test.want)
		}
	}
}
