package systemd_test

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	godbus "github.com/godbus/dbus/v5"

	"github.com/fettle-dev/fettle/internal/host/systemd"
)

// busWithHungServices starts a fake bus that accepts every client, but on which no service responds. The time of the
// returned client is up when its first call reaches a service, however long it took to connect.
func busWithHungServices(t *testing.T) *systemd.Bus {
	t.Helper()
	expired := make(chan struct{})
	expire := sync.OnceFunc(func() { close(expired) })
	socket := filepath.Join(t.TempDir(), "bus")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			t.Cleanup(func() { conn.Close() })
			go serveBusOnly(conn, expire)
		}
	}()
	return systemd.NewBus(socket).SetTimeout(func(context.Context) (context.Context, context.CancelFunc) {
		return manualDeadline(expired), func() {}
	})
}

// manualDeadline is a context whose deadline passes when the channel is closed.
type manualDeadline <-chan struct{}

func (d manualDeadline) Deadline() (time.Time, bool) { return time.Time{}, false }
func (d manualDeadline) Value(any) any               { return nil }
func (d manualDeadline) Done() <-chan struct{}       { return d }

func (d manualDeadline) Err() error {
	select {
	case <-d:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

// clientOfHungBus returns a client that never gets a connection.
func clientOfHungBus(t *testing.T) *systemd.Bus {
	t.Helper()
	return systemd.NewBus(hungBus(t)).SetTimeout(func(ctx context.Context) (context.Context, context.CancelFunc) {
		return context.WithTimeout(ctx, 200*time.Millisecond)
	})
}

// serveBusOnly authenticates a client and then replies only to calls to the bus itself. See "Authentication Protocol"
// in the D-Bus Specification.
func serveBusOnly(conn net.Conn, onIgnored func()) {
	in := bufio.NewReader(conn)
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		reply := ""
		switch line = strings.Trim(line, "\x00\r\n"); {
		case line == "AUTH":
			reply = "REJECTED EXTERNAL\r\n"
		case strings.HasPrefix(line, "AUTH"):
			reply = "OK 0123456789abcdef0123456789abcdef\r\n"
		case line == "NEGOTIATE_UNIX_FD":
			reply = "AGREE_UNIX_FD\r\n"
		}
		if _, err := conn.Write([]byte(reply)); err != nil {
			return
		}
		if line == "BEGIN" {
			break
		}
	}
	for {
		call, err := godbus.DecodeMessage(in)
		if err != nil {
			return
		}
		if call.Headers[godbus.FieldDestination].Value() != "org.freedesktop.DBus" {
			onIgnored()
			continue
		}
		reply := godbus.Message{Type: godbus.TypeMethodReply, Headers: map[godbus.HeaderField]godbus.Variant{godbus.FieldReplySerial: godbus.MakeVariant(call.Serial())}}
		if call.Headers[godbus.FieldMember].Value() == "Hello" {
			reply.Body, reply.Headers[godbus.FieldSignature] = []any{":1.1"}, godbus.MakeVariant(godbus.SignatureOf(""))
		}
		if err := reply.EncodeTo(conn, binary.LittleEndian); err != nil {
			return
		}
	}
}

// If systemd, logind or the bus hangs, every call times out even without a caller's deadline. The error names the call.
func TestEveryCallTimesOut(t *testing.T) {
	calls := map[string]func(context.Context, *systemd.Bus) error{
		"get its state":          func(ctx context.Context, b *systemd.Bus) error { return b.Reachable(ctx) },
		"list units":             func(ctx context.Context, b *systemd.Bus) error { _, err := b.Units(ctx, "a.service"); return err },
		"list failed units":      func(ctx context.Context, b *systemd.Bus) error { _, err := b.FailedUnits(ctx); return err },
		"list units matching a*": func(ctx context.Context, b *systemd.Bus) error { _, err := b.UnitsLike(ctx, "a*"); return err },
		"get its start time":     func(ctx context.Context, b *systemd.Bus) error { _, err := b.UserspaceID(ctx); return err },
		"get NRestarts of a.service": func(ctx context.Context, b *systemd.Bus) error {
			_, err := b.Property(ctx, "a.service", systemd.ServiceInterface, "NRestarts")
			return err
		},
		"launch a.service": func(ctx context.Context, b *systemd.Bus) error {
			_, err := b.Launch(ctx, systemd.Service{Name: "a.service", Argv: []string{"/bin/true"}})
			return err
		},
		"launch b.service": func(ctx context.Context, b *systemd.Bus) error {
			ctx, cancel := context.WithTimeout(ctx, time.Hour)
			defer cancel()
			_, err := b.Try(ctx, "b.service", "/bin/true")
			return err
		},
		"stop a.service":                func(ctx context.Context, b *systemd.Bus) error { return b.Stop(ctx, "a.service") },
		"reset a.service":               func(ctx context.Context, b *systemd.Bus) error { return b.Clear(ctx, "a.service") },
		"request reboot from logind":    func(ctx context.Context, b *systemd.Bus) error { return b.Reboot(ctx) },
		"call systemd to get its state": func(ctx context.Context, b *systemd.Bus) error { _, err := b.ShuttingDown(ctx); return err },
		"inhibit shutdown":              func(ctx context.Context, b *systemd.Bus) error { _, err := b.HoldOffShutdown(ctx, "test"); return err },
	}
	for of, bus := range map[string]struct {
		client func(*testing.T) *systemd.Bus
		names  bool // the error must name the call
	}{
		"systemd": {busWithHungServices, true},
		"the bus": {clientOfHungBus, false},
	} {
		for action, call := range calls {
			b := bus.client(t) // the name of the subtest could make the socket's path too long
			t.Run(of+" hangs: "+action, func(t *testing.T) {
				t.Parallel()
				defer b.Close()
				ended := make(chan error, 1)
				go func() { ended <- call(t.Context(), b) }()
				select {
				case err := <-ended:
					if !errors.Is(err, context.DeadlineExceeded) || bus.names && !strings.Contains(err.Error(), action) {
						t.Errorf("%v", err)
					}
				case <-time.After(time.Minute):
					t.Error("the call did not time out")
				}
			})
		}
	}
}

func TestDefaultCallTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := systemd.NewBus("unused").CallContext(t.Context())
		defer cancel()
		if deadline, _ := ctx.Deadline(); time.Until(deadline) != 25*time.Second {
			t.Errorf("a call may take %s, want 25s", time.Until(deadline))
		}
	})
}
