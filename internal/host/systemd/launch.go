package systemd

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
)

// ErrOutcomeUnknown means that the connection was lost while systemd ran a job. The job may or may not have completed.
var ErrOutcomeUnknown = errors.New("lost the connection to systemd during the job; the outcome is unknown")

// ErrExists means that a unit with the same name is already loaded.
var ErrExists = errors.New("a unit with this name is already loaded")

// errUnitExists is the D-Bus error name for ErrExists.
const errUnitExists = "org.freedesktop.systemd1.UnitExists"

// errStartJobFailed means that systemd ran the start job and it failed.
var errStartJobFailed = errors.New("start job failed")

// Rejected reports whether an error from Launch is a response from systemd. After any other error, it is unknown
// whether the service is running.
func Rejected(err error) bool {
	if reply, ok := errors.AsType[godbus.Error](err); ok {
		return !slices.Contains(noReplyErrors, reply.Name)
	}
	return errors.Is(err, errStartJobFailed)
}

// noReplyErrors are the errors that the bus generates if systemd does not respond.
var noReplyErrors = []string{
	"org.freedesktop.DBus.Error.NoReply", "org.freedesktop.DBus.Error.Timeout", "org.freedesktop.DBus.Error.Disconnected",
	"org.freedesktop.DBus.Error.ServiceUnknown", "org.freedesktop.DBus.Error.NameHasNoOwner",
}

// requiredProperties are essential for a service to behave as requested. Other properties are omitted if systemd is too
// old for them.
var requiredProperties = []string{"Type", "ExecStart", "KillMode", "RuntimeMaxUSec", "TimeoutStopUSec"}

// unknownProperty matches systemd's error for a property that is unknown or cannot be set on a transient unit.
var unknownProperty = regexp.MustCompile(`^Cannot set property ([A-Za-z]+), or unknown property\.$`)

// Launch starts a service and returns when its command has been executed. On a retry, ErrExists means that the first
// attempt succeeded. If systemd is too old for some optional properties, the service runs without them and Launch
// returns their names.
func (b *Bus) Launch(ctx context.Context, s Service) (omitted []string, err error) {
	callCtx, cancel := b.withTimeout(ctx)
	defer cancel()
	started, omitted, err := b.start(callCtx, s)
	if err != nil {
		return nil, err
	}
	end, err := b.awaitJob(callCtx, started)
	if err == nil && end != jobDone {
		err = fmt.Errorf("launch %s: %w with result %s", s.Name, errStartJobFailed, end)
	}
	return omitted, err
}

// start queues the start job of a service and does not wait for it.
func (b *Bus) start(ctx context.Context, s Service) (started job, omitted []string, err error) {
	conn, err := b.connection(ctx)
	if err != nil {
		return job{}, nil, err
	}
	properties := s.properties()
	ended := make(chan string, 1) // buffered: the connection's dispatcher sends while it holds a lock
	for {
		_, err := conn.StartTransientUnitContext(ctx, s.Name, "fail", properties, ended)
		if err == nil {
			return job{action: "launch " + s.Name, conn: conn, result: ended}, omitted, nil
		}
		if reply, ok := errors.AsType[godbus.Error](err); ok && reply.Name == errUnitExists {
			return job{}, nil, fmt.Errorf("launch %s: %w", s.Name, ErrExists)
		}
		unknown := unknownProperty.FindStringSubmatch(err.Error())
		if unknown == nil || slices.Contains(requiredProperties, unknown[1]) {
			return job{}, nil, b.handleCallError(conn, "launch "+s.Name, err)
		}
		was := len(properties)
		properties = slices.DeleteFunc(properties, func(p dbus.Property) bool { return p.Name == unknown[1] })
		if len(properties) == was { // the error is about a property that was not sent
			return job{}, nil, b.handleCallError(conn, "launch "+s.Name, err)
		}
		omitted = append(omitted, unknown[1])
	}
}

// job is a queued systemd job.
type job struct {
	action string
	conn   *dbus.Conn
	result <-chan string
}

// jobDone is the result of a successful job. Other results include canceled, failed, dependency and timeout.
const jobDone = "done"

// connectionCheckInterval is how often the connection is checked during a job. A lost connection never delivers the
// job's result.
const connectionCheckInterval = time.Second

// awaitJob waits for a job to finish and returns its result.
func (b *Bus) awaitJob(ctx context.Context, j job) (end string, err error) {
	poll := time.NewTicker(connectionCheckInterval)
	defer poll.Stop()
	for {
		select {
		case end := <-j.result:
			return end, nil
		case <-ctx.Done():
			return "", fmt.Errorf("%s: %w", j.action, ctx.Err())
		case <-poll.C:
			if !j.conn.Connected() {
				b.dropConnection(j.conn)
				return "", fmt.Errorf("%s: %w", j.action, ErrOutcomeUnknown)
			}
		}
	}
}
