package gpu

import (
	"context"
	"io/fs"
	"path"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
)

var draDrivers = []string{"gpu.nvidia.com", "gpu.amd.com"}

// RunningDRADriver returns the name of a driver for dynamic resource allocation of GPUs that accepts connections, or "". Its
// directory and its socket outlast it.
func RunningDRADriver(ctx context.Context, host *hostfs.Root) string {
	plugins := hostlayout.KubeletPath(host, "plugins")
	for _, driver := range draDrivers {
		entries, _ := host.ReadDir(path.Join(plugins, driver)) // it usually does not exist
		for _, e := range entries {
			if e.Type()&fs.ModeSocket != 0 && trySocket(ctx, host, path.Join(plugins, driver, e.Name())) == nil {
				return driver
			}
		}
	}
	return ""
}
