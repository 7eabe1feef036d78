package custom

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons of dns.
const (
	DNSUnreachable = "DNSServerUnreachable"
	DNSNotResolved = "DNSNameNotResolved"
	DNSWrong       = "DNSAnswerWrong"
	DNSNotAsked    = "DNSNotAsked"
)

// dnsReasons are API.
var dnsReasons = reasons.Table{
	{Name: DNSUnreachable, Severity: reasons.Fatal, Says: "the name server does not answer", Do: "see whether it runs, and whether the way there is open from this machine; for a cluster's own, see its pods and the service proxy"},
	{Name: DNSNotResolved, Severity: reasons.Fatal, Says: "the name server answers that the name does not exist, or that it cannot tell", Do: "see the name server's log and what it asks in turn"},
	{Name: DNSWrong, Severity: reasons.Fatal, Says: "the name has another address than expected", Do: "see who answers for the name: dig NAME @SERVER"},
	{Name: DNSNotAsked, Severity: reasons.Unknown, Says: "the name server could not be asked, for a reason of the machine's own", Do: "see the message; the machine may be out of files or of local ports"},
}

// DNSOptions configure a dns check.
type DNSOptions struct {
	Lookup    string   `key:"lookup" doc:"the full name to look up, e.g. kubernetes.default.svc.cluster.local; no domain is added to it"`
	Server    string   `key:"server" doc:"address of the name server, with or without a port, e.g. 10.96.0.10; empty: those of the machine's resolv.conf, as the agent sees it"`
	Family    string   `key:"family" doc:"which addresses are looked up" oneof:"any,ipv4,ipv6"`
	Addresses []string `key:"addresses" doc:"addresses one of which must be among the answers; none: any is well"`
	Reason    Reason   `key:"reason" doc:"a name of your own for whatever is wrong; empty: the kind's, which tell what it is"`
}

// Validate reports what cannot be looked up.
func (o DNSOptions) Validate(fault func(what, allowed string, keys ...string)) {
	if o.Lookup == "" || strings.ContainsAny(o.Lookup, " \x00/:") {
		fault(fmt.Sprintf("%q is not a name", o.Lookup), "a name with its domain, e.g. example.com", "lookup")
	}
	if _, err := serverAddress(o.Server); o.Server != "" && err != nil {
		fault(fmt.Sprintf("%q is not the address of a name server", o.Server), "an address, or one with a port, e.g. 10.96.0.10 or [fd00::a]:53", "server")
	}
	for i, a := range o.Addresses {
		if _, err := netip.ParseAddr(a); err != nil {
			fault(fmt.Sprintf("%q is not an address", a), "an address, e.g. 10.96.0.1", fmt.Sprintf("addresses[%d]", i))
		}
	}
	o.Reason.validate(dnsReasons, fault)
}

// serverAddress is an address with a port, 53 where none is said.
func serverAddress(server string) (netip.AddrPort, error) {
	if at, err := netip.ParseAddr(server); err == nil {
		return netip.AddrPortFrom(at, 53), nil
	}
	return netip.ParseAddrPort(server)
}

// OwnReasons declares the user's reason.
func (o DNSOptions) OwnReasons() reasons.Table { return o.Reason.declared() }

// DNS is the kind "dns": does a name server answer as it should?
//
// The agent asks from the machine's own network. A name that stands in /etc/hosts is answered from there.
var DNS = probes.Define(probes.Kind{
	Name:        "dns",
	Condition:   health.AggregateType,
	Description: "Looks a name up, at a name server of your choice or the machine's own.",
	Reads:       "/etc/hosts, and the answer of the name server",
	Needs:       "a way to the server",
	Costs:       "one lookup",
	Reasons:     dnsReasons,
	Interval:    30 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 3, Success: 2},
	Template:    true,
}, func() DNSOptions { return DNSOptions{Family: "any"} }, func(_ probes.Env, o DNSOptions) probes.Probe { return dnsLook{o} })

type dnsLook struct{ DNSOptions }

func (l dnsLook) Run(ctx context.Context) health.Result {
	return l.Reason.instead(l.look(ctx), DNSUnreachable, DNSNotResolved, DNSWrong)
}

func (l dnsLook) look(ctx context.Context) health.Result {
	var failed lastError // of connecting, which the resolver words anew
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if l.Server != "" {
			at, err := serverAddress(l.Server)
			if err != nil {
				return nil, err
			}
			address = at.String()
		}
		connection, err := (&net.Dialer{}).DialContext(ctx, network, address)
		failed.note(err)
		return connection, err
	}}
	network := map[string]string{"ipv4": "ip4", "ipv6": "ip6"}[l.Family]
	if network == "" {
		network = "ip"
	}
	found, err := resolver.LookupNetIP(ctx, network, strings.TrimSuffix(l.Lookup, ".")+".")
	if err != nil {
		return l.judgeFailure(failed.get(), err)
	}
	if len(l.Addresses) > 0 && !slices.ContainsFunc(found, l.expected) {
		return probes.Because(dnsReasons, DNSWrong, "%s has none of the addresses %s", l.Lookup, strings.Join(l.Addresses, ", "))
	}
	return probes.OK("%s has an address", l.Lookup)
}

func (l dnsLook) expected(found netip.Addr) bool {
	return slices.ContainsFunc(l.Addresses, func(a string) bool {
		want, err := netip.ParseAddr(a)
		return err == nil && want.Unmap() == found.Unmap()
	})
}

func (l dnsLook) where() string {
	if l.Server == "" {
		return "the machine's name server"
	}
	return l.Server
}

func (l dnsLook) judgeFailure(connecting, err error) health.Result {
	var answer *net.DNSError
	switch {
	case connecting != nil && ownLack(connecting), ownLack(err):
		return probes.Because(dnsReasons, DNSNotAsked, "%s: %s", l.where(), plain(err))
	case errors.As(err, &answer) && answer.IsNotFound:
		return probes.Because(dnsReasons, DNSNotResolved, "%s knows no address of %s", l.where(), l.Lookup)
	case errors.As(err, &answer) && !answer.IsTimeout && connecting == nil && answer.Err == "server misbehaving":
		return probes.Because(dnsReasons, DNSNotResolved, "%s cannot tell the address of %s", l.where(), l.Lookup)
	case connecting != nil:
		return probes.Because(dnsReasons, DNSUnreachable, "%s: %s", l.where(), plain(connecting))
	default:
		return probes.Because(dnsReasons, DNSUnreachable, "%s does not answer", l.where())
	}
}
