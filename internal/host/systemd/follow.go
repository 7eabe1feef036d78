package systemd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"github.com/fettle-dev/fettle/internal/backoff"
)

// Backoff between attempts to subscribe. It doubles up to the maximum, and resets after a successful subscription.
const (
	initialBackoff = time.Second
	maxBackoff     = time.Minute
)

// subscribeTimeout limits one attempt to subscribe.
const subscribeTimeout = 10 * time.Second

// Follow calls changed whenever one of the units may have changed state. It also calls it after each subscription,
// because earlier changes were missed. If the bus or systemd restarts or is unreachable, Follow resubscribes with
// backoff. It returns when ctx is done.
//
// It uses a separate connection, because match rules belong to a connection and the one for calls may be replaced. The
// bus forwards only the signals of these units, so other activity on the host costs nothing. changed is called from one
// goroutine and must not block.
func (b *Bus) Follow(ctx context.Context, units []string, changed func()) {
	resubscribe(ctx, func() bool { return b.followOnce(ctx, units, changed) })
}

// resubscribe calls once with backoff until ctx is done. once runs until its subscription is lost, and reports whether
// it subscribed.
func resubscribe(ctx context.Context, once func() (subscribed bool)) {
	for delays := backoff.Doubling(initialBackoff, maxBackoff); ctx.Err() == nil; {
		if once() {
			delays = backoff.Doubling(initialBackoff, maxBackoff)
		}
		backoff.Sleep(ctx, delays.Step())
	}
}

// followOnce handles signals until the subscription is lost. It reports whether it subscribed.
func (b *Bus) followOnce(ctx context.Context, units []string, changed func()) (subscribed bool) {
	callCtx, cancel := context.WithTimeout(ctx, subscribeTimeout)
	defer cancel()
	conn, err := connect(callCtx, b.socket)
	if err != nil {
		return false // the caller's own queries report an unreachable bus
	}
	defer func() { _ = conn.Close() }() // there is no pending data to lose
	signals := make(chan *godbus.Signal, 16)
	conn.Signal(signals)
	if err := subscribe(callCtx, conn, units); err != nil {
		return false
	}
	cancel()
	changed()
	for {
		select {
		case <-ctx.Done():
			return true
		case s, open := <-signals:
			if !open {
				return true
			}
			switch {
			case systemdAppeared(s):
				if err := enableSignals(ctx, conn); err != nil {
					return true
				}
				changed()
			case s.Name == changeSignal:
				changed()
			}
		}
	}
}

const (
	systemdName  = "org.freedesktop.systemd1"
	systemdPath  = "/org/freedesktop/systemd1"
	ownerSignal  = "org.freedesktop.DBus.NameOwnerChanged"
	changeSignal = "org.freedesktop.DBus.Properties.PropertiesChanged"
)

// systemdAppeared reports whether the signal announces a new systemd on the bus, which may not have the subscription.
// This also happens on daemon-reexec.
func systemdAppeared(s *godbus.Signal) bool {
	if s.Name != ownerSignal || len(s.Body) < 3 {
		return false
	}
	owner, _ := s.Body[2].(string)
	return owner != ""
}

// subscribe adds match rules for the units and for systemd joining or leaving the bus.
func subscribe(ctx context.Context, conn *godbus.Conn, units []string) error {
	if err := conn.AddMatchSignalContext(ctx,
		godbus.WithMatchSender("org.freedesktop.DBus"), godbus.WithMatchInterface("org.freedesktop.DBus"),
		godbus.WithMatchMember("NameOwnerChanged"), godbus.WithMatchArg(0, systemdName),
	); err != nil {
		return fmt.Errorf("subscribe to systemd signals: %w", err)
	}
	for _, u := range units {
		path := godbus.ObjectPath("/org/freedesktop/systemd1/unit/" + dbus.PathBusEscape(u))
		if err := conn.AddMatchSignalContext(ctx,
			godbus.WithMatchSender(systemdName), godbus.WithMatchObjectPath(path), godbus.WithMatchInterface("org.freedesktop.DBus.Properties"),
			godbus.WithMatchMember("PropertiesChanged"), godbus.WithMatchArg(0, "org.freedesktop.systemd1.Unit"),
		); err != nil {
			return fmt.Errorf("subscribe to signals of %s: %w", u, err)
		}
	}
	return enableSignals(ctx, conn)
}

// enableSignals calls Subscribe, because systemd sends signals only while it has a subscriber.
func enableSignals(ctx context.Context, conn *godbus.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, subscribeTimeout)
	defer cancel()
	err := conn.Object(systemdName, systemdPath).CallWithContext(ctx, "org.freedesktop.systemd1.Manager.Subscribe", 0).Err
	if reply, ok := errors.AsType[godbus.Error](err); ok && reply.Name == "org.freedesktop.systemd1.AlreadySubscribed" {
		return nil // systemd kept the subscription across a re-exec
	}
	return err
}
