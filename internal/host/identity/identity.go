// Package identity reads what distinguishes a host from others, and decides whether a stored record of hardware applies
// to it. It must not import a check.
package identity

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// Sources of a host's identity. If TransientIDPath exists, the machine ID is valid for this boot only.
const (
	MachineIDPath   = "/etc/machine-id"
	TransientIDPath = "/run/machine-id"
	UUIDPath        = "/sys/class/dmi/id/product_uuid"
)

// Host identifies an installation and its hardware. An empty field is unknown. Its JSON form is stored.
type Host struct {
	// MachineID and UUID are hashes, because they are confidential. UUID belongs to the mainboard or the virtual machine.
	MachineID string `json:"machineID,omitempty"`
	UUID      string `json:"uuid,omitempty"`
	Hostname  string `json:"hostname,omitempty"`
	// Model is the product name. In some clouds, that is the instance type.
	Model   string `json:"model,omitempty"`
	Virtual bool   `json:"virtual,omitempty"`
	// CPUs is set for a virtual machine. It shows a new size where the model does not.
	CPUs string `json:"cpus,omitempty"`
}

// Read returns the identity of a host.
func Read(host *hostfs.Root) Host {
	h := Host{
		UUID:     HashID(readDMI(host, UUIDPath)),
		Hostname: readTrimmed(host, "/proc/sys/kernel/hostname"),
		Model:    Clean(string(readDMI(host, "/sys/class/dmi/id/product_name"))),
		Virtual:  IsVirtualOrCloud(host),
	}
	if _, err := host.Stat(TransientIDPath); errors.Is(err, fs.ErrNotExist) {
		h.MachineID = HashID([]byte(readTrimmed(host, MachineIDPath)))
	}
	if h.Virtual {
		h.CPUs = readTrimmed(host, "/sys/devices/system/cpu/present")
	}
	return h
}

// Continues reports whether a host should have the devices of an earlier one. It should after a new mainboard, but not as
// a clone or a resized instance. The host name distinguishes the clones of an image that contains a machine ID.
func (h Host) Continues(earlier Host) bool {
	renamed := differ(h.Hostname, earlier.Hostname)
	switch {
	case differ(h.Model, earlier.Model), differ(h.CPUs, earlier.CPUs):
		return false
	case differ(h.UUID, earlier.UUID):
		return agree(h.MachineID, earlier.MachineID) && !renamed && !h.Virtual
	case differ(h.MachineID, earlier.MachineID): // some mainboards all have the same UUID
		return agree(h.UUID, earlier.UUID) && !renamed
	}
	return true
}

func agree(a, b string) bool { return a != "" && a == b }

func differ(a, b string) bool { return a != "" && b != "" && a != b }

// HashID hashes an ID. It returns "" for an invalid one, such as "uninitialized" during the first boot.
func HashID(id []byte) string {
	text := strings.ToLower(strings.ReplaceAll(strings.TrimSpace(string(id)), "-", ""))
	if raw, err := hex.DecodeString(text); err != nil || len(raw) != 16 {
		return ""
	}
	return hash(text)
}

// hash must keep its prefix, because the hashes are stored.
func hash(text string) string {
	sum := sha256.Sum256([]byte("fettle state folder " + text))
	return hex.EncodeToString(sum[:])
}

func readDMI(host *hostfs.Root, file string) []byte {
	content, err := host.ReadFile(file)
	if err != nil {
		content, _ = os.ReadFile(file) // a container may see the host's /sys as empty, so try its own
	}
	return content
}

func readTrimmed(host *hostfs.Root, file string) string {
	content, _ := host.ReadFile(file) // an unreadable value counts as unknown
	return strings.TrimSpace(string(content))
}
