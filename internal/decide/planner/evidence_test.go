package planner

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestGateComparesChecksAndDevices(t *testing.T) {
	type (
		health = fettlev1alpha1.HostHealth
		gate   = fettlev1alpha1.HealthGate
	)
	const gpuReady = fettlev1alpha1.ConditionGPUReady
	check := func(name, status, reason string) *health {
		return &health{Checks: []fettlev1alpha1.HostCheck{{Check: name, Status: status, Reason: reason, Condition: gpuReady}}}
	}
	gpus := func(present, sinceBoot int32) *health {
		h := check("gpu-pci", "degraded", "GPUCountLow")
		if present < sinceBoot {
			h = check("gpu-pci", "fatal", "GPUMissing")
		}
		h.Shortages = []fettlev1alpha1.DeviceShortage{{Kind: "GPUs", Check: "gpu-pci", Condition: gpuReady, Present: present, SeenSinceBoot: sinceBoot, Expected: 8}}
		return h
	}
	xid := check("gpu-xid", "fatal", "XidFatal")
	driver := check("gpu-driver", "fatal", "DriverNotLoaded")
	for _, tc := range []struct {
		name          string
		before, after *health
		gate          gate
		// want is part of the wait's message, or empty if the node passes.
		want string
	}{
		{name: "the same fault", before: xid, after: xid},
		{name: "another fatal check", before: xid, after: driver, want: "gpu-driver is fatal"},
		{name: "a newly unknown check", before: xid, after: check("gpu-nvml", "unknown", "CheckTimedOut"), want: "gpu-nvml is unknown"},
		{name: "a degraded check becomes fatal", before: check("gpu-xid", "degraded", "X"), after: xid, want: "gpu-xid is fatal"},
		{name: "a newly degraded check", before: xid, after: check("gpu-clocks", "degraded", "X")},
		{name: "the first load test becomes due", before: check("tested", "unknown", "GPUTestNotReady"), after: check("tested", "fatal", "GPUsNeverTested")},
		{name: "no verdict before", before: check("gpu-driver", "unknown", "Pending"), after: driver},
		{name: "no report before", after: driver},
		{name: "a GPU is lost in the reboot", before: &health{}, after: gpus(7, 7), want: "nodeagent inventory accept"},
		{name: "a GPU fell off and does not return", before: gpus(7, 8), after: gpus(7, 7), want: "7 of 8 GPUs"},
		{name: "a GPU fell off and returns", before: gpus(7, 8), after: &health{}},
		{name: "a GPU fell off before work without a reboot", before: gpus(7, 8), after: gpus(7, 8)},
		{name: "a second GPU falls off", before: gpus(7, 8), after: gpus(6, 8), want: "6 of 8 GPUs"},
		{name: "a GPU has been absent since an earlier boot", before: gpus(7, 7), after: gpus(7, 7)},
		{name: "the second of two returns", before: gpus(6, 7), after: gpus(7, 7)},
		{name: "a host without a record of its GPUs misses one", before: &health{}, after: check("gpu-pci", "degraded", "GPUCountLow"), want: "nodeagent inventory accept"},
		{name: "a check of an ignored condition", before: xid, after: driver, gate: gate{Ignore: []string{gpuReady}}},
		{name: "devices of an ignored condition", before: xid, after: gpus(7, 7), gate: gate{Ignore: []string{gpuReady}}},
		{name: "the gate names other conditions", before: xid, after: driver, gate: gate{Conditions: []string{"Ready"}}},
		{name: "the gate names the hardware", before: xid, after: gpus(7, 7), gate: gate{Conditions: []string{fettlev1alpha1.ConditionGPUHardwareHealthy}}, want: "7 of 8"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			node := &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: "Ready", Status: "True"}, {Type: gpuReady, Status: "False"}}}}
			host := func(h *health) *fettlev1alpha1.Host {
				return &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{Health: h}}
			}
			report := &fettlev1alpha1.WorkProgress{Shortages: tc.after.Shortages, Failing: hostHealth(node, host(tc.after)).Failing}
			for source, in := range map[string]VerifyInput{"Host": {Host: host(tc.after)}, "HostWork": {Host: host(tc.before), Report: report}} {
				in.Now = time.Unix(1000, 0)
				in.Since = in.Now
				in.Node = node
				in.Gate = &tc.gate
				in.Admission = &fettlev1alpha1.Admission{Before: Before(node, host(tc.before), in.Gate)}
				if got := Verify(in); (got.Action == Close) != (tc.want == "") || !strings.Contains(got.Summary.Message, tc.want) {
					t.Errorf("from the %s: got %v and %q, want %q", source, got.Action, got.Summary.Message, tc.want)
				}
			}
		})
	}
}
