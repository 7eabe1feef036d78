// Package profile defines the host profiles for which checks can have different defaults, and detects a host's profile.
// It does not depend on any check.
package profile

import (
	"path"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
)

// Profile names. Auto selects the profile that Detect returns.
const (
	Auto      = "auto"
	Generic   = "generic"
	NVIDIAGPU = "nvidia-gpu"
	Storage   = "storage"
	BareMetal = "bare-metal"
)

// All lists the profiles that a host can have.
var All = []string{Generic, NVIDIAGPU, Storage, BareMetal}

// Detect returns the first profile that matches the host:
//   - nvidia-gpu if there is an NVIDIA GPU on the PCI bus
//   - storage if there are active or recorded multipath devices or iSCSI sessions
//   - bare-metal if neither the CPU nor the firmware indicates a hypervisor
//   - generic otherwise
//
// It reads from /sys, /proc, /etc and /var/lib/iscsi.
func Detect(host *hostfs.Root) string {
	switch {
	case hasGPU(host):
		return NVIDIAGPU
	case hasNetworkedDisks(host):
		return Storage
	case identity.IsBareMetal(host):
		return BareMetal
	}
	return Generic
}

func hasGPU(host *hostfs.Root) bool {
	m := nvidia.New(host, func(string) string { return "" })
	defer m.Close()
	found, err := m.Inventory()
	return err == nil && len(found.GPUs) > 0
}

// hasNetworkedDisks reports whether the host uses iSCSI or multipath. It also reads the records of open-iscsi and
// multipath-tools: if their service failed or all paths are down, there are no live devices, and that is when detection
// matters most. It ignores whether the tools are installed, configured or enabled, because some distributions always do
// that.
func hasNetworkedDisks(host *hostfs.Root) bool {
	// Active sessions, then recorded targets on Debian and on Red Hat.
	for _, dir := range []string{"/sys/class/iscsi_session", "/etc/iscsi/nodes", "/var/lib/iscsi/nodes"} {
		if entries, err := host.ReadDir(dir); err == nil && len(entries) > 0 {
			return true
		}
	}
	// The file has a /WWID/ line for each multipath device ever created, until multipath -W removes stale ones.
	for line := range strings.Lines(readTrimmed(host, "/etc/multipath/wwids")) {
		if strings.HasPrefix(line, "/") {
			return true
		}
	}
	devices, _ := host.ReadDir("/sys/block") // an unreadable directory means no devices
	for _, d := range devices {
		if strings.HasPrefix(d.Name(), "dm-") && strings.HasPrefix(readTrimmed(host, path.Join("/sys/block", d.Name(), "dm/uuid")), "mpath-") {
			return true
		}
	}
	return false
}

func readTrimmed(host *hostfs.Root, file string) string {
	content, _ := host.ReadFile(file) // treat an unreadable file as empty
	return strings.TrimSpace(string(content))
}
