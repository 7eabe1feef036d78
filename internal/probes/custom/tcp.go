package custom

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by tcp checks.
const (
	TCPUnreachable = "TCPUnreachable"
	TCPNotAsked    = "TCPNotAsked"
)

// tcpReasons are part of the public API.
var tcpReasons = reasons.Table{
	{Name: TCPUnreachable, Severity: reasons.Fatal, Description: "the address does not accept connections", Action: "check that the server is running and reachable from this host"},
	{Name: TCPNotAsked, Severity: reasons.Unknown, Description: "a local problem prevented the connection attempt", Action: "see the message; the host may have run out of file descriptors or local ports"},
}

// TCPOptions configures a tcp check.
type TCPOptions struct {
	Address string `key:"address" doc:"host:port to connect to; names are resolved with the system's DNS settings"`
	Reason  Reason `key:"reason" doc:"custom reason to report if the connection fails; empty: TCPUnreachable"`
}

// Validate reports an invalid address or reason.
func (o TCPOptions) Validate(report func(what, allowed string, keys ...string)) {
	host, port, err := net.SplitHostPort(o.Address)
	if n, numberErr := strconv.ParseUint(port, 10, 16); err != nil || host == "" || numberErr != nil || n == 0 {
		report(fmt.Sprintf("%q is not a valid host:port", o.Address), "host:port, e.g. 10.0.0.1:6443, [fd00::1]:443 or storage.example.com:3260", "address")
	}
	o.Reason.validate(tcpReasons, report)
}

// CustomReasons returns the user-defined reason, if any.
func (o TCPOptions) CustomReasons() reasons.Table { return o.Reason.table() }

// TCP is the "tcp" check kind. It verifies that an address accepts connections.
//
// The agent connects from the host network and closes the connection immediately, without sending data.
var TCP = probes.Define(probes.Kind{
	Name:        "tcp",
	Condition:   health.AggregateType,
	Description: "Connects to an address over TCP.",
	Reads:       "whether a connection is accepted",
	Needs:       "network access to the server",
	Costs:       "one connection",
	Reasons:     tcpReasons,
	Interval:    30 * time.Second,
	Timeout:     3 * time.Second,
	Thresholds:  health.Thresholds{Failure: 3, Success: 2},
	Template:    true,
}, func() TCPOptions { return TCPOptions{} }, func(_ probes.Env, o TCPOptions) probes.Probe { return tcpProbe{o} })

type tcpProbe struct{ TCPOptions }

func (p tcpProbe) Run(ctx context.Context) health.Result {
	connection, err := (&net.Dialer{KeepAlive: -1}).DialContext(ctx, "tcp", p.Address)
	switch {
	case err == nil:
		connection.Close()
		return probes.OK("%s accepts connections", p.Address)
	case isLocalResourceError(err):
		return probes.ResultFor(tcpReasons, TCPNotAsked, "connect to %s: %s", p.Address, describeNetError(err))
	default:
		return p.Reason.override(probes.ResultFor(tcpReasons, TCPUnreachable, "connect to %s: %s", p.Address, describeNetError(err)), TCPUnreachable)
	}
}

// describeNetError formats a network error without the ephemeral local port, so that the message is stable between
// runs.
func describeNetError(err error) string {
	var dns *net.DNSError
	var op *net.OpError
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return "timed out"
	case errors.As(err, &dns) && dns.IsNotFound:
		return "no such host"
	case errors.As(err, &dns):
		return "resolve host: " + dns.Err
	case errors.As(err, &op):
		if call, ok := errors.AsType[*os.SyscallError](op.Err); ok {
			return call.Err.Error()
		}
		return op.Err.Error()
	default:
		return err.Error()
	}
}
