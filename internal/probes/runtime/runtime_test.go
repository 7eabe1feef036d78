package runtime_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	runtimev1 "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/test/scratch"
)

// host is a directory that serves as a host root. Its path is short, because it contains Unix sockets.
type host struct {
	t    *testing.T
	dir  string
	root *hostfs.Root
	// sockets are the connections that its probes share.
	sockets *unixgrpc.Connections
}

func newHost(t *testing.T) host {
	t.Helper()
	tempDir, err := scratch.New("runtime")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := tempDir.Remove(); err != nil {
			t.Error(err)
		}
	})
	root, err := hostfs.Open(tempDir.Path())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { root.Close() })
	sockets := unixgrpc.New()
	t.Cleanup(sockets.Close)
	return host{t: t, dir: tempDir.Path(), root: root, sockets: sockets}
}

// path creates the parent directories of a host path and returns the path as seen by this process.
func (h host) path(p string) string {
	h.t.Helper()
	full := filepath.Join(h.dir, p)
	if err := os.MkdirAll(filepath.Dir(full), 0o755); err != nil {
		h.t.Fatal(err)
	}
	return full
}

func (h host) write(p, text string) {
	h.t.Helper()
	if err := os.WriteFile(h.path(p), []byte(text), 0o644); err != nil {
		h.t.Fatal(err)
	}
}

func (h host) listen(p string) net.Listener {
	h.t.Helper()
	l, err := net.Listen("unix", h.path(p))
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { l.Close() })
	return l
}

// build creates a probe of the given kind for this host. set may modify the default options.
func build[Options any](h host, kind probes.Kind, set func(*Options)) probes.Probe {
	h.t.Helper()
	options := kind.NewOptions()
	if set != nil {
		set(options.(*Options))
	}
	return kind.Build(probes.Env{Host: h.root, Sockets: h.sockets, Getenv: os.Getenv}, options)
}

// longTimeout is the timeout for runs that are expected to complete.
const longTimeout = time.Minute

func runProbe(t *testing.T, p probes.Probe, timeout time.Duration) health.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	return p.Run(ctx)
}

func expect(t *testing.T, got health.Result, verdict health.Verdict, reason, message string, subjects ...string) {
	t.Helper()
	if want := (health.Result{Verdict: verdict, Reason: reason, Message: message, Subjects: health.NewSubjects(subjects...)}); got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// fakeRuntime replays the recorded responses of a real runtime.
type fakeRuntime struct {
	runtimev1.UnimplementedRuntimeServiceServer
	version *runtimev1.VersionResponse
	status  *runtimev1.StatusResponse
	err     error         // returned by Status
	hangs   chan struct{} // if set, Status blocks on it
}

func (a *fakeRuntime) Version(context.Context, *runtimev1.VersionRequest) (*runtimev1.VersionResponse, error) {
	return a.version, nil
}

func (a *fakeRuntime) Status(ctx context.Context, _ *runtimev1.StatusRequest) (*runtimev1.StatusResponse, error) {
	if a.hangs != nil {
		select {
		case <-a.hangs:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return a.status, a.err
}

// loadRuntime returns a fakeRuntime with the responses recorded in testdata.
func loadRuntime(t *testing.T, name string) *fakeRuntime {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("testdata", name+".json"))
	if err != nil {
		t.Fatal(err)
	}
	var parts struct{ Version, Status json.RawMessage }
	decoder := json.NewDecoder(bytes.NewReader(content))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&parts); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	a := &fakeRuntime{version: &runtimev1.VersionResponse{}, status: &runtimev1.StatusResponse{}}
	if err := protojson.Unmarshal(parts.Version, a.version); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	if err := protojson.Unmarshal(parts.Status, a.status); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return a
}

// serve serves CRI on a host socket until stop is called or the test ends. If runtime is nil, it serves gRPC without
// CRI.
func (h host) serve(socket string, runtime runtimev1.RuntimeServiceServer) (stop func()) {
	h.t.Helper()
	server := grpc.NewServer()
	if runtime != nil {
		runtimev1.RegisterRuntimeServiceServer(server, runtime)
	}
	l := h.listen(socket)
	done := make(chan error, 1)
	go func() { done <- server.Serve(l) }()
	stop = func() {
		server.Stop()
		if err := <-done; err != nil && !errors.Is(err, grpc.ErrServerStopped) { // Serve may not have started yet
			h.t.Error(err)
		}
		done <- nil
	}
	h.t.Cleanup(stop)
	return stop
}
