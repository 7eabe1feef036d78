package inventory

import (
	"reflect"
	"slices"

	"github.com/fettle-dev/fettle/internal/host/blockdev"
)

// Filesystem is one of the node's own filesystems, as it was last mounted. Its JSON form is stored.
type Filesystem struct {
	Mountpoint string `json:"mountpoint"`
	// HoldsData is true if it holds the kubelet's directory or the images.
	HoldsData bool `json:"holdsData,omitempty"`
	// BootID is the boot in which it was last mounted.
	BootID string `json:"bootID,omitempty"`
	Disks  []Disk `json:"disks,omitempty"`
	// Failed is true if it has rejected writes although it was mounted as writable, and no disk explains that.
	Failed bool `json:"failed,omitempty"`
}

// Disk is a disk under a Filesystem.
type Disk struct {
	blockdev.Disk
	// Failure is empty while the disk works.
	Failure Failure `json:"failure,omitempty"`
}

// Failure is how a disk has failed.
type Failure string

// The failures of a disk.
const (
	Vanished     Failure = "Vanished"
	Offline      Failure = "Offline"
	WritesFailed Failure = "WritesFailed"
)

// Filesystems returns what SetFilesystems has stored, also in an earlier boot. The caller must not modify it.
func (s *Store) Filesystems() []Filesystem {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen.Filesystems
}

// SetFilesystems stores a list, which must not be modified afterwards.
func (s *Store) SetFilesystems(all []Filesystem) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !reflect.DeepEqual(all, s.seen.Filesystems) {
		s.seen.Filesystems = all
		s.save()
	}
}

// Disks returns the disks of all Filesystems, once each.
func (s *Store) Disks() (all []Disk) {
	for _, f := range s.Filesystems() {
		for _, d := range f.Disks {
			switch i := slices.IndexFunc(all, func(other Disk) bool { return other.Address == d.Address && other.Is(d.Disk) }); {
			case i < 0:
				all = append(all, d)
			case d.Failure != "":
				all[i] = d
			}
		}
	}
	return all
}
