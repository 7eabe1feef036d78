package systemd

import (
	"context"
	"errors"
	"fmt"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
)

// Unit is the state of a unit. The values are systemd's.
type Unit struct {
	Name string
	// Load is loaded, not-found, masked, bad-setting, error, …
	Load string
	// Active is active, reloading, inactive, failed, activating, deactivating, …
	Active string
	// Sub is the detailed state, which depends on the unit type: running, exited, auto-restart, …
	Sub string
	// Queued is true if a job is queued or running for the unit, so its state is about to change.
	Queued bool
}

// Units returns the states of the named units in one call. The results have the order and the names of the arguments,
// even for aliases. An unknown unit has the load state not-found.
func (b *Bus) Units(ctx context.Context, names ...string) ([]Unit, error) {
	ctx, cancel := b.withTimeout(ctx)
	defer cancel()
	conn, err := b.connection(ctx)
	if err != nil {
		return nil, err
	}
	listed, err := conn.ListUnitsByNamesContext(ctx, names)
	if err != nil {
		return nil, b.handleCallError(conn, "list units", err)
	}
	if len(listed) != len(names) { // systemd skips invalid names
		return nil, fmt.Errorf("call systemd to list units: got %d of %d; use full unit names such as ssh.service", len(listed), len(names))
	}
	units := unitsOf(listed)
	for i := range units {
		units[i].Name = names[i]
	}
	return units, nil
}

// FailedUnits returns all failed units, in systemd's order.
func (b *Bus) FailedUnits(ctx context.Context) ([]Unit, error) {
	ctx, cancel := b.withTimeout(ctx)
	defer cancel()
	conn, err := b.connection(ctx)
	if err != nil {
		return nil, err
	}
	listed, err := conn.ListUnitsFilteredContext(ctx, []string{"failed"})
	if err != nil {
		return nil, b.handleCallError(conn, "list failed units", err)
	}
	return unitsOf(listed), nil
}

// UnitsLike returns the loaded units whose names match a shell pattern, in systemd's order.
func (b *Bus) UnitsLike(ctx context.Context, pattern string) ([]Unit, error) {
	ctx, cancel := b.withTimeout(ctx)
	defer cancel()
	conn, err := b.connection(ctx)
	if err != nil {
		return nil, err
	}
	listed, err := conn.ListUnitsByPatternsContext(ctx, nil, []string{pattern})
	if err != nil {
		return nil, b.handleCallError(conn, "list units matching "+pattern, err)
	}
	return unitsOf(listed), nil
}

func unitsOf(listed []dbus.UnitStatus) []Unit {
	units := make([]Unit, 0, len(listed))
	for _, u := range listed {
		units = append(units, Unit{Name: u.Name, Load: u.LoadState, Active: u.ActiveState, Sub: u.SubState, Queued: u.JobId != 0})
	}
	return units
}

// UserspaceID returns an opaque identifier for this start of systemd. It changes with every boot and soft-reboot, but
// not with daemon-reexec.
func (b *Bus) UserspaceID(ctx context.Context) (string, error) {
	ctx, cancel := b.withTimeout(ctx)
	defer cancel()
	const action = "get its start time"
	conn, err := connect(ctx, b.socket) // go-systemd has no variant of this call that takes a context
	if err != nil {
		return "", wrapCallError(action, err)
	}
	defer func() { _ = conn.Close() }()
	var started godbus.Variant
	call := conn.Object(systemdName, systemdPath).CallWithContext(ctx, "org.freedesktop.DBus.Properties.Get", 0, systemdName+".Manager", "UserspaceTimestamp")
	if err := call.Store(&started); err != nil {
		return "", wrapCallError(action, err)
	}
	return started.String(), nil
}

// D-Bus interfaces of units, for Property.
const (
	UnitInterface    = "Unit"
	ServiceInterface = "Service"
)

// Property returns one property of a unit with its D-Bus type, for example a uint32 for NRestarts of ServiceInterface.
// systemd loads the unit if necessary.
func (b *Bus) Property(ctx context.Context, unit, of, property string) (any, error) {
	ctx, cancel := b.withTimeout(ctx)
	defer cancel()
	conn, err := b.connection(ctx)
	if err != nil {
		return nil, err
	}
	got, err := conn.GetUnitTypePropertyContext(ctx, unit, of, property)
	if err != nil {
		return nil, b.handleCallError(conn, "get "+property+" of "+unit, err)
	}
	return got.Value.Value(), nil
}

// handleCallError wraps the error of a call. It drops the connection unless the error is a reply from the peer.
func (b *Bus) handleCallError(conn *dbus.Conn, action string, err error) error {
	if _, ok := errors.AsType[godbus.Error](err); !ok {
		b.dropConnection(conn)
	}
	return wrapCallError(action, err)
}

// wrapCallError adds the requested action to an error, and points out a timeout.
func wrapCallError(action string, err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("call systemd to %s: no response in time: %w", action, err)
	}
	return fmt.Errorf("call systemd to %s: %w", action, err)
}
