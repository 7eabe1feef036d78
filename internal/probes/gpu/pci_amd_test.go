package gpu_test

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

const pciDevices = "/sys/bus/pci/devices/"

func TestAMDGPUCount(t *testing.T) {
	const accelerator, display = "0x120000", "0x038000"
	for _, tc := range []struct {
		name, class, device string
		counts              []int
		want                string
	}{
		{"a board or its share", accelerator, "0x74a1", []int{1, 2, 3, 4, 8}, health.ReasonOK},
		{"an incomplete board", accelerator, "0x74a1", []int{5, 6, 7}, gpu.GPUCountLow},
		{"an incomplete board in a virtual machine", accelerator, "0x74b5", []int{7}, gpu.GPUCountLow},
		{"three of four MI250", display, "0x740c", []int{6}, gpu.GPUCountLow},
		{"MI210 cards", display, "0x740f", []int{6, 7}, health.ReasonOK},
		{"an integrated GPU", display, "0x150e", []int{1}, health.ReasonNotApplicable},
		{"graphics cards", "0x030000", "0x744c", []int{7}, health.ReasonNotApplicable},
	} {
		for _, count := range tc.counts {
			w := newFixture(t, fakenvml.NewHost(t))
			for i := range count {
				w.AddPCI(gpuAt(i), "0x1002", tc.class, "amdgpu")
				w.Write(pciDevices+gpuAt(i)+"/device", tc.device+"\n")
			}
			build[gpu.PCIOptions](w, gpu.PCI, nil).expect(tc.name, tc.want, "")
			build[gpu.DriverOptions](w, gpu.Driver, nil).expect(tc.name, strings.Replace(tc.want, gpu.GPUCountLow, health.ReasonOK, 1), "")
		}
	}
}

func TestAMDGPUChanges(t *testing.T) {
	w := newFixture(t, fakenvml.NewHost(t))
	for i := range 5 {
		w.AddAMDGPU(gpuAt(i))
	}
	w.Link(pciDevices+gpuAt(4)+"/physfn", "../"+gpuAt(0))
	w.SetSilent(gpuAt(2), true)
	c := build[gpu.PCIOptions](w, gpu.PCI, nil)
	c.expect("four GPUs and a virtual function", health.ReasonOK, "")
	w.RemovePCI(gpuAt(4))
	c.expect("the virtual function is removed", health.ReasonOK, "")
	w.Write(pciDevices+gpuAt(1)+"/max_link_width", "16\n")
	w.Write(pciDevices+gpuAt(1)+"/current_link_width", "8\n")
	c.expect("half the lanes", gpu.PCIeLinkNarrow, gpuAt(1))
	w.Bind(gpuAt(1), "vfio-pci")
	c.expect("passed through", health.ReasonOK, "")
	w.RemovePCI(gpuAt(3))
	c.expect("one disappears", gpu.GPUMissing, gpuAt(3))
}
