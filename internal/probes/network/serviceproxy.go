package network

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the service-proxy check.
const (
	ServiceAddressUnreachable = "ServiceAddressUnreachable"
	ServiceRouteMissing       = "ServiceRouteMissing"
	ServiceNameUnresolved     = "ServiceNameUnresolved"
	ServiceAddressNotTried    = "ServiceAddressNotTried"
	KubeProxyDown             = "KubeProxyDown"
	KubeProxyStalled          = "KubeProxyStalled"
)

// serviceProxyReasons is part of the public API.
var serviceProxyReasons = reasons.Table{
	{Name: ServiceAddressUnreachable, Severity: reasons.Fatal, Description: "no TCP connection can be opened to the API server's service address, and no outage of the API server explains it", Action: "check that kube-proxy (or its replacement) is running on this node and that its rules are installed"},
	{Name: ServiceRouteMissing, Severity: reasons.Fatal, Description: "there is no route to the API server's service address, so packets never reach the service proxy's rules", Action: "run ip route get ADDRESS; add a default route or a route for the service network, or remove the route that rejects it"},
	{Name: ServiceNameUnresolved, External: true, Severity: reasons.Degraded, Description: "the service address is a DNS name that cannot be resolved, so the proxy was not tested", Action: "check the DNS servers, or set address to the cluster IP of the Service named kubernetes"},
	{Name: ServiceAddressNotTried, Severity: reasons.Unknown, Description: "a local error prevented the connection attempt", Action: "see the message; the host may be out of file descriptors or local ports"},
	{Name: KubeProxyDown, Severity: reasons.Degraded, Description: "kube-proxy is not running, so its rules keep sending connections to old endpoints", Action: "read the log of kube-proxy on this node; if it was replaced, delete its pod or disable its unit"},
	{Name: KubeProxyStalled, Severity: reasons.Degraded, Description: "kube-proxy does not respond, or has not applied changes to Services in time", Action: "search the log of kube-proxy on this node for failed syncs, then restart it"},
}

// ServiceProxyOptions configures the service-proxy check.
type ServiceProxyOptions struct {
	Address string `key:"address" doc:"host:port to connect to; defaults to KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT in the agent's environment"`
}

// Validate reports a malformed address, which would otherwise be mistaken for a network failure.
func (o ServiceProxyOptions) Validate(report func(what, allowed string, keys ...string)) {
	if o.Address == "" {
		return
	}
	const allowed = "an IP address or DNS name and a port from 1 to 65535, e.g. 10.96.0.1:443"
	host, port, err := net.SplitHostPort(o.Address)
	if err != nil || host == "" || port == "" {
		report("the address has no host or no port", allowed, "address")
		return
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		report(fmt.Sprintf("%q is not a valid port", port), allowed, "address")
	}
	if _, err := netip.ParseAddr(host); err != nil && len(validation.IsDNS1123Subdomain(host)) > 0 {
		report(fmt.Sprintf("%q is neither an IP address nor a DNS name", host), allowed, "address")
	}
}

// ServiceProxy is the "service-proxy" check. It opens a TCP connection to the API server's service address.
//
// That address is reachable only through the rules of kube-proxy or its replacement, so a failure means that Services
// are broken here, unless the API server itself is down. The agent must run in the host's network namespace.
//
// The rules outlive kube-proxy, so the check also examines kube-proxy itself. Its faults are only degraded: most
// Services still work, and one Service that cannot be applied stalls every node.
//
// Each run opens a new connection and closes it
// without sending data, because an established connection would survive a proxy failure.
//
// The check queries the route to the address only after a connection fails. A proxy that translates addresses at the
// socket, such as Cilium's, works without a route.
var ServiceProxy = probes.Define(probes.Kind{
	Name:        "service-proxy",
	Condition:   "fettle.dev/NetworkReady",
	Description: "Opens a TCP connection to the API server's service address, as a pod would, and checks that kube-proxy, if the node has it, still updates its rules.",
	Reads:       "the outcome of a TCP connection; after a failure, the route to the address over rtnetlink; kube-proxy's health port, the names in /var/log/pods and, if the port does not respond, the list of processes",
	Needs:       "the host's network namespace",
	Costs:       "one connection and one local request; after a failure, two more and one request to the API server",
	Reasons:     serviceProxyReasons,
	Interval:    30 * time.Second,
	Timeout:     3 * time.Second,
	Thresholds:  health.Thresholds{Failure: 3, Success: 2},
	// A restart of the API server can be too short for the agent to detect.
	FailureSpacing: 10 * time.Second,
}, func() ServiceProxyOptions { return ServiceProxyOptions{} }, newServiceProxy)

