package maintenance

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

func TestLargeEvidenceKeepsTheFaultAndItsPart(t *testing.T) {
	var gpus fettlev1alpha1.DeviceGroup
	for i := range 256 {
		gpus.Devices = append(gpus.Devices, fettlev1alpha1.HostDevice{Address: strconv.Itoa(i), Serial: strings.Repeat("s", 64)})
	}
	check := fettlev1alpha1.HostCheck{
		Check: "gpu-xid", Status: "fatal", Subjects: []string{"255"}, Message: strings.Repeat("m", 1024), KernelLog: slices.Repeat([]string{strings.Repeat("k", 320)}, 8),
	}
	host := &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{Hardware: &fettlev1alpha1.HostHardware{GPUs: []fettlev1alpha1.DeviceGroup{gpus}}}}
	e := Collect(faults.Health{Node: &corev1.Node{}, Host: host, Checks: slices.Repeat([]fettlev1alpha1.HostCheck{check}, 64)}, nil, time.Now())
	if size := jsonSize(e); size > MaxEvidence || !e.Truncated {
		t.Errorf("the evidence has %d bytes, and truncated is %t", size, e.Truncated)
	}
	if len(e.Faults) == 0 || len(e.FaultyParts) != 1 {
		t.Errorf("the evidence has %d faults and %d faulty parts", len(e.Faults), len(e.FaultyParts))
	}
}
