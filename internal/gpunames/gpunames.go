// Package gpunames decides which of Kubernetes' resources, DRA drivers and device IDs are GPUs. The agent, the controller and the
// plugin share it. It does no I/O.
package gpunames

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// NVIDIA's drivers for dynamic resource allocation (DRA).
const (
	NVIDIADriver = "gpu.nvidia.com"
	// ComputeDomainDriver connects pods over NVLink between nodes. It offers no GPUs.
	ComputeDomainDriver = "compute-domain.nvidia.com"
)

var (
	// Drivers offer GPUs through DRA.
	Drivers = []string{NVIDIADriver, "gpu.amd.com"}
	// WholeGPUs are the resources that count GPUs, unless those are shared.
	WholeGPUs = []string{"nvidia.com/gpu", "amd.com/gpu"}
)

// IsResource reports whether a resource is a GPU, a share or a partition. The vendor alone is not enough, because the resources of
// network cards have the same domains.
func IsResource[Name ~string](resource Name) bool {
	domain, name, _ := strings.Cut(string(resource), "/")
	generic := strings.HasPrefix(name, "gpu") || strings.HasPrefix(name, "vgpu") || strings.HasPrefix(name, "pgpu")
	switch domain {
	case "rdma":
		return false
	case "nvidia.com":
		isProduct := strings.IndexFunc(name, unicode.IsUpper) == 0 // for virtual machines
		return generic || isProduct || strings.HasPrefix(name, "mig-") || strings.HasSuffix(name, ".shared")
	case "amd.com":
		return generic || strings.Contains(name, "_nps") // a partition, such as cpx_nps4
	}
	return generic
}

// Device is a device that the kubelet can give to a container.
type Device struct {
	// ID is the same for all replicas of a shared device. It is a UUID or a PCI address for most whole GPUs.
	ID string
	// IsNVIDIA is true if the ID has the form of an NVIDIA GPU or of one of its MIG devices.
	IsNVIDIA bool
	// Minor is the N of the GPU's /dev/nvidiaN, or -1 if the ID does not have it.
	Minor int
}

var (
	// gkeDevice matches nvidia0, and nvidia0/gi1 for a MIG device.
	gkeDevice = regexp.MustCompile(`^nvidia(\d{1,4})(?:/gi\d+)?$`)
	// draDevice matches gpu-0, and gpu-0-mig-1g10gb-19-0 for a MIG device.
	draDevice = regexp.MustCompile(`^gpu-(\d{1,4})(?:-mig-.*)?$`)
)

// OfPlugin parses an ID of a device plugin. It ignores the resource, whose name is configurable.
func OfPlugin(id string) Device {
	id, _, _ = strings.Cut(id, "::")    // a replica
	id, _, _ = strings.Cut(id, "/vgpu") // a replica on GKE
	minor := minorIn(gkeDevice, id)
	return Device{ID: id, IsNVIDIA: minor >= 0 || strings.HasPrefix(id, "GPU-") || strings.HasPrefix(id, "MIG-"), Minor: minor}
}

// OfDriver parses the name of a DRA driver's device. ID is empty, because such a name identifies nothing outside its driver.
func OfDriver(driver, name string) Device {
	if driver != NVIDIADriver {
		return Device{Minor: -1}
	}
	return Device{IsNVIDIA: true, Minor: minorIn(draDevice, name)}
}

func minorIn(form *regexp.Regexp, id string) int {
	match := form.FindStringSubmatch(id)
	if match == nil {
		return -1
	}
	minor, _ := strconv.Atoi(match[1]) // it has at most four digits
	return minor
}
