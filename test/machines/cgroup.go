package machines

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moby/sys/mountinfo"
)

// Each machine needs a separate cgroup. Otherwise the systemd of every machine would build the same tree in the test's
// cgroup, and they would stop each other's services.

// cgroupDirs returns the paths of a cgroup in the hierarchies that systemd manages: the unified hierarchy and, if
// cgroup v1 is mounted, the one named systemd. controllers adds the other v1 hierarchies. There the cgroup is below the
// test's own, so that the test's limits also apply to the machine.
func cgroupDirs(name string, controllers bool) ([]string, error) {
	mounts, err := mountinfo.GetMounts(mountinfo.FSTypeFilter("cgroup", "cgroup2"))
	if err != nil {
		return nil, fmt.Errorf("find cgroup mounts: %w", err)
	}
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return nil, fmt.Errorf("find own cgroups: %w", err)
	}
	var dirs []string
	usable := false
	for _, mount := range mounts {
		if mount.FSType == "cgroup2" || strings.Contains(mount.VFSOptions, "name=systemd") {
			dirs = append(dirs, filepath.Join(mount.Mountpoint, name))
			usable = true
		} else if controllers {
			dirs = append(dirs, filepath.Join(mount.Mountpoint, ownGroup(string(own), mount), name))
		}
	}
	if !usable {
		return nil, errors.New("find cgroup mounts: machines require cgroup v2 or the v1 hierarchy named systemd")
	}
	return dirs, nil
}

// ownGroup returns the path below a v1 mount that the content of /proc/self/cgroup names.
func ownGroup(own string, mount *mountinfo.Info) string {
	options := strings.Split(mount.VFSOptions, ",")
	for line := range strings.Lines(own) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // ID, controllers, path
		if first, _, _ := strings.Cut(fields[1], ","); slices.Contains(options, first) {
			return strings.TrimPrefix(fields[2], mount.Root)
		}
	}
	return ""
}

// resetGroups creates empty cgroups. What an earlier boot left in them would confuse systemd and the kubelet.
func resetGroups(dirs []string) error {
	if err := removeGroups(dirs); err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := os.Mkdir(dir, 0o755); err != nil {
			return fmt.Errorf("create cgroup: %w", err)
		}
		if err := errors.Join(inheritCPUSet(dir), raiseCPUWeight(dir)); err != nil {
			return fmt.Errorf("set the CPUs of cgroup %s: %w", dir, err)
		}
	}
	return nil
}

// raiseCPUWeight gives a cgroup the CPU weight of ten processes. By default, all processes of a machine would share that of
// one, and starve beside other tests. It does nothing in a hierarchy without the CPU controller.
func raiseCPUWeight(dir string) error {
	for file, weight := range map[string]string{"cpu.shares": "10240", "cpu.weight": "1000"} {
		if _, err := os.Stat(filepath.Join(dir, file)); err == nil {
			return os.WriteFile(filepath.Join(dir, file), []byte(weight), 0o644)
		}
	}
	return nil
}

// inheritCPUSet copies the parent's CPUs and memory nodes to a v1 cpuset, which starts without any and so accepts no
// process. It does nothing in other hierarchies.
func inheritCPUSet(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "cpuset.cpu_exclusive")); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
		value, err := os.ReadFile(filepath.Join(filepath.Dir(dir), file))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, file), value, 0o644); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(dir, "cgroup.clone_children"), []byte("1"), 0o644)
}

// removeGroups removes cgroups recursively. It retries until the last killed process has left them.
func removeGroups(dirs []string) error {
	for deadline := time.Now().Add(bootLimit); ; time.Sleep(20 * time.Millisecond) {
		var left []string
		for _, dir := range dirs {
			removeTree(dir)
			if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
				left = append(left, dir)
			}
		}
		if len(left) == 0 {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("remove cgroups %v: they still contain processes", left)
		}
	}
}

func removeTree(dir string) {
	var below []string
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			below = append(below, path)
		}
		return nil // ignore cgroups that have already disappeared
	})
	for _, path := range slices.Backward(below) { // remove children before their parents
		_ = os.Remove(path) // fails while the cgroup contains a process
	}
}

// removeStaleGroups removes the cgroups of machines whose test was killed. Such a cgroup is empty, and its scratch
// directory no longer exists.
func removeStaleGroups(dir string) error {
	prefix := filepath.Join(filepath.Dir(dir), groupPrefix)
	patterns, err := cgroupDirs(groupPrefix+"*", true)
	if err != nil {
		return err
	}
	for _, pattern := range patterns {
		groups, err := filepath.Glob(pattern)
		if err != nil {
			return fmt.Errorf("find stale cgroups: %w", err)
		}
		for _, group := range groups {
			_, err := os.Stat(prefix + strings.TrimPrefix(filepath.Base(group), groupPrefix))
			if errors.Is(err, fs.ErrNotExist) && emptyGroup(group) {
				removeTree(group)
			}
		}
	}
	return nil
}

func emptyGroup(dir string) bool {
	empty := true
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Name() == "cgroup.procs" {
			pids, err := os.ReadFile(path)
			empty = empty && err == nil && len(pids) == 0
		}
		return nil
	})
	return empty
}
