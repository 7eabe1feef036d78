package gpu

import (
	"context"
	"path"
	"slices"

	"github.com/fettle-dev/fettle/internal/gpunames"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/runtime"
)

// DRA reads the state of the drivers for dynamic resource allocation. It is not safe for concurrent use.
type DRA struct {
	env probes.Env
	cri *runtime.CRI
	// cdiDisabled is the last response of the runtime.
	cdiDisabled bool
}

// NewDRA returns a DRA for the host of env.
func NewDRA(env probes.Env) *DRA {
	return &DRA{env: env, cri: runtime.NewCRI(env.Host, env.Sockets, "")}
}

// draDriver is a driver that runs or has run. The zero value is none.
type draDriver struct {
	name, dir string
	runs      bool
}

// find returns the first of some drivers that runs, or else one that has run. A directory alone does not show that, because a
// driver creates it before it can fail. Removing it is how a user forgets a driver.
func (d *DRA) find(ctx context.Context, names ...string) (found draDriver) {
	host := d.env.Host
	plugins := hostlayout.PluginsDir(host)
	for _, name := range names {
		driver := draDriver{name: name, dir: path.Join(plugins, name)}
		if _, err := host.Stat(driver.dir); err != nil {
			continue
		}
		sockets := hostlayout.Sockets(host, driver.dir)
		hasRun := d.env.Inventory.HasRun(name, len(sockets) > 0)
		driver.runs = slices.ContainsFunc(sockets, func(socket string) bool { return trySocket(ctx, host, socket) == nil })
		if driver.runs {
			return driver
		}
		if hasRun {
			found = driver
		}
	}
	return found
}

// lacksCDI reports whether containers start without the devices of their claims.
func (d *DRA) lacksCDI(ctx context.Context) bool {
	if disabled, err := d.cri.CDIDisabled(ctx); err == nil { // other checks report a runtime that is down
		d.cdiDisabled = disabled
	}
	return d.cdiDisabled
}

// Offer returns the driver through which pods get GPUs, or did.
func (d *DRA) Offer(ctx context.Context) health.DRA {
	driver := d.find(ctx, gpunames.Drivers...)
	if driver.runs && !d.lacksCDI(ctx) {
		return health.DRA{Offering: driver.name}
	}
	return health.DRA{Stopped: driver.name}
}

// fault returns a result with the reason if the driver has stopped, or else the zero Result.
func (d draDriver) fault(reason string) health.Result {
	if d.name == "" || d.runs {
		return health.Result{}
	}
	return probes.ResultFor(pluginReasons, reason, "the DRA driver %s has run on this host, but nothing is listening in %s", d.name, d.dir)
}
