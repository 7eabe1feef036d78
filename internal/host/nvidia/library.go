package nvidia

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/fettle-dev/fettle/internal/host/hostlayout"
)

// libraryName is the library's soname, a link that its package or ldconfig creates.
const libraryName = "libnvidia-ml.so.1"

// driverRoots are the host paths at which a driver is installed by the GPU Operator's container, by GKE, and by an OS
// package (EKS, bare metal). The environment can add more.
var driverRoots = []string{operatorDriverRoot, "/home/kubernetes/bin/nvidia", "/"}

// libraryDirs are the directories that may contain the library, relative to a driver root.
var libraryDirs = []string{
	"usr/lib64", "usr/lib/x86_64-linux-gnu", "usr/lib/aarch64-linux-gnu", "lib64", "lib/x86_64-linux-gnu", "lib/aarch64-linux-gnu", "usr/lib",
	// The system extensions of Talos have used each of these, depending on the version.
	"usr/local/lib", "usr/local/glibc/usr/lib", "usr/local/glibc/lib", "usr/local/glibc/lib64",
}

// Variables that name a driver root, as in NVIDIA's device plugin.
const (
	// hostRootVariable holds a host path.
	hostRootVariable = "NVIDIA_DRIVER_ROOT"
)

// containerRootVariables hold the path at which a driver root is mounted in this process's container.
var containerRootVariables = []string{"CONTAINER_DRIVER_ROOT", "DRIVER_ROOT_CTR_PATH"}

// containerDriverRoot is the conventional mount point of a driver root in a container.
const containerDriverRoot = "/driver-root"

// Library is an installed libnvidia-ml.so.1.
type Library struct {
	// Path is in this process's file system. If it is empty, the dynamic linker searches for the library.
	Path string `json:"path,omitempty"`
	// Version comes from the name of the link's target, for example 550.54.15. It is empty if the name has none.
	Version string `json:"version,omitempty"`
}

// versionedName matches the name of the actual library file.
var versionedName = regexp.MustCompile(`^libnvidia-ml\.so\.(\d+\.\d+(?:\.\d+)?)$`)

// Libraries returns the installed libraries in search order.
func (m *System) Libraries() []Library {
	var found []Library
	add := func(at string) {
		if at == "" {
			return
		}
		l := Library{Path: at}
		if match := versionedName.FindStringSubmatch(path.Base(at)); match != nil {
			l.Version = match[1]
		}
		if !slices.Contains(found, l) {
			found = append(found, l)
		}
	}
	for _, root := range m.hostDriverRoots() {
		for _, dir := range libraryDirs {
			add(m.resolveOnHost(path.Join(root, dir, libraryName)))
		}
	}
	for _, dir := range hostlayout.LibraryDirs(m.host) {
		add(m.resolveOnHost(path.Join(dir, libraryName)))
	}
	for _, root := range []string{m.getenv(containerRootVariables[0]), m.getenv(containerRootVariables[1]), containerDriverRoot} {
		for _, dir := range libraryDirs {
			if root != "" {
				add(resolveLocal(filepath.Join(root, dir, libraryName)))
			}
		}
	}
	return found
}

// hostDriverRoots returns the host paths that may hold a driver, in search order.
func (m *System) hostDriverRoots() []string {
	if configured := m.getenv(hostRootVariable); configured != "" {
		return append([]string{configured}, driverRoots...)
	}
	return driverRoots
}

// resolveOnHost resolves a host path to a path in this process's file system. It returns "" unless the result is a
// regular file.
func (m *System) resolveOnHost(p string) string {
	resolved, err := m.host.Resolve(p)
	if err != nil {
		return ""
	}
	if st, err := m.host.Stat(resolved); err != nil || !st.Mode().IsRegular() {
		return ""
	}
	return m.host.Path(resolved)
}

func resolveLocal(p string) string {
	resolved, err := filepath.EvalSymlinks(p)
	if err != nil {
		return ""
	}
	if st, err := os.Stat(resolved); err != nil || !st.Mode().IsRegular() {
		return ""
	}
	return resolved
}

// selectLibrary returns the library to load: the configured one, or else the first that matches the kernel module's
// version, or else the first.
func (m *System) selectLibrary(configured, driver string) Library {
	if configured != "" {
		l := Library{Path: configured}
		if resolved, err := filepath.EvalSymlinks(configured); err == nil {
			if match := versionedName.FindStringSubmatch(filepath.Base(resolved)); match != nil {
				l.Version = match[1]
			}
		}
		return l
	}
	found := m.Libraries()
	if i := slices.IndexFunc(found, func(l Library) bool { return driver != "" && l.Version == driver }); i >= 0 {
		return found[i]
	}
	if len(found) > 0 {
		return found[0]
	}
	return Library{}
}
