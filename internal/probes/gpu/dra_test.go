package gpu_test

import (
	"net"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

func TestDRA(t *testing.T) { // the name is part of the socket's path, whose length is limited
	const dir = "/var/lib/kubelet/plugins/gpu.nvidia.com/"
	f := newFixture(t, fakenvml.NewDGX(t, "550.54.15"))
	f.Write(dir+"checkpoint.json", "{}")
	socket, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(f.Dir, dir, "dra.sock")})
	if err != nil {
		t.Fatal(err)
	}
	socket.SetUnlinkOnClose(false)
	if got := gpu.RunningDRADriver(t.Context(), f.env.Host); got != "gpu.nvidia.com" {
		t.Errorf("got %q for a running driver", got)
	}
	socket.Close()
	if got := gpu.RunningDRADriver(t.Context(), f.env.Host); got != "" {
		t.Errorf("got %q after a crash", got)
	}
}
