package gpunames

import (
	"strings"
	"testing"
)

func TestResources(t *testing.T) {
	for names, want := range map[string]bool{
		"nvidia.com/gpu nvidia.com/gpu.shared nvidia.com/pgpu nvidia.com/mig-1g.10gb nvidia.com/GA102GL_A10 amd.com/gpu amd.com/cpx_nps4": true,
		"cpu hugepages-2Mi nvidia.com/hostdev rdma/gpu0 amd.com/nic vpc.amazonaws.com/efa":                                                false,
	} {
		for name := range strings.FieldsSeq(names) {
			if IsResource(name) != want {
				t.Errorf("IsResource(%q) is not %t", name, want)
			}
		}
	}
}

func TestDevices(t *testing.T) {
	for _, tc := range []struct{ got, want Device }{
		{OfPlugin("GPU-7d2b"), Device{"GPU-7d2b", true, -1}},
		{OfPlugin("GPU-7d2b::3"), Device{"GPU-7d2b", true, -1}},
		{OfPlugin("MIG-7d2b::0"), Device{"MIG-7d2b", true, -1}},
		{OfPlugin("nvidia10/vgpu3"), Device{"nvidia10", true, 10}},
		{OfPlugin("nvidia0/gi2/vgpu1"), Device{"nvidia0/gi2", true, 0}},
		{OfPlugin("nvidiactl"), Device{"nvidiactl", false, -1}},
		{OfPlugin("0000:0c:00.0"), Device{"0000:0c:00.0", false, -1}},
		{OfDriver(NVIDIADriver, "gpu-12"), Device{"", true, 12}},
		{OfDriver(NVIDIADriver, "gpu-2-mig-1g24gb-19-0"), Device{"", true, 2}},
		{OfDriver(NVIDIADriver, "gpu-vfio-2"), Device{"", true, -1}},
		{OfDriver(ComputeDomainDriver, "channel-0"), Device{"", false, -1}},
		{OfDriver("gpu.example.com", "gpu-0"), Device{"", false, -1}},
	} {
		if tc.got != tc.want {
			t.Errorf("got %+v, want %+v", tc.got, tc.want)
		}
	}
}
