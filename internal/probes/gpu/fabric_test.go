package gpu_test

import (
	"context"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

// managerUnit is the state of the host's fabric manager.
type managerUnit struct{ active, sub string }

func (u *managerUnit) Units(context.Context, ...string) ([]systemd.Unit, error) {
	return []systemd.Unit{{Name: "nvidia-fabricmanager.service", Load: "loaded", Active: u.active, Sub: u.sub}}, nil
}

func TestFabricManagerIsNeededOnceItHasRun(t *testing.T) {
	a := newNVMLFixture(t, 550)
	for _, address := range fakenvml.FourSwitches {
		a.RemovePCI(address)
	}
	failed := managerUnit{"failed", "failed"}
	unit := failed
	a.env.RecordedUnits = &unit
	c := build[gpu.NoOptions](a.fixture, gpu.Fabric, nil)
	c.expect("it has never run", gpu.FabricManagerFailed, "")
	unit = managerUnit{"active", "running"}
	c.expect("it runs", "OK", "")
	unit = failed
	c.expect("it has crashed", gpu.FabricManagerDown, "")
	a.Write("/run/nvidia/driver/usr/bin/nv-fabricmanager", "")
	c.expect("the driver's container has its own", "OK", "")
}
