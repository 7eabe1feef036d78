package probes

import (
	"sync/atomic"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/host/blockdev"
)

// StorageNamer is implemented by options that name mount points or devices, which are then the node's and not a pod's.
type StorageNamer interface{ NamedStorage() []string }

// NamedStorage holds what all checks of the present configuration name. A nil value holds nothing. It is safe for concurrent use.
type NamedStorage struct{ names atomic.Pointer[[]string] }

// Set replaces the names.
func (n *NamedStorage) Set(names []string) {
	if n != nil {
		n.names.Store(&names)
	}
}

// Storage returns whose the storage in a mount table is.
func (e Env) Storage(mounts []*mountinfo.Info) blockdev.Storage {
	var names []string
	if e.NamedStorage != nil && e.NamedStorage.names.Load() != nil {
		names = *e.NamedStorage.names.Load()
	}
	return blockdev.ReadStorage(e.Host, mounts, names)
}
