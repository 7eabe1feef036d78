package identity

import (
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// hypervisorNames are substrings of the DMI vendor or product that identify a virtual machine. Bare-metal cloud
// instances are recognised by product names such as "i3.metal".
var hypervisorNames = []string{"qemu", "kvm", "vmware", "virtual", "bochs", "xen", "openstack", "parallels", "bhyve", "google", "amazon ec2", "firecracker", "openshift", "rhev", "ovirt", "nutanix"}

// machineName returns the DMI vendor and product in lower case, or "" if the host has no DMI information.
func machineName(host *hostfs.Root) string {
	name := readTrimmed(host, "/sys/class/dmi/id/sys_vendor") + " " + readTrimmed(host, "/sys/class/dmi/id/product_name")
	return strings.ToLower(strings.TrimSpace(name))
}

// IsVirtualOrCloud reports whether the firmware or the CPU indicates a hypervisor or a cloud instance.
func IsVirtualOrCloud(host *hostfs.Root) bool {
	machine := machineName(host)
	for _, v := range hypervisorNames {
		if strings.Contains(machine, v) {
			return true
		}
	}
	for line := range strings.Lines(readTrimmed(host, "/proc/cpuinfo")) {
		if name, flags, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == "flags" {
			return strings.Contains(" "+strings.TrimSpace(flags)+" ", " hypervisor ")
		}
	}
	return false // other CPU architectures have no hypervisor flag
}

// IsBareMetal reports whether the host is known to be a physical server.
func IsBareMetal(host *hostfs.Root) bool {
	name := machineName(host)
	return name != "" && (strings.Contains(name, ".metal") || !IsVirtualOrCloud(host))
}
