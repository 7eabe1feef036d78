// Package statedir identifies the files of the agent's state directory, and the host that it belongs to.
package statedir

import (
	"path/filepath"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// OwnerFile records which host a state directory belongs to. It is written after the files of another host are removed
// and before any host-specific file, so that a copy is still detected after a crash.
const OwnerFile = "machine.json"

// OwnerFormat is the version of that file.
const OwnerFormat = 1

// Owner distinguishes one host from others. The fields are hashes, because a machine ID is confidential. An
// empty field is unknown.
type Owner struct {
	// MachineID is the hash of /etc/machine-id. A properly built image omits that file, so that each host generates its
	// own.
	MachineID string `json:"machineID,omitempty"`
	// Hardware is the hash of the UUID that the firmware or hypervisor assigns to the host.
	Hardware string `json:"hardware,omitempty"`
}

// ReadOwner returns the identity of a host.
func ReadOwner(host *hostfs.Root) Owner {
	id := identity.Read(host)
	return Owner{MachineID: id.MachineID, Hardware: id.UUID}
}

// conflictsWith reports whether two identities belong to different hosts. It ignores a field that is unknown in either.
func (m Owner) conflictsWith(other Owner) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(m.MachineID, other.MachineID) || differ(m.Hardware, other.Hardware)
}

// WithFallback returns m with its unknown fields taken from other.
func (m Owner) WithFallback(other Owner) Owner {
	if m.MachineID == "" {
		m.MachineID = other.MachineID
	}
	if m.Hardware == "" {
		m.Hardware = other.Hardware
	}
	return m
}

// IsCopied reports whether a state directory was copied from another host. It returns false if the directory has
// no readable owner file.
func IsCopied(dir string, now Owner) (copied bool, owner Owner) {
	if err := statefile.Read(filepath.Join(dir, OwnerFile), OwnerFormat, &owner); err != nil {
		return false, Owner{}
	}
	return owner.conflictsWith(now), owner
}
