package gpu_test

import (
	"context"
	"log/slog"
	"net"
	"path/filepath"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	runtimev1 "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/fettle-dev/fettle/internal/gpunames"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
)

// draHost is a GPU node whose agent starts again for each expectation. The names of its tests are short, because they are part of the
// sockets' paths.
type draHost struct {
	*fixture
	stateDir string
}

func newDRAHost(t *testing.T) draHost {
	h := draHost{newNVMLFixture(t, 550).fixture, t.TempDir()}
	h.env.Sockets = unixgrpc.New()
	t.Cleanup(h.env.Sockets.Close)
	h.Write("/var/lib/kubelet/device-plugins/kubelet_internal_checkpoint", "{}")
	h.Write("/proc/7/comm", "kubelet\n")
	h.Write("/proc/7/cmdline", "kubelet\x00--root-dir=/k\x00--container-runtime-endpoint=unix:///cri.sock\x00")
	return h
}

func (h draHost) start(driver string) net.Listener {
	h.Write("/k/plugins/"+driver+"/checkpoint.json", "{}")
	return listen(h.t, filepath.Join(h.Dir, "k/plugins", driver, "dra.sock"))
}

func crash(l net.Listener) {
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	l.Close()
}

func (h draHost) expect(what string, offer health.DRA, reason, message string) {
	h.t.Helper()
	h.env.Inventory = inventory.Open(h.stateDir, h.env.Host, slog.New(slog.DiscardHandler))
	if got := gpu.NewDRA(h.env).Offer(h.t.Context()); got != offer {
		h.t.Errorf("%s: got the offer %+v, want %+v", what, got, offer)
	}
	build[gpu.PluginOptions](h.fixture, gpu.DevicePlugin, nil).expect(what, reason, message)
}

var offering, stopped = health.DRA{Offering: gpunames.NVIDIADriver}, health.DRA{Stopped: gpunames.NVIDIADriver}

func TestDRA(t *testing.T) {
	h := newDRAHost(t)
	h.Write("/k/plugins/gpu.nvidia.com/checkpoint.json", "{}")
	h.expect("only a directory", health.DRA{}, gpu.DevicePluginMissing, "no DRA driver")
	driver := h.start(gpunames.NVIDIADriver)
	h.expect("the driver runs", offering, "OK", "gpu.nvidia.com is listening")
	driver.Close()
	h.expect("it has removed its socket", stopped, gpu.DevicePluginDown, "/k/plugins/gpu.nvidia.com")
	plugin := listen(t, filepath.Join(h.Dir, "var/lib/kubelet/device-plugins/nvidia-gpu.sock"))
	h.expect("a device plugin has replaced it", stopped, "OK", "the device plugin is listening")
	crash(plugin)
	driver = h.start(gpunames.NVIDIADriver)
	h.expect("it has replaced a device plugin", offering, "OK", "gpu.nvidia.com is listening")
	h.Remove("/var/lib/kubelet/device-plugins/nvidia-gpu.sock")
	crash(driver)
	h.expect("it has crashed", stopped, gpu.DevicePluginDown, "gpu.nvidia.com")
	h.Remove("/k/plugins/gpu.nvidia.com")
	h.expect("its directory is removed", health.DRA{}, gpu.DevicePluginMissing, "")
}

func TestCD(t *testing.T) {
	h := newDRAHost(t)
	domains := h.start(gpunames.ComputeDomainDriver)
	h.expect("ComputeDomains offer no GPUs", health.DRA{}, gpu.DevicePluginMissing, "")
	h.start(gpunames.NVIDIADriver)
	h.expect("both drivers run", offering, "OK", "")
	domains.Close()
	h.expect("that of ComputeDomains has stopped", offering, gpu.ComputeDomainDriverDown, "/k/plugins/compute-domain.nvidia.com")
	h.stateDir = t.TempDir()
	h.expect("only its directory is known", offering, "OK", "")
}

type settingsRuntime struct {
	runtimev1.UnimplementedRuntimeServiceServer
	config atomic.Value
}

func (r *settingsRuntime) Status(_ context.Context, request *runtimev1.StatusRequest) (*runtimev1.StatusResponse, error) {
	if !request.GetVerbose() {
		return &runtimev1.StatusResponse{}, nil
	}
	return &runtimev1.StatusResponse{Info: map[string]string{"config": r.config.Load().(string)}}, nil
}

func TestCDI(t *testing.T) {
	h := newDRAHost(t)
	runtime, server := &settingsRuntime{}, grpc.NewServer()
	runtimev1.RegisterRuntimeServiceServer(server, runtime)
	go server.Serve(listen(t, filepath.Join(h.Dir, "cri.sock")))
	t.Cleanup(server.Stop)
	runtime.config.Store(`{"enableCDI":false}`)
	h.expect("without DRA", health.DRA{}, gpu.DevicePluginMissing, "")
	h.start(gpunames.NVIDIADriver)
	for _, on := range []string{`{"enableCDI":true}`, `{"enableCDI":null}`, `{"cdiSpecDirs":[]}`, "", "no JSON"} {
		runtime.config.Store(on)
		h.expect(on, offering, "OK", "")
	}
	runtime.config.Store(`{"enableCDI":false}`)
	h.expect("CDI is off", stopped, gpu.CDIDisabled, "enableCDI: false")
	drivers := gpu.NewDRA(h.env)
	drivers.Offer(t.Context())
	server.Stop()
	if got := drivers.Offer(t.Context()); got != stopped {
		t.Errorf("while the runtime restarts: got %+v", got)
	}
}
