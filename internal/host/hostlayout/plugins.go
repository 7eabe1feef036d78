package hostlayout

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/gpunames"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// DevicePluginDir has the sockets of device plugins. It does not follow the kubelet's root directory.
const DevicePluginDir = defaultKubeletRoot + "/device-plugins"

// PluginsDir returns the directory in which each DRA driver has a directory with its name. That outlasts the driver.
func PluginsDir(host *hostfs.Root) string { return KubeletPath(host, "plugins") }

// Sockets returns the paths of the sockets in a directory. One that cannot be read has none.
func Sockets(host *hostfs.Root, dir string) (paths []string) {
	entries, _ := host.ReadDir(dir)
	for _, e := range entries {
		if e.Type()&fs.ModeSocket != 0 {
			paths = append(paths, path.Join(dir, e.Name()))
		}
	}
	return paths
}

// HasGPUPlugin reports whether NVIDIA's device plugin or its DRA driver has a socket on the host.
func HasGPUPlugin(host *hostfs.Root) bool {
	return len(glob(host, DevicePluginDir, "nvidia*")) > 0 || len(Sockets(host, path.Join(PluginsDir(host), gpunames.NVIDIADriver))) > 0
}

// IsDRADriver reports whether a socket in the kubelet's plugin registry is that of a DRA driver, without a connection. name is
// the socket's name without "-reg.sock": the driver's name, and with rolling updates a dash and a pod's UID.
func IsDRADriver(host *hostfs.Root, name string) bool {
	isOf := func(driver string) bool { return name == driver || strings.HasPrefix(name, driver+"-") }
	if isOf(gpunames.ComputeDomainDriver) || slices.ContainsFunc(gpunames.Drivers, isOf) {
		return true
	}
	plugins := PluginsDir(host)
	drivers, _ := host.ReadDir(plugins) // it may not exist
	return slices.ContainsFunc(drivers, func(d fs.DirEntry) bool {
		return isOf(d.Name()) && len(glob(host, path.Join(plugins, d.Name()), "dra*.sock")) > 0
	})
}
