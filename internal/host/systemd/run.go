package systemd

import (
	"context"
	"errors"
	"fmt"
	"time"

	godbus "github.com/godbus/dbus/v5"
)

// Run is systemd's record of one run of a service.
type Run struct {
	// Loaded is true if systemd has the unit. systemd unloads a transient unit that succeeded.
	Loaded bool
	// Active is active, activating, deactivating, inactive or failed.
	Active string
	// Result is systemd's result, such as success, exit-code, signal, timeout, oom-kill or resources.
	Result string
	// ExitStatus is the command's exit status, or the signal number if Result is signal or core-dump.
	ExitStatus int
	// Invocation is the ID of this run.
	Invocation string
	// Restarts is the number of automatic restarts since the last requested start.
	Restarts uint32
	// Began is when systemd last tried to start the service, before any of its commands. It is zero if it never has.
	Began time.Time
}

// Finished reports whether the service has stopped completely.
func (r Run) Finished() bool { return !r.Loaded || r.Active == "inactive" || r.Active == "failed" }

// Run returns the latest run of a service.
func (b *Bus) Run(ctx context.Context, name string) (Run, error) {
	units, err := b.Units(ctx, name)
	if err != nil {
		return Run{}, err
	}
	if units[0].Load == "not-found" {
		return Run{}, nil
	}
	ctx, cancel := b.withTimeout(ctx)
	defer cancel()
	conn, err := b.connection(ctx)
	if err != nil {
		return Run{}, err
	}
	properties, err := conn.GetAllPropertiesContext(ctx, name)
	if err != nil {
		return Run{}, b.handleCallError(conn, "get the properties of "+name, err)
	}
	run := Run{Loaded: properties["LoadState"] != "not-found"}
	run.Active, _ = properties["ActiveState"].(string)
	run.Result, _ = properties["Result"].(string)
	run.Restarts, _ = properties["NRestarts"].(uint32)
	status, _ := properties["ExecMainStatus"].(int32)
	run.ExitStatus = int(status)
	if usec, _ := properties["ConditionTimestamp"].(uint64); usec > 0 { // also set for a unit without conditions
		run.Began = time.UnixMicro(int64(usec))
	}
	if id, ok := properties["InvocationID"].([]byte); ok {
		run.Invocation = fmt.Sprintf("%x", id)
	}
	return run, nil
}

// Stop stops a service and waits until it has stopped or ctx is done. A missing unit is not an error.
func (b *Bus) Stop(ctx context.Context, name string) error {
	callCtx, cancel := b.withTimeout(ctx)
	defer cancel()
	conn, err := b.connection(callCtx)
	if err != nil {
		return err
	}
	ended := make(chan string, 1)
	if _, err := conn.StopUnitContext(callCtx, name, "replace", ended); err != nil {
		if reply, ok := errors.AsType[godbus.Error](err); ok && reply.Name == "org.freedesktop.systemd1.NoSuchUnit" {
			return nil
		}
		return b.handleCallError(conn, "stop "+name, err)
	}
	_, err = b.awaitJob(ctx, job{action: "stop " + name, conn: conn, result: ended})
	return err
}

// Clear resets a unit's failed state, which lets systemd unload it.
func (b *Bus) Clear(ctx context.Context, name string) error {
	ctx, cancel := b.withTimeout(ctx)
	defer cancel()
	conn, err := b.connection(ctx)
	if err != nil {
		return err
	}
	if err := conn.ResetFailedUnitContext(ctx, name); err != nil {
		if reply, ok := errors.AsType[godbus.Error](err); ok && reply.Name == "org.freedesktop.systemd1.NoSuchUnit" {
			return nil
		}
		return b.handleCallError(conn, "reset "+name, err)
	}
	return nil
}
