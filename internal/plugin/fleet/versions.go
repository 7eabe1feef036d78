package fleet

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Versions counts the nodes by what they run. Each list starts with the most frequent version, and lacks the nodes that report none.
type Versions struct {
	Kernels    []Version `json:"kernels"`
	GPUDrivers []Version `json:"gpuDrivers"`
}

// Version is a version and the nodes that run it.
type Version struct {
	Version string   `json:"version"`
	Count   int      `json:"count"`
	Nodes   []string `json:"nodes"`
}

// Versions returns the kernels and the GPU drivers of all models. It uses Nodes and Hosts.
func (o *Objects) Versions() Versions {
	hosts := Index(o.Hosts)
	kernels, drivers := nodesByValue{}, nodesByValue{}
	for i := range o.Nodes {
		node := &o.Nodes[i]
		kernel, driver := versionsOf(node, hosts[node.Name])
		kernels[kernel] = append(kernels[kernel], node.Name)
		drivers[driver] = append(drivers[driver], node.Name)
	}
	return Versions{Kernels: kernels.versions(), GPUDrivers: drivers.versions()}
}

// versionsOf returns "" for what a node does not report. host may be nil.
func versionsOf(node *corev1.Node, host *fettlev1alpha1.Host) (kernel, gpuDriver string) {
	if h := HostOf(node, host).Status.Hardware; h != nil {
		gpuDriver = h.GPUDriver
	}
	return node.Status.NodeInfo.KernelVersion, gpuDriver
}

func (g nodesByValue) versions() []Version {
	all := []Version{}
	for version, nodes := range g {
		if version != "" {
			all = append(all, Version{Version: version, Count: len(nodes), Nodes: slices.Sorted(slices.Values(nodes))})
		}
	}
	slices.SortFunc(all, func(a, b Version) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Version, b.Version))
	})
	return all
}
