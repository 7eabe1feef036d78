package gpu

import (
	"slices"

	"github.com/fettle-dev/fettle/internal/host/nvidia"
)

// portsWithoutDriver returns a port, named by its address, for each of the GPUs' cards if none of them has an RDMA device.
//
// On a host whose GPUs have never had ports, only an InfiniBand card for each GPU shows that they need some. Fewer cards may
// be unused, and Ethernet cards work without RDMA.
func (l hostLayout) portsWithoutDriver(s survey) ports {
	present := s.ports.where(isPresent)
	if len(l.gpuRoots) == 0 || slices.ContainsFunc(present, l.hasServedGPUs) {
		return nil
	}
	var waiting, infiniBand ports
	for _, f := range s.bare {
		usedElsewhere := f.Hidden || nvidia.PCIDevice{Driver: f.Driver}.PassedThrough()
		driverWorks := slices.ContainsFunc(present, func(p *port) bool { return p.Model == f.Model })
		if usedElsewhere || driverWorks {
			continue
		}
		p := absentPortOf(f)
		waiting = append(waiting, p)
		if f.IsInfiniBand() {
			infiniBand = append(infiniBand, p)
		}
	}
	if len(l.knownGPUPorts) == 0 && infiniBand.cards() >= max(l.gpus(), maxFrontEndCards+1) {
		return infiniBand
	}
	return waiting.where(l.hasServedGPUs)
}
