package runtime

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	runtimev1 "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
)

// CRI is a client for the container runtime's socket that the kubelet uses. It locates the socket on every call, so it
// finds a newly installed runtime. It is safe for concurrent use.
type CRI struct {
	host        *hostfs.Root
	connections *unixgrpc.Connections
	endpoint    string
	// lastSocket is the socket of the last successful call. Once a runtime has responded, it is expected to exist,
	// because some runtimes remove their socket when they stop.
	lastSocket atomic.Pointer[string]
	// baselines stores lastSocket, or is nil.
	baselines *baselines.Store
}

// criClient calls both services of the CRI over one connection.
type criClient struct {
	runtimev1.RuntimeServiceClient
	runtimev1.ImageServiceClient
}

// socketBaseline is the key of lastSocket in the baselines. No check can have this name.
const socketBaseline = "runtime/socket"

// NewCRI returns a client for an endpoint such as unix:///run/containerd/containerd.sock. An empty endpoint is
// discovered by locate. The client connects on first use and never closes the shared connections.
func NewCRI(host *hostfs.Root, connections *unixgrpc.Connections, endpoint string) *CRI {
	return &CRI{host: host, connections: connections, endpoint: endpoint}
}

// persist keeps the last socket in a store, so that an agent that restarts while the runtime is down still expects it.
func (c *CRI) persist(store *baselines.Store) {
	var socket string
	if store.Load(socketBaseline, &socket); socket != "" {
		c.lastSocket.Store(&socket)
	}
	c.baselines = store
}

// ErrNoRuntime means that the host has no CRI runtime and is not expected to have one.
var ErrNoRuntime = errors.New("no container runtime is configured or found")

// Reachable returns nil if the Status call succeeds, whatever conditions it reports, and ErrNoRuntime if the host has
// no runtime. Other errors describe the failure without numbers that change between calls. It returns when ctx is done
// at the latest.
func (c *CRI) Reachable(ctx context.Context) error {
	_, err := c.status(ctx)
	return err
}

// callError describes a failed CRI call.
type callError struct {
	// socket is the host path, or empty if no socket was found.
	socket string
	// canceled is true if the caller canceled the context.
	canceled bool
	// connectErr is the connection error, or nil if a connection was established.
	connectErr error
	// grpcStatus is the error as reported by gRPC.
	grpcStatus *status.Status
}

func (f *callError) Error() string { return callErrorResult(f).Message }

// status returns the runtime's conditions. The error is ErrNoRuntime or a *callError.
func (c *CRI) status(ctx context.Context) (*runtimev1.RuntimeStatus, error) {
	var got *runtimev1.StatusResponse
	err := c.call(ctx, func(client criClient) (err error) {
		got, err = client.Status(ctx, &runtimev1.StatusRequest{})
		return err
	})
	return got.GetStatus(), err
}

// CDIDisabled reports whether the runtime ignores the devices that DRA drivers prepare. Only some versions of containerd have the
// switch. Its errors are the same as those of Reachable.
func (c *CRI) CDIDisabled(ctx context.Context) (bool, error) {
	var got *runtimev1.StatusResponse
	err := c.call(ctx, func(client criClient) (err error) {
		got, err = client.Status(ctx, &runtimev1.StatusRequest{Verbose: true})
		return err
	})
	settings := struct {
		EnableCDI bool `json:"enableCDI"`
	}{EnableCDI: true}
	_ = json.Unmarshal([]byte(got.GetInfo()["config"]), &settings) // each runtime has its own format, or none
	return !settings.EnableCDI, err
}

// version returns the runtime's name and version. Its errors are the same as those of status.
func (c *CRI) version(ctx context.Context) (*runtimev1.VersionResponse, error) {
	var got *runtimev1.VersionResponse
	err := c.call(ctx, func(client criClient) (err error) {
		got, err = client.Version(ctx, &runtimev1.VersionRequest{})
		return err
	})
	return got, err
}

func (c *CRI) call(ctx context.Context, do func(criClient) error) error {
	at, err := c.locate()
	switch {
	case err != nil:
		return &callError{connectErr: err}
	case at.socket == "" && !at.expected:
		return ErrNoRuntime
	case at.socket == "":
		return &callError{}
	}
	f := c.callAt(ctx, at.socket, do)
	if f == nil {
		return nil
	}
	// A guessed socket may be left over from another runtime, so try the alternatives. A socket that has responded
	// before is not stale, and its failure counts.
	if lastSocket := c.lastSocket.Load(); lastSocket == nil || *lastSocket != at.socket {
		for _, socket := range at.alternatives {
			if c.networkReadyAt(ctx, socket) && c.callAt(ctx, socket, do) == nil {
				return nil
			}
		}
	}
	if f.grpcStatus.Code() == codes.Unimplemented && !at.expected {
		return ErrNoRuntime // e.g. containerd as installed by Docker
	}
	return f
}

// callAt makes a call on one socket and records the socket if the call succeeds.
func (c *CRI) callAt(ctx context.Context, socket string, do func(criClient) error) *callError {
	f := c.send(ctx, socket, do)
	if f == nil {
		c.lastSocket.Store(&socket)
		c.baselines.Save(socketBaseline, socket)
	}
	return f
}

func (c *CRI) send(ctx context.Context, socket string, do func(criClient) error) *callError {
	path, err := c.host.Resolve(socket)
	if err != nil {
		return &callError{socket: socket, connectErr: err}
	}
	connectErr, err := c.connections.Call(c.host.Path(path), func(conn grpc.ClientConnInterface) error {
		return do(criClient{runtimev1.NewRuntimeServiceClient(conn), runtimev1.NewImageServiceClient(conn)})
	})
	if err == nil {
		return nil
	}
	return &callError{socket: socket, connectErr: connectErr, grpcStatus: status.Convert(err), canceled: errors.Is(ctx.Err(), context.Canceled)}
}

func (c *CRI) networkReadyAt(ctx context.Context, socket string) bool {
	var got *runtimev1.StatusResponse
	f := c.send(ctx, socket, func(client criClient) (err error) {
		got, err = client.Status(ctx, &runtimev1.StatusRequest{})
		return err
	})
	return f == nil && findCondition(got.GetStatus(), runtimev1.NetworkReady).GetStatus()
}

// NetworkReady returns the runtime's NetworkReady condition and the socket that responded. Its errors are the same as
// those of Reachable.
func (c *CRI) NetworkReady(ctx context.Context) (ready bool, socket string, err error) {
	got, err := c.status(ctx)
	if err != nil {
		return false, "", err
	}
	return findCondition(got, runtimev1.NetworkReady).GetStatus(), *c.lastSocket.Load(), nil
}

func (c *CRI) locate() (endpoint, error) {
	at, err := locate(c.host, c.endpoint)
	lastSocket := c.lastSocket.Load()
	if lastSocket == nil {
		return at, err
	}
	if err == nil && at.socket == "" {
		at.socket = *lastSocket
	}
	at.expected = true
	return at, err
}
