package capacity

import (
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/gpunames"
)

const (
	// MaxGPUs limits the number of GPUs that a node can report.
	MaxGPUs = 256
	// gpuShortage is the kind of the DeviceShortage of GPUs.
	gpuShortage = "GPUs"
	// gpuCountLabel is set by NVIDIA's GPU Feature Discovery. Time slicing multiplies the resource, but not this label.
	gpuCountLabel = "nvidia.com/gpu.count"
)

// InstalledGPUs returns the number of GPUs that a Host reports, including lost ones.
func InstalledGPUs(status *fettlev1alpha1.HostStatus) int {
	if status.Health != nil {
		for _, s := range status.Health.Shortages {
			if s.Kind == gpuShortage {
				return min(max(int(s.Expected), 0), MaxGPUs)
			}
		}
	}
	if status.Hardware == nil {
		return 0
	}
	addresses := sets.New[string]()
	for _, d := range fettlev1alpha1.DevicesIn(status.Hardware.GPUs) {
		addresses.Insert(d.Address)
	}
	return min(addresses.Len(), MaxGPUs)
}

// GPUs returns how many GPUs an outage of the node costs. installed is the result of InstalledGPUs, and known the last result. Only the
// Host of a node in service lowers the number, because a device plugin advertises fewer GPUs during a fault.
func (n Node) GPUs(installed, known int) int {
	if installed > 0 && n.Log.Current() == (Why{}) {
		return installed
	}
	if installed == 0 {
		installed = n.advertisedGPUs()
	}
	return min(max(installed, known, n.Log.GPUs), MaxGPUs)
}

func (n Node) advertisedGPUs() (count int) {
	if labelled, err := strconv.Atoi(n.Labels[gpuCountLabel]); err == nil && labelled > 0 {
		return labelled
	}
	for _, name := range gpunames.WholeGPUs {
		capacity := n.Status.Capacity[corev1.ResourceName(name)]
		allocatable := n.Status.Allocatable[corev1.ResourceName(name)]
		count += int(min(max(capacity.Value(), allocatable.Value(), 0), MaxGPUs))
	}
	return count
}
