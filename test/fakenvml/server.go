package fakenvml

import (
	"fmt"
	"testing"
)

// Server is a host with healthy PCIe GPUs, and with fakes of both libraries where a driver's package puts them.
type Server struct {
	*Host
	Library *Library
}

// NewServer returns a server with GPUs at the given addresses.
func NewServer(t testing.TB, addresses ...string) Server {
	t.Helper()
	const driver = "550.54.15"
	h := NewHost(t)
	h.Write("/etc/hostname", "gpu\n")
	lines := []string{fmt.Sprintf("count %d", len(addresses)), "driver " + driver}
	for i, address := range addresses {
		h.AddGPU(address)
		for _, line := range []string{
			"pci " + address, "ecc 1", "ecc.volatile 0", "ecc.aggregate 0", "remap.correctable 0", "remap.uncorrectable 0", "remap.pending 0",
			"remap.failed 0", "mig 0", "power 610000", "power.limit 700000",
		} {
			lines = append(lines, fmt.Sprintf("%d.%s", i, line))
		}
	}
	h.LoadDriver(driver)
	h.mkdir("/usr/lib64")
	l := &Library{t: t, dir: h.path("/usr/lib64"), Path: h.path("/usr/lib64/libnvidia-ml.so.1")}
	Compile(t, 550, l.Path)
	l.AddCUDA()
	l.Set(lines...)
	return Server{h, l}
}
