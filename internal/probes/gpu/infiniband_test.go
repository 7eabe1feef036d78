package gpu_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

// writePort writes a port's sysfs files as mlx5 does.
func writePort(h *fakenvml.Host, device, state, physical, rate string) {
	device = "/sys/class/infiniband/" + device + "/ports/1/"
	h.Write(device+"state", state+"\n")
	h.Write(device+"phys_state", physical+"\n")
	h.Write(device+"rate", rate+"\n")
}

func TestInfiniBandPorts(t *testing.T) {
	w := newFixture(t, fakenvml.NewHost(t))
	up := func(device string) { writePort(w.Host, device, "4: ACTIVE", "5: LinkUp", "400 Gb/sec (4X NDR)") }
	down := func(device string) { writePort(w.Host, device, "1: DOWN", "3: Disabled", "40 Gb/sec (4X QDR)") }
	at := func(o *gpu.InfiniBandOptions) { o.DropAfter, o.Ignore = 0, []string{"mlx5_bond_*"} }
	c := build(w, gpu.InfiniBand, at)
	c.expect("none", "NotApplicable", "no InfiniBand devices")
	writePort(w.Host, "mlx5_bond_0", "4: ACTIVE", "5: LinkUp", "25 Gb/sec (1X EDR)")
	writePort(w.Host, "mlx5_2", "1: DOWN", "2: Polling", "2.5 Gb/sec (1X SDR)")
	c = build(w, gpu.InfiniBand, at)
	c.expect("a port without a cable", "NotApplicable", "no InfiniBand port has been active")
	up("mlx5_0")
	up("mlx5_1")
	c.expect("two are active", "OK", "")
	down("mlx5_1")
	c.expect("one goes down", gpu.InfiniBandPortDown, "mlx5_1/1")
	up("mlx5_1")
	c.expect("the port recovers", "OK", "")
	writePort(w.Host, "mlx5_1", "4: ACTIVE", "5: LinkUp", "200 Gb/sec (2X NDR)")
	c.expect("a lane is lost", gpu.InfiniBandPortSlow, "mlx5_1/1 (200 of 400 Gb/s)")
	up("mlx5_1")
	c.expect("the lane recovers", "OK", "")
	for range 2 {
		down("mlx5_0")
		c.expect("the port goes down", gpu.InfiniBandPortDown, "mlx5_0/1")
		up("mlx5_0")
		c.expect("the port comes up", "OK", "")
	}
	down("mlx5_0")
	c.expect("the port goes down a third time", gpu.InfiniBandPortDown, "")
	up("mlx5_0")
	c.expect("the port is flapping", gpu.InfiniBandFlapping, "flapped 3 times or more within 12h0m0s: mlx5_0/1")
	c = build(w, gpu.InfiniBand, at)
	c.expect("without the history", "OK", "")
	w.Remove("/sys/class/infiniband/mlx5_1")
	c.expect("a device is gone", gpu.InfiniBandPortDown, "mlx5_1/1")
	w.Write("/sys/class/infiniband/mlx5_0/ports/1/rate", "fast\n")
	c.expect("invalid rate", gpu.InfiniBandUnreadable, `"fast" is not a valid rate`)

	required := build(w, gpu.InfiniBand, func(o *gpu.InfiniBandOptions) { at(o); o.Ports, o.MinRate = 2, 400 })
	up("mlx5_0")
	required.expect("one of two", gpu.InfiniBandPortsMissing, "1 of 2 ports are active; down or too slow: mlx5_2/1 (Polling)")
	up("mlx5_2")
	required.expect("two", "OK", "")
	writePort(w.Host, "mlx5_2", "4: ACTIVE", "5: LinkUp", "200 Gb/sec (2X NDR)")
	required.expect("one is too slow", gpu.InfiniBandPortsMissing, "1 of 2 ports are active; down or too slow: mlx5_2/1 (LinkUp)")
	w.Remove("/sys/class/infiniband")
	required.expect("all are gone", gpu.InfiniBandDevicesMissing, "0 of 2 ports are active")
}

func TestRequiredPortCountsOnlyAfterBeingActive(t *testing.T) {
	w := newFixture(t, fakenvml.NewHost(t))
	c := build(w, gpu.InfiniBand, func(o *gpu.InfiniBandOptions) { o.Ports = 2 })
	writePort(w.Host, "mlx5_0", "4: ACTIVE", "5: LinkUp", "400 Gb/sec (4X NDR)")
	c.expect("first run", gpu.InfiniBandPortsMissing, "1 of 2 ports are active")
	writePort(w.Host, "mlx5_1", "4: ACTIVE", "5: LinkUp", "400 Gb/sec (4X NDR)")
	c.expect("both are active", "OK", "")
	writePort(w.Host, "mlx5_1", "1: DOWN", "2: Polling", "400 Gb/sec (4X NDR)")
	c.expect("one has just gone down", "OK", "")
}

func TestUnreadablePortDoesNotAffectOthers(t *testing.T) {
	w := newFixture(t, fakenvml.NewHost(t))
	c := build(w, gpu.InfiniBand, func(o *gpu.InfiniBandOptions) { o.Ports, o.DropAfter = 1, 0 })
	writePort(w.Host, "mlx5_0", "4: ACTIVE", "5: LinkUp", "400 Gb/sec (4X NDR)")
	writePort(w.Host, "mlx5_1", "1: DOWN", "3: Disabled", "")
	w.Remove("/sys/class/infiniband/mlx5_1/ports/1/rate")
	w.Write("/sys/class/infiniband/mlx5_1/ports/1/rate/unreadable", "")
	c.expect("a port without a cable has no readable rate", "OK", "")
	w.Remove("/sys/class/infiniband/mlx5_1/ports")
	c.expect("a device disappears while it is read", "OK", "")
}

func TestUnparsablePortStateIsUnknown(t *testing.T) {
	w := newFixture(t, fakenvml.NewHost(t))
	writePort(w.Host, "mlx5_0", "4: ACTIVE", "5: LinkUp", "400 Gb/sec (4X NDR)")
	writePort(w.Host, "mlx5_1", "", "5: LinkUp", "400 Gb/sec (4X NDR)")
	build[gpu.InfiniBandOptions](w, gpu.InfiniBand, nil).expect("an empty state", gpu.InfiniBandUnreadable, "mlx5_1/ports/1/state")
}
