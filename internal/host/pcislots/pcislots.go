// Package pcislots reads the firmware's names of PCI slots from sysfs.
package pcislots

import (
	"path"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/identity"
)

const slotsDir = "/sys/bus/pci/slots"

// Names has the names of the slots, by the PCI address without its function.
type Names map[string]string

// Read returns the slots of a host. The result is empty, but not nil, if they are unknown.
func Read(host *hostfs.Root) Names {
	names := Names{}
	entries, _ := host.ReadDir(slotsDir)
	for _, entry := range entries {
		if address, err := host.ReadFile(path.Join(slotsDir, entry.Name(), "address")); err == nil {
			names[strings.TrimSpace(string(address))] = identity.Clean(entry.Name())
		}
	}
	return names
}

// Of returns the slot of the device in a directory of sysfs, or of the nearest bridge above it: a card can have its own switch.
func (n Names) Of(dir string) string {
	for ; len(dir) > 1; dir = path.Dir(dir) {
		address, _, _ := strings.Cut(path.Base(dir), ".")
		if slot := n[address]; slot != "" {
			return slot
		}
	}
	return ""
}
