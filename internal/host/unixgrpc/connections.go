// Package unixgrpc caches gRPC connections to Unix sockets, one per socket, shared by all callers. It does not depend
// on any particular service.
package unixgrpc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
)

const (
	// maxResponse is the maximum size of a response, in bytes.
	maxResponse = 256 << 10
	// idleTimeout is the time without calls after which a connection is closed. Callers typically call about once a
	// minute.
	idleTimeout = 10 * time.Minute
)

// LargeResponse is the option for a list that grows with the pods or the devices of a node. That of the sandboxes has all annotations.
var LargeResponse = grpc.MaxCallRecvMsgSize(8 << 20)

// Connections reuses connections across calls, which needs less memory than one per call. A failed call drops its
// connection, because gRPC would keep reconnecting in the background and delay the next call by its backoff. It is safe
// for concurrent use.
type Connections struct {
	mu       sync.Mutex
	bySocket map[string]*sharedConn
	watchers sync.Map // the keys are of type *func()
}

// New returns an empty connection cache.
func New() *Connections { return &Connections{bySocket: map[string]*sharedConn{}} }

// Call runs do with the connection to a socket in this process's file system. The connection is dialed on first use.
// err is the result of do. If dialing failed, dialErr is the cause, which gRPC reports only as text.
func (c *Connections) Call(socket string, do func(grpc.ClientConnInterface) error) (dialErr, err error) {
	l := c.acquire(socket)
	err = do(l)
	if err != nil {
		dialErr = l.dialError()
	}
	c.release(l, err != nil)
	return dialErr, err
}

// Close closes all connections. A connection in use is closed when its calls finish. Later calls open new connections.
func (c *Connections) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range c.bySocket {
		c.drop(l)
	}
}

func (c *Connections) acquire(socket string) *sharedConn {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.bySocket[socket]
	if l == nil {
		l = newSharedConn(socket, c.lost)
		c.bySocket[socket] = l
	}
	l.users++
	return l
}

func (c *Connections) release(l *sharedConn, broken bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l.users--
	if broken || c.bySocket[l.socket] != l {
		c.drop(l)
	}
}

// drop removes a connection from the cache. Its last user closes it, because other calls may still succeed.
func (c *Connections) drop(l *sharedConn) {
	if c.bySocket[l.socket] == l {
		delete(c.bySocket, l.socket)
	}
	if l.users == 0 {
		_ = l.Close() // the connection is discarded either way
	}
}

// sharedConn is a reference-counted connection that records its last dial error.
type sharedConn struct {
	*grpc.ClientConn
	socket      string
	lost        func()
	lastDialErr atomic.Pointer[error]
	users       int // guarded by Connections.mu
}

func newSharedConn(socket string, lost func()) *sharedConn {
	l := &sharedConn{socket: socket, lost: lost}
	conn, err := grpc.NewClient("passthrough:///socket",
		grpc.WithTransportCredentials(insecure.NewCredentials()), // the socket is protected by its file permissions
		grpc.WithContextDialer(l.dial),
		grpc.WithAuthority("localhost"),
		grpc.WithDisableServiceConfig(), grpc.WithDisableRetry(), grpc.WithNoProxy(),
		// By default, a server that is too busy for a handshake within 20 seconds fails the call before its deadline.
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: idleTimeout}),
		grpc.WithIdleTimeout(idleTimeout),
		grpc.WithReadBufferSize(0), grpc.WithWriteBufferSize(0),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxResponse)),
	)
	if err != nil {
		panic(fmt.Sprintf("unixgrpc: invalid gRPC options: %v", err)) // the options are constants
	}
	l.ClientConn = conn
	return l
}

func (c *sharedConn) dial(ctx context.Context, _ string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", c.socket)
	if err != nil {
		c.lastDialErr.Store(&err)
		return nil, err
	}
	c.lastDialErr.Store(nil)
	return watchedConn{conn, c.lost}, nil
}

// dialError returns the error of the last dial, unwrapped to its errno if it has one. It returns nil if the last dial
// did not fail.
func (c *sharedConn) dialError() error {
	failed := c.lastDialErr.Load()
	if failed == nil {
		return nil
	}
	if errno, ok := errors.AsType[syscall.Errno](*failed); ok {
		return errno
	}
	return *failed
}
