package agent

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/fettle-dev/fettle/internal/agent/hardware"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// ownerFile records which host a state directory belongs to. It is written after the files of another host are removed
// and before any host-specific file, so that a copy is still detected after a crash.
const ownerFile = "machine.json"

const ownerFormat = 1

const baselinesFile = "baselines.json"

// hostSpecificFiles must not be used on another host: the Lease identities, the check state and the private key.
// Sharing them is worse than losing them, so a new mainboard counts as another host. All other state files record the
// host, node, boot or path that they apply to.
var hostSpecificFiles = []string{"lease-holder.json", healthFile, baselinesFile, "sealing.key"}

// errStateCopied means that the state came from another host, for example in a cloned disk or image.
var errStateCopied = errors.New("it was copied from another host")

// hostIdentity distinguishes one host from others. The fields are hashes, because a machine ID is confidential. An
// empty field is unknown.
type hostIdentity struct {
	// MachineID is the hash of /etc/machine-id. A properly built image omits that file, so that each host generates its
	// own.
	MachineID string `json:"machineID,omitempty"`
	// Hardware is the hash of the UUID that the firmware or hypervisor assigns to the host.
	Hardware string `json:"hardware,omitempty"`
}

func readHostIdentity(host *hostfs.Root) hostIdentity {
	id := identity.Read(host)
	return hostIdentity{MachineID: id.MachineID, Hardware: id.UUID}
}

// conflictsWith reports whether two identities belong to different hosts. It ignores a field that is unknown in either.
func (m hostIdentity) conflictsWith(other hostIdentity) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(m.MachineID, other.MachineID) || differ(m.Hardware, other.Hardware)
}

// withFallback returns m with its unknown fields taken from other.
func (m hostIdentity) withFallback(other hostIdentity) hostIdentity {
	if m.MachineID == "" {
		m.MachineID = other.MachineID
	}
	if m.Hardware == "" {
		m.Hardware = other.Hardware
	}
	return m
}

// isCopiedState reports whether a state directory was copied from another host. It returns false if the directory has
// no readable owner file.
func isCopiedState(dir string, now hostIdentity) (copied bool, owner hostIdentity) {
	if err := statefile.Read(filepath.Join(dir, ownerFile), ownerFormat, &owner); err != nil {
		return false, hostIdentity{}
	}
	return owner.conflictsWith(now), owner
}

// adoptStateDir records this host as the owner of the state directory, which the caller must have locked. If the
// directory was copied from another host, the host-specific files are removed and lost is errStateCopied: that host's
// agent may still be running, and its key is private. If the files cannot be removed, dir is empty and the directory
// must not be used.
func adoptStateDir(stateDir string, now hostIdentity, log *slog.Logger) (dir string, lost error) {
	copied, owner := isCopiedState(stateDir, now)
	if copied {
		kept := faultsOfMovedParts(stateDir, owner, now)
		owner, lost = hostIdentity{}, errStateCopied
		log.Warn("state directory was copied from another host, removing host-specific files", "stateDir", stateDir, "files", hostSpecificFiles)
		for _, name := range slices.Concat(hostSpecificFiles, hardware.FilesWithoutHost(stateDir)) {
			if err := statefile.Remove(filepath.Join(stateDir, name)); err != nil {
				log.Warn("cannot clean copied state directory, running without it", "error", err)
				return "", lost
			}
		}
		if len(kept) > 0 {
			if err := statefile.Write(filepath.Join(stateDir, healthFile), healthStoreFormat, health.Snapshot{Faults: kept}); err != nil {
				log.Warn("cannot keep remembered faults", "error", err)
			}
		}
	}
	if next := now.withFallback(owner); next != owner {
		if err := statefile.Write(filepath.Join(stateDir, ownerFile), ownerFormat, next); err != nil {
			log.Warn("copies of the state directory will not be detected", "error", fmt.Errorf("write owner file: %w", err))
		}
	}
	return stateDir, lost
}
