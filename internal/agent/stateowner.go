package agent

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/fettle-dev/fettle/internal/agent/hardware"
	"github.com/fettle-dev/fettle/internal/agent/statedir"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/statefile"
)

const baselinesFile = "baselines.json"

// hostSpecificFiles must not be used on another host: the Lease identities, the check state, the GPU tests and the private key.
// Sharing them is worse than losing them, so a new mainboard counts as another host. All other state files record the
// host, node, boot or path that they apply to.
var hostSpecificFiles = []string{"lease-holder.json", healthFile, baselinesFile, gputest.StateFile, "sealing.key"}

// errStateCopied means that the state came from another host, for example in a cloned disk or image.
var errStateCopied = errors.New("it was copied from another host")

// adoptStateDir records this host as the owner of the state directory, which the caller must have locked. If the
// directory was copied from another host, the host-specific files are removed and lost is errStateCopied: that host's
// agent may still be running, and its key is private. If the files cannot be removed, dir is empty and the directory
// must not be used.
func adoptStateDir(stateDir string, now statedir.Owner, log *slog.Logger) (dir string, lost error) {
	copied, owner := statedir.IsCopied(stateDir, now)
	if copied {
		kept := faultsOfMovedParts(stateDir, owner, now)
		owner, lost = statedir.Owner{}, errStateCopied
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
	if next := now.WithFallback(owner); next != owner {
		if err := statefile.Write(filepath.Join(stateDir, statedir.OwnerFile), statedir.OwnerFormat, next); err != nil {
			log.Warn("copies of the state directory will not be detected", "error", fmt.Errorf("write owner file: %w", err))
		}
	}
	return stateDir, lost
}
