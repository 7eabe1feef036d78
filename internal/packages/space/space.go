// Package space decides whether the files of a package fit on the host's disks.
package space

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// DefaultReserve is the default of work.images.reserve.
	DefaultReserve = 512 << 20
	// evictionPercent and evictionInodePercent are the kubelet's default thresholds. It evicts pods if less is free. The first is that
	// of the runtime's file system, which on most nodes is also the kubelet's.
	evictionPercent      = 15
	evictionInodePercent = 5
	// smallPackage is the size below which a package may pass the kubelet's thresholds, because it may be what frees the disk.
	smallPackage = 16 << 20
	// smallDisk is the size below which a file system such as /boot or /run has no reserve for files of root_dir.
	smallDisk = 4 << 30
	// blockSize is the unit in which ext4 and XFS allocate space by default.
	blockSize = 4 << 10
)

// Size is an amount of disk space.
type Size struct{ Bytes, Files int64 }

// OfEntry returns what a file, a directory or a link takes. length matters only for a regular file.
func OfEntry(mode fs.FileMode, length int64) Size {
	switch {
	case mode.IsRegular():
		return Size{Bytes: (length + blockSize - 1) / blockSize * blockSize, Files: 1}
	case mode.IsDir():
		return Size{Bytes: blockSize, Files: 1}
	}
	return Size{Files: 1}
}

// OfTree adds up the sizes of a tree's entries. It skips what it cannot read, because the copy of the tree reports that.
func OfTree(root string, sizeOf func(path string, info fs.FileInfo) Size) (sum Size) {
	_ = filepath.Walk(root, func(at string, info fs.FileInfo, err error) error {
		if err == nil {
			sum = sum.Plus(sizeOf(at, info))
		}
		return nil
	})
	return sum
}

// Plus returns the sum of two sizes.
func (s Size) Plus(other Size) Size { return Size{s.Bytes + other.Bytes, s.Files + other.Files} }

// Need is space that is about to be taken.
type Need struct {
	// Dir is a path of this process on the file system. It need not exist yet.
	Dir string
	Size
	// ForRootDir is true for files that root_dir installs.
	ForRootDir bool
}

// IsSmall reports whether needs are those of a small package.
func IsSmall(needs ...Need) bool {
	return !slices.ContainsFunc(needs, func(n Need) bool { return n.Bytes >= smallPackage })
}

// Reserve is the space that must stay free.
type Reserve struct {
	Bytes int64
	// Watched has directories on the file systems whose eviction thresholds must stay free too, as paths of this process.
	Watched []string
	// HostRoot is the host's root in this process. Errors name paths without it.
	HostRoot string
}

// ForFix returns the reserve for a small package, an uninstall or a rollback, which may be what frees the disk.
func (r Reserve) ForFix() Reserve {
	return Reserve{Bytes: min(r.Bytes, DefaultReserve), HostRoot: r.HostRoot}
}

// Shortage is the error for needs that do not fit. It matches unix.ENOSPC.
type Shortage struct{ message string }

func (s *Shortage) Error() string { return s.message }
func (s *Shortage) Unwrap() error { return unix.ENOSPC }

// Check returns a *Shortage unless all needs fit together.
func (r Reserve) Check(needs ...Need) error {
	var disks []*disk
	for _, n := range needs {
		if n.Size == (Size{}) {
			continue
		}
		dir, device, err := Locate(n.Dir)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(disks, func(d *disk) bool { return d.device == device })
		if at < 0 {
			d := &disk{name: r.hostPath(dir), device: device, onlyRootDir: true, watched: r.watches(device)}
			if d.total, d.free, err = measure(dir); err != nil {
				return err
			}
			at, disks = len(disks), append(disks, d)
		}
		disks[at].needed = disks[at].needed.Plus(n.Size)
		disks[at].onlyRootDir = disks[at].onlyRootDir && n.ForRootDir
	}
	var problems []string
	for _, d := range disks {
		if problem := d.shortage(r.Bytes); problem != "" {
			problems = append(problems, problem)
		}
	}
	if len(problems) > 0 {
		return &Shortage{strings.Join(problems, "; ")}
	}
	return nil
}

func (r Reserve) hostPath(dir string) string {
	if below, found := strings.CutPrefix(dir+"/", strings.TrimSuffix(r.HostRoot, "/")+"/"); found {
		return filepath.Clean("/" + below)
	}
	return dir
}

func (r Reserve) watches(device uint64) bool {
	return slices.ContainsFunc(r.Watched, func(dir string) bool {
		var st unix.Stat_t
		return unix.Stat(dir, &st) == nil && st.Dev == device
	})
}

// Locate returns a path, or else the nearest of its parents that exists, and the device of its file system.
func Locate(path string) (existing string, device uint64, err error) {
	for {
		var st unix.Stat_t
		switch err := unix.Stat(path, &st); {
		case err == nil:
			return path, st.Dev, nil
		case !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.ENOTDIR), path == filepath.Dir(path):
			return "", 0, fmt.Errorf("find the file system of %s: %w", path, err)
		}
		path = filepath.Dir(path)
	}
}

// measure returns the size of a file system, and what is free for users other than root, as the kubelet counts it.
func measure(dir string) (total, free Size, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return Size{}, Size{}, fmt.Errorf("get the free space of %s: %w", dir, err)
	}
	unit := int64(cmp.Or(st.Frsize, st.Bsize)) //nolint:unconvert // the types differ between architectures
	return Size{int64(st.Blocks) * unit, int64(st.Files)}, Size{int64(st.Bavail) * unit, int64(st.Ffree)}, nil
}

// disk is a file system with what is needed of it. A total of zero means that it has no such limit.
type disk struct {
	name                 string
	device               uint64
	total, free, needed  Size
	watched, onlyRootDir bool
}

// shortage describes what is missing, or returns "".
func (d *disk) shortage(reserve int64) string {
	const setting = "work.images.reserve"
	keep, why := Size{Bytes: reserve}, setting
	if d.onlyRootDir && d.total.Bytes < smallDisk {
		keep.Bytes = 0
	}
	if d.watched {
		keep.Files = d.total.Files * evictionInodePercent / 100
		if threshold := d.total.Bytes * evictionPercent / 100; threshold > keep.Bytes {
			keep.Bytes, why = threshold, fmt.Sprintf("%d%%, below which the kubelet evicts pods; another value of %s overrides it", evictionPercent, setting)
		}
	}
	if missing := d.needed.Bytes - (d.free.Bytes - keep.Bytes); missing > 0 && d.total.Bytes > 0 && d.needed.Bytes > 0 {
		problem := fmt.Sprintf("%d MiB are missing on the file system of %s: packages need %d MiB, and %d MiB are free",
			mebibytes(missing), d.name, mebibytes(d.needed.Bytes), d.free.Bytes>>20)
		if keep.Bytes > 0 {
			problem += fmt.Sprintf(", of which %d MiB must stay free (%s)", mebibytes(keep.Bytes), why)
		}
		return problem
	}
	if missing := d.needed.Files - (d.free.Files - keep.Files); missing > 0 && d.total.Files > 0 {
		return fmt.Sprintf("%d inodes are missing on the file system of %s: packages need %d, and %d are free, of which %d must stay free (%s)",
			missing, d.name, d.needed.Files, d.free.Files, keep.Files, setting)
	}
	return ""
}

// mebibytes rounds up.
func mebibytes(bytes int64) int64 { return (bytes-1)>>20 + 1 }
