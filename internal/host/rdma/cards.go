package rdma

import (
	"path"
	"slices"
	"strings"
)

// mlx5Driver stays bound to a card whose firmware has crashed.
const mlx5Driver = "mlx5_core"

// Function is a network function on the PCI bus.
type Function struct {
	Device
	// Driver is the kernel driver that it is bound to, or "".
	Driver string
	// TornDown is true if the driver has removed its RDMA device and its interface.
	TornDown bool
	// Hidden is true if it has an RDMA device that is ignored, or may have one in a pod.
	Hidden bool
}

// IsInfiniBand reports whether the function has the PCI class of an InfiniBand controller.
func (f Function) IsInfiniBand() bool { return strings.HasSuffix(f.Model, ":0x020700") }

// FunctionsWithoutPorts returns the network functions to which none of the ports belongs, except SR-IOV functions.
func (r *Reader) FunctionsWithoutPorts(ports []Port) (functions []Function) {
	models := make(map[string]string, len(r.models))
	for _, address := range r.names(pciDevices) {
		model, known := r.models[address]
		if !known {
			model = r.networkModel(address)
		}
		models[address] = model
		if model != "" && !slices.ContainsFunc(ports, func(p Port) bool { return p.Address == address }) {
			functions = append(functions, r.function(address, model))
		}
	}
	r.models = models
	return functions
}

// HasMLX5Driver reports whether a card could be torn down.
func (r *Reader) HasMLX5Driver() bool { return r.exists("/sys/bus/pci/drivers/" + mlx5Driver) }

func (r *Reader) networkModel(address string) string {
	const networkClass = "0x02"
	dir := path.Join(pciDevices, address)
	if !strings.HasPrefix(r.text(dir+"/class"), networkClass) || r.exists(dir+"/physfn") {
		return ""
	}
	return r.model(dir)
}

func (r *Reader) model(dir string) string {
	return r.text(dir+"/vendor") + ":" + r.text(dir+"/device") + ":" + r.text(dir+"/class")
}

func (r *Reader) function(address, model string) Function {
	dir := path.Join(pciDevices, address)
	f := Function{Address: address, Model: model, Root: r.RootPort(address)}
	if driver, err := r.host.Resolve(dir + "/driver"); err == nil && r.exists(driver) {
		f.Driver = path.Base(driver)
	}
	f.Hidden = f.Driver != "" && (len(r.names(dir+"/infiniband")) > 0 || r.IsExclusive())
	f.TornDown = f.Driver == mlx5Driver && !slices.ContainsFunc(r.names(dir), func(name string) bool {
		if name == "infiniband" || name == "net" { // these hide what is in other network namespaces
			return len(r.names(path.Join(dir, name))) > 0 || r.IsExclusive()
		}
		return strings.HasPrefix(name, mlx5Driver+".rdma")
	})
	return f
}

// IsExclusive reports whether a device leaves the host's view while a pod has it. Older kernels have only the shared mode.
func (r *Reader) IsExclusive() bool {
	return r.text("/sys/module/ib_core/parameters/netns_mode") == "N"
}

// RootPort returns the address of the topmost PCI device above a device. Devices on one PCIe switch have the same.
func (r *Reader) RootPort(address string) string {
	dir, _ := r.host.Resolve(path.Join(pciDevices, address)) // an unknown position is next to nothing
	return rootPort(dir)
}

func rootPort(dir string) string {
	for name := range strings.SplitSeq(dir, "/") {
		if isAddress(name) {
			return name
		}
	}
	return ""
}

func isAddress(name string) bool { return strings.Count(name, ":") == 2 }
