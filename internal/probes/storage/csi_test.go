package storage

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes"
)

// serveMethod serves one gRPC method that takes an empty request and responds with the encoded fields.
func serveMethod(t *testing.T, socket, service, method string, fields func() []byte) (stop func()) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(socket), 0o755); err != nil {
		t.Fatal(err)
	}
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	s.RegisterService(&grpc.ServiceDesc{ServiceName: service, HandlerType: (*any)(nil), Methods: []grpc.MethodDesc{{
		MethodName: method,
		Handler: func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			var request, response emptypb.Empty
			if err := decode(&request); err != nil {
				return nil, err
			}
			response.ProtoReflect().SetUnknown(fields())
			return &response, nil
		},
	}}}, struct{}{})
	go func() { _ = s.Serve(l) }() // returns when the server is stopped
	t.Cleanup(s.Stop)
	return s.Stop
}

func text(message []byte, field protowire.Number, value string) []byte {
	return protowire.AppendString(protowire.AppendTag(message, field, protowire.BytesType), value)
}

// register serves a registration socket, as node-driver-registrar does.
func register(t *testing.T, s sysfs, file, kind, name, endpoint string) (stop func()) {
	return serveMethod(t, filepath.Join(s.dir, "var/lib/kubelet/plugins_registry", file), "pluginregistration.Registration", "GetInfo", func() []byte {
		return text(text(text(text(nil, 1, kind), 2, name), 3, endpoint), 4, "1.0.0")
	})
}

func TestCSIDrivers(t *testing.T) {
	s := newSysfs(t)
	sockets := unixgrpc.New()
	defer sockets.Close()
	o := CSI.NewOptions().(*CSIOptions)
	p := CSI.Build(probes.Env{Host: s.host, Sockets: sockets}, o)
	const okMessage = "all CSI drivers are ready"
	s.expectRun(p, health.NotApplicable, health.ReasonNotApplicable, "no CSI driver has registered with a kubelet")
	register(t, s, "gpu.sock", "DevicePlugin", "example.com/gpu", "gpu.sock")
	s.expectRun(p, health.NotApplicable, health.ReasonNotApplicable, "no CSI driver has registered with a kubelet")

	var ready atomic.Value
	ready.Store([]byte{})
	const endpoint = "/var/lib/kubelet/plugins/disk.example.com/csi.sock"
	driver := func() (stop func()) {
		return serveMethod(t, filepath.Join(s.dir, endpoint), "csi.v1.Identity", "Probe", func() []byte { return ready.Load().([]byte) })
	}
	stop := driver()
	unregister := register(t, s, "disk.example.com-reg.sock", "CSIPlugin", "disk.example.com", endpoint)
	s.expectRun(p, health.OK, health.ReasonOK, okMessage) // a response without the ready field counts as ready
	readyField := func(value bool) []byte {
		inner := []byte{}
		if value {
			inner = protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), 1)
		}
		return protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), inner)
	}
	ready.Store(readyField(true))
	s.expectRun(p, health.OK, health.ReasonOK, okMessage)
	ready.Store(readyField(false))
	s.expectRun(p, health.Degraded, CSIDriverUnready, "disk.example.com: not ready")
	needed := CSI.NewOptions().(*CSIOptions)
	needed.Required = []string{"disk.example.com"}
	q := CSI.Build(probes.Env{Host: s.host, Sockets: sockets}, needed)
	s.expectRun(q, health.Fatal, CSIDriverFailed, "disk.example.com: not ready")
	ready.Store([]byte{0xff})
	s.expectRun(p, health.Degraded, CSIDriverUnready, p.Run(t.Context()).Message)
	ready.Store(readyField(true))
	s.expectRun(q, health.OK, health.ReasonOK, okMessage)

	stop()                                                    // the driver has stopped, but its registration socket still responds
	if r := q.Run(t.Context()); r.Reason != CSIDriverFailed { // the first run may still use the old connection
		t.Errorf("%+v", r)
	}
	s.expectRun(q, health.Fatal, CSIDriverFailed, "disk.example.com: no such file or directory")
	stop = driver()
	s.expectRun(q, health.OK, health.ReasonOK, okMessage)
	stop()
	unregister()
	s.expectRun(q, health.Fatal, CSIDriverMissing, "disk.example.com has not registered")
	s.expectRun(p, health.NotApplicable, health.ReasonNotApplicable, "no CSI driver has registered with a kubelet")

	// A stale socket left by the driver.
	stale, err := (&net.ListenConfig{}).Listen(t.Context(), "unix", filepath.Join(s.dir, "var/lib/kubelet/plugins_registry/disk.example.com-reg.sock"))
	if err != nil {
		t.Fatal(err)
	}
	stale.(*net.UnixListener).SetUnlinkOnClose(false)
	_ = stale.Close()
	if r := q.Run(t.Context()); r.Reason != CSIDriverFailed { // the first run may still use the old connection
		t.Errorf("%+v", r)
	}
	s.expectRun(q, health.Fatal, CSIDriverFailed, "disk.example.com: connection refused")
}