func newServiceProxy(env probes.Env, o ServiceProxyOptions) probes.Probe {
	address := newServiceAddressProbe(env, o)
	if env.Host == nil {
		return address
	}
	kubeProxy := newKubeProxyProbe(env)
	return probes.Func(func(ctx context.Context) health.Result {
		ofAddress := address.Run(ctx)
		if ofAddress.Verdict != health.OK && ofAddress.Verdict != health.NotApplicable {
			return ofAddress
		}
		switch ofProxy := kubeProxy.Run(ctx); ofProxy.Verdict {
		case health.NotApplicable:
			return ofAddress
		case health.OK:
			return probes.OK("%s; %s", ofAddress.Message, ofProxy.Message)
		default:
			return ofProxy
		}
	})
}

func newServiceAddressProbe(env probes.Env, o ServiceProxyOptions) probes.Probe {
	address := o.Address
	if host, port := env.Getenv("KUBERNETES_SERVICE_HOST"), env.Getenv("KUBERNETES_SERVICE_PORT"); address == "" && host != "" && port != "" {
		address = net.JoinHostPort(host, port)
	}
	if address == "" {
		return probes.Func(func(context.Context) health.Result {
			return probes.NotApplicable("no service address is set in the configuration or the environment")
		})
	}
	return serviceProxyProbe{address: address, inOutage: env.InOutage}
}

// attempts is the number of connections that must fail in one run. The proxy picks a server for each, and a dead API
// server stays among the endpoints for some time.
const attempts = 3

type serviceProxyProbe struct {
	address  string
	inOutage func(context.Context) bool
}

// Run connects only on the calling goroutine, whose thread may be in another network namespace than the process.
func (p serviceProxyProbe) Run(ctx context.Context) health.Result {
	result := p.connect(ctx, attempts)
	if result.Verdict != health.Fatal {
		return result
	}
	outage := make(chan bool, 1)
	go func() { outage <- p.inOutage(ctx) }() // the other attempts can use up the run's time
	for left := attempts - 1; left > 0; left-- {
		result = p.connect(ctx, left)
		if result.Verdict != health.Fatal {
			return result
		}
	}
	if <-outage {
		return probes.DuringOutage(result)
	}
	return result
}

// connect makes one of the attempts that are left, in its share of the remaining time.
func (p serviceProxyProbe) connect(ctx context.Context, left int) health.Result {
	dialer := net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: false}}
	if deadline, limited := ctx.Deadline(); limited {
		dialer.Timeout = time.Until(deadline) / time.Duration(left)
	}
	conn, err := dialer.DialContext(ctx, "tcp", p.address)
	if err != nil {
		return dialErrorResult(ctx, p.address, err)
	}
	conn.Close()
	return probes.OK("%s is reachable", p.address)
}

// dialErrorResult distinguishes network failures from local errors that prevented the attempt. Its messages omit
// details that change between runs, such as the local port.
func dialErrorResult(ctx context.Context, address string, err error) health.Result {
	table := serviceProxyReasons
	var timeout net.Error
	var errno syscall.Errno
	var lookup *net.DNSError
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return probes.ResultFor(table, ServiceAddressNotTried, "the check of %s was canceled", address)
	case hasNoRoute(err):
		return probes.ResultFor(table, ServiceRouteMissing, "no route to %s", address)
	case errors.As(err, &errno) && isLocalError(errno):
		return probes.ResultFor(table, ServiceAddressNotTried, "local error connecting to %s: %s", address, errno.Error())
	case errors.As(err, &lookup):
		return probes.ResultFor(table, ServiceNameUnresolved, "the host name in %s cannot be resolved", address)
	case errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &timeout) && timeout.Timeout():
		return probes.ResultFor(table, ServiceAddressUnreachable, "%s does not respond within the check's timeout", address)
	case errors.As(err, &errno):
		return probes.ResultFor(table, ServiceAddressUnreachable, "cannot connect to %s: %s", address, errno.Error())
	default:
		return probes.ResultFor(table, ServiceAddressUnreachable, "cannot connect to %s", address)
	}
}

// hasNoRoute reports whether the destination of a failed connection has no route, or a route that rejects packets.
func hasNoRoute(failure error) bool {
	dial, ok := errors.AsType[*net.OpError](failure)
	if !ok {
		return false
	}
	to, known := dial.Addr.(*net.TCPAddr)
	if !known {
		return false
	}
	kernel, err := netlink.NewHandle(syscall.NETLINK_ROUTE)
	if err != nil {
		return false
	}
	defer kernel.Close()
	_, err = kernel.RouteGet(to.IP)
	// These errors mean no route, or a route of type unreachable, prohibit or blackhole; see ip-route(8).
	return errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.EACCES) || errors.Is(err, syscall.EINVAL)
}

// isLocalError reports whether e indicates a problem in this process or host, and not in the network.
func isLocalError(e syscall.Errno) bool {
	switch e {
	case syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EADDRNOTAVAIL, syscall.EACCES:
		return true
	}
	return false
}
