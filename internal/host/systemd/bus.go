package systemd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
)

// SocketPath is the host path of the system bus socket.
const SocketPath = "/run/dbus/system_bus_socket"

// RunningPath exists on a host whose init is systemd. See sd_booted(3).
const RunningPath = "/run/systemd/system"

// callTimeout limits every connection attempt and every call to systemd or logind, regardless of the caller's context,
// so that a hung daemon cannot block a caller forever. It is the default of libdbus.
const callTimeout = 25 * time.Second

// Bus is a connection to systemd that connects on demand and reconnects after a failure.
type Bus struct {
	socket string
	// withTimeout is withCallTimeout, except in tests.
	withTimeout func(context.Context) (context.Context, context.CancelFunc)

	dialing chan struct{} // semaphore that allows one dial at a time; holds a token when free
	mu      sync.Mutex
	conn    *dbus.Conn
}

// NewBus returns a Bus for a socket in this process's file system. It does not connect yet.
func NewBus(socket string) *Bus {
	b := &Bus{socket: socket, withTimeout: withCallTimeout, dialing: make(chan struct{}, 1)}
	b.dialing <- struct{}{}
	return b
}

// Close closes the connection, if there is one.
func (b *Bus) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.conn != nil {
		b.conn.Close()
		b.conn = nil
	}
}

// Reachable queries systemd's state and returns nil for any response, including degraded and starting. It returns when
// ctx is done, even if systemd hangs.
func (b *Bus) Reachable(ctx context.Context) error {
	ctx, cancel := b.withTimeout(ctx)
	defer cancel()
	conn, err := b.connection(ctx)
	if err != nil {
		return err
	}
	if _, err := conn.SystemStateContext(ctx); err != nil {
		return b.handleCallError(conn, "get its state", err)
	}
	return nil
}

// IsDenied reports whether the bus has denied access, as the SELinux policy of Bottlerocket does.
func IsDenied(err error) bool {
	reply, isReply := errors.AsType[godbus.Error](err)
	return errors.Is(err, fs.ErrPermission) || isReply && reply.Name == "org.freedesktop.DBus.Error.AccessDenied"
}

// IsOutOfReach reports whether an error shows that the host offers the agent no bus, and not that its bus is down.
func IsOutOfReach(host *hostfs.Root, err error) bool {
	return IsDenied(err) || errors.Is(err, fs.ErrNotExist) && host != nil && !hostlayout.HasDBus(host)
}

// withCallTimeout returns the context for one call, including any connection attempt.
func withCallTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, callTimeout)
}

func (b *Bus) connection(ctx context.Context) (*dbus.Conn, error) {
	select {
	case <-b.dialing:
		defer func() { b.dialing <- struct{}{} }()
	case <-ctx.Done():
		return nil, fmt.Errorf("connect to systemd over %s: %w", b.socket, ctx.Err())
	}
	b.mu.Lock()
	conn := b.conn
	b.mu.Unlock()
	if conn != nil && conn.Connected() {
		return conn, nil
	}
	conn, err := dial(ctx, b.socket)
	if err != nil {
		return nil, fmt.Errorf("connect to systemd over %s: %w", b.socket, err)
	}
	b.mu.Lock()
	b.conn = conn
	b.mu.Unlock()
	return conn, nil
}

// dial opens a go-systemd connection.
func dial(ctx context.Context, socket string) (*dbus.Conn, error) {
	return connectWithContext(ctx, func(connCtx context.Context) (*dbus.Conn, error) {
		return dbus.NewConnection(func() (*godbus.Conn, error) { return open(connCtx, socket) })
	}, (*dbus.Conn).Close)
}

// connect opens a plain connection to the bus.
func connect(ctx context.Context, socket string) (*godbus.Conn, error) {
	return connectWithContext(ctx, func(connCtx context.Context) (*godbus.Conn, error) {
		return open(connCtx, socket)
	}, func(c *godbus.Conn) { _ = c.Close() })
}

// open connects and authenticates. It blocks until the peer responds or connCtx is done. The connection is closed when
// connCtx is done.
func open(connCtx context.Context, socket string) (*godbus.Conn, error) {
	bus, err := godbus.Dial("unix:path="+godbus.EscapeBusAddressValue(socket), godbus.WithContext(connCtx))
	if err != nil {
		return nil, err
	}
	if err := bus.Auth([]godbus.Auth{godbus.AuthExternal(strconv.Itoa(os.Getuid()))}); err != nil {
		return nil, errors.Join(err, bus.Close())
	}
	if err := bus.Hello(); err != nil {
		return nil, errors.Join(err, bus.Close())
	}
	return bus, nil
}

// connectWithContext establishes a connection. ctx limits only the attempt, not the connection's lifetime.
func connectWithContext[C any](ctx context.Context, establish func(connCtx context.Context) (C, error), abandon func(C)) (C, error) {
	connCtx, end := context.WithCancel(context.WithoutCancel(ctx))
	keep := context.AfterFunc(ctx, end) // unblocks calls that take no context
	conn, err := establish(connCtx)
	if !keep() { // ctx was done first, which caused any later error
		if err == nil {
			abandon(conn)
		}
		err = ctx.Err()
	}
	if err != nil {
		end()
		var none C
		return none, err
	}
	return conn, nil
}

// dropConnection closes an unresponsive connection, so that the next call reconnects.
func (b *Bus) dropConnection(conn *dbus.Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.conn == conn {
		b.conn = nil
	}
	conn.Close()
}

// SocketOf returns the path of the host's D-Bus system socket in this process's file system.
func SocketOf(host *hostfs.Root, getenv func(string) string) string {
	if path, ok := strings.CutPrefix(getenv("DBUS_SYSTEM_BUS_ADDRESS"), "unix:path="); ok {
		return path
	}
	return host.Path(SocketPath)
}

// RunsOn reports whether the host's init system is systemd.
func RunsOn(host *hostfs.Root) bool {
	_, err := host.Stat(RunningPath)
	return !errors.Is(err, fs.ErrNotExist)
}