func TestHungCSIDriver(t *testing.T) {
	s := newSysfs(t)
	sockets := unixgrpc.New()
	defer sockets.Close()
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "unix", filepath.Join(s.dir, "hangs.sock"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	o := CSI.NewOptions().(*CSIOptions)
	o.Registry = "/"
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if r := CSI.Build(probes.Env{Host: s.host, Sockets: sockets}, o).Run(ctx); r.Verdict != health.Degraded || !strings.HasSuffix(r.Message, "request timed out") {
		t.Errorf("%+v", r)
	}
}

// Each driver gets the full timeout, so hung drivers do not affect the others.
func TestSlowCSIDrivers(t *testing.T) {
	s := newSysfs(t)
	sockets := unixgrpc.New()
	defer sockets.Close()
	const dir = "var/lib/kubelet/plugins_registry"
	register(t, s, "healthy-reg.sock", "CSIPlugin", "healthy.example.com", "/healthy.sock")
	serveMethod(t, filepath.Join(s.dir, "healthy.sock"), "csi.v1.Identity", "Probe", func() []byte { return nil })
	for _, name := range []string{"a", "z"} {
		l, err := (&net.ListenConfig{}).Listen(t.Context(), "unix", filepath.Join(s.dir, dir, name+"-reg.sock"))
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
	}
	o := CSI.NewOptions().(*CSIOptions)
	o.Required = []string{"healthy.example.com"}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	r := CSI.Build(probes.Env{Host: s.host, Sockets: sockets}, o).Run(ctx)
	if r.Reason != CSIDriverUnready || strings.Contains(r.Message, "healthy.example.com") || strings.Count(r.Message, "request timed out") != 2 {
		t.Errorf("%+v", r)
	}
}

func TestCSIDriversBelowAnotherKubeletRoot(t *testing.T) {
	s := newSysfs(t)
	s.set("proc/7", "comm", "kubelet", "cmdline", "kubelet\x00--root-dir=/k0s\x00")
	s.set("var/lib/kubelet/device-plugins", "kubelet.sock", "")
	s.set("k0s/plugins_registry", "disk-reg.sock", "not a socket")
	sockets := unixgrpc.New()
	defer sockets.Close()
	if got := CSI.Build(probes.Env{Host: s.host, Sockets: sockets}, CSI.NewOptions()).Run(t.Context()); got.Reason != CSIDriverUnready {
		t.Errorf("got %+v, want %s", got, CSIDriverUnready)
	}
}

func TestDRASocketIsNoCSIDriver(t *testing.T) {
	s := newSysfs(t)
	sockets := unixgrpc.New()
	defer sockets.Close()
	p := CSI.Build(probes.Env{Host: s.host, Sockets: sockets}, CSI.NewOptions())
	s.set("var/lib/kubelet/plugins/dra.net", "dra-71c2.sock", "")
	for _, left := range []string{"gpu.nvidia.com", "compute-domain.nvidia.com", "dra.net-71c2"} {
		s.set("var/lib/kubelet/plugins_registry", left+"-reg.sock", "")
	}
	s.expectRun(p, health.NotApplicable, health.ReasonNotApplicable, "no CSI driver has registered with a kubelet")
	s.set("var/lib/kubelet/plugins/dra.network", "csi.sock", "")
	s.set("var/lib/kubelet/plugins_registry", "dra.network-reg.sock", "")
	if got := p.Run(t.Context()); got.Reason != CSIDriverUnready || got.Subjects != "dra.network" {
		t.Errorf("for a CSI driver: got %+v", got)
	}
}
