package network

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the default-route check.
const (
	DefaultRouteMissing    = "DefaultRouteMissing"
	DefaultRouteDown       = "DefaultRouteDown"
	GatewayUnreachable     = "GatewayUnreachable"
	DefaultRouteUnreadable = "DefaultRouteUnreadable"
)

// defaultRouteReasons is part of the public API.
var defaultRouteReasons = reasons.Table{
	{Name: DefaultRouteMissing, Severity: reasons.Fatal, Description: "the host has no default route in its main routing table", Action: "check the DHCP client, the network configuration or the routing daemon"},
	{Name: DefaultRouteDown, Severity: reasons.Fatal, Description: "the host has a default route, but none of its interfaces is operational", Action: "check the cable, switch port and configuration of the interface named in the message"},
	{Name: GatewayUnreachable, External: true, Severity: reasons.Degraded, Description: "the gateway of a default route did not respond to ARP or NDP, or no longer advertises the route", Action: "check that the gateway is up and that the interface is in the right VLAN; check the routing daemon, if there is one"},
	{Name: DefaultRouteUnreadable, Severity: reasons.Unknown, Description: "the host's routes could not be read", Action: "see the message; the agent needs netlink sockets and the host's network namespace"},
}

// DefaultRouteOptions configures the default-route check.
type DefaultRouteOptions struct {
	Families string `key:"families" doc:"address families that need a default route: at least one (any), a specific one (ipv4, ipv6), or both" oneof:"any,ipv4,ipv6,both"`
	Required bool   `key:"required" doc:"require a default route even if the host has no kubelet and has had no default route since the agent started"`
}

// kubeletDir exists on every host on which a kubelet has run.
const kubeletDir = "/var/lib/kubelet"

// DefaultRoute is the "default-route" check. It verifies that the host has a usable default route.
//
// It reads the main table's default routes, their interfaces and their gateways' neighbour entries over rtnetlink. The
// agent must run in the host's network namespace (hostNetwork). The check sends no packets: a gateway is unreachable
// (NUD_FAILED) only after the kernel has failed to resolve it.
//
// A host may deliberately have no default route. Unless it is required, the check does not apply if no kubelet has run
// on the host and no default route has existed since the agent started. The pair 0.0.0.0/1 and 128.0.0.0/1, which some
// VPNs install, does not count as a default route.
var DefaultRoute = probes.Define(probes.Kind{
	Name:           "default-route",
	Condition:      "fettle.dev/NetworkReady",
	Description:    "Checks that the main table has a default route through an operational interface and that its gateway is reachable; changes are detected immediately, and count after ten seconds.",
	Reads:          "routes, links and neighbours over rtnetlink",
	Needs:          "the host's network namespace",
	Costs:          "netlink dumps that grow with the number of pods, and one subscription",
	Reasons:        defaultRouteReasons,
	Interval:       60 * time.Second,
	Timeout:        5 * time.Second,
	Thresholds:     health.Thresholds{Failure: blipRuns, Success: 1},
	FailureSpacing: blipSpacing,
	DependsOn:      []string{"interfaces"},
}, func() DefaultRouteOptions { return DefaultRouteOptions{Families: "any"} }, func(env probes.Env, o DefaultRouteOptions) probes.Probe {
	return &defaultRouteProbe{host: env.Host, DefaultRouteOptions: o}
})

type defaultRouteProbe struct {
	host *hostfs.Root
	DefaultRouteOptions
	routeSeen  bool                        // a default route has existed since the probe was created
	lastUsable []routeState                // the routes of the last run that was not fatal
	filter     atomic.Pointer[eventFilter] // read by Watch
}

func (p *defaultRouteProbe) Run(context.Context) health.Result {
	routes, err := readRouteStates()
	if err != nil {
		return probes.ResultFor(defaultRouteReasons, DefaultRouteUnreadable, "%v", err)
	}
	p.filter.Store(routesFilter(slices.Concat(routes, p.lastUsable)))
	p.routeSeen = p.routeSeen || len(routes) > 0
	if !p.routeSeen && !p.Required {
		switch _, err := p.host.Stat(kubeletDir); {
		case errors.Is(err, fs.ErrNotExist):
			return probes.NotApplicable("there is no default route, and %s does not exist", kubeletDir)
		case err != nil:
			return probes.ResultFor(defaultRouteReasons, DefaultRouteUnreadable, "%v", err)
		}
	}
	result := p.evaluate(routes)
	switch {
	case result.Verdict != health.Fatal:
		p.lastUsable = routes
	case result.Reason == DefaultRouteMissing && p.evaluate(append(routes, p.withdrawn()...)).Verdict != health.Fatal:
		result = probes.ResultFor(defaultRouteReasons, GatewayUnreachable, "%s: the router no longer advertises it", result.Message)
		result.Inconclusive = true
	}
	return result
}

// withdrawn returns the routes that a router advertised, with the current state of their interfaces. If those still
// work, the likely cause of a missing route is the router, which other nodes share.
func (p *defaultRouteProbe) withdrawn() []routeState {
	var routes []routeState
	for _, r := range p.lastUsable {
		if found, err := netlink.LinkByIndex(r.link); err == nil && r.advertised {
			r.iface = linkFrom(found)
			routes = append(routes, r)
		}
	}
	return routes
}

// Watch triggers a run when a default route or its interface changes.
func (p *defaultRouteProbe) Watch(ctx context.Context, trigger func()) {
	watch(ctx, subscribe, p.filter.Load, trigger)
}

func routesFilter(states []routeState) *eventFilter {
	in := &eventFilter{}
	for _, w := range states {
		in.links = append(in.links, w.iface.index)
	}
	slices.Sort(in.links)
	return in
}

// routeState is a default route together with the state of its interface and gateway.
type routeState struct {
	defaultRoute
	iface link
	// gatewayFailed is true if the kernel failed to resolve the gateway's hardware address.
	gatewayFailed bool
}

func readRouteStates() ([]routeState, error) {
	routes, err := readDefaultRoutes()
	if err != nil {
		return nil, err
	}
	var states []routeState
	for _, r := range routes {
		found, err := netlink.LinkByIndex(r.link)
		var gone netlink.LinkNotFoundError
		switch {
		case errors.As(err, &gone):
			continue // the interface was removed, and its routes with it
		case err != nil:
			return nil, fmt.Errorf("read the interface of a default route: %w", err)
		}
		w := routeState{defaultRoute: r, iface: linkFrom(found)}
		if r.gateway.IsValid() {
			state, err := neighbourState(r.link, r.gateway)
			if err != nil {
				return nil, err
			}
			w.gatewayFailed = state == netlink.NUD_FAILED
		}
		states = append(states, w)
	}
	return states, nil
}

// problem describes why the route is unusable. It returns an empty string if the route is usable.
func (s routeState) problem() string {
	if _, detail := s.iface.problem(); detail != "" {
		return detail
	}
	if s.dead {
		return "the kernel does not use the route through " + s.iface.name
	}
	return ""
}

// evaluate returns the result for the given default routes.
func (o DefaultRouteOptions) evaluate(states []routeState) health.Result {
	var down, unreachable, healthy []string
	var faults health.Result
	for _, need := range o.requiredFamilies() {
		have, works := false, false
		for _, w := range states {
			if !slices.Contains(need, w.family) {
				continue
			}
			have = true
			switch detail := w.problem(); {
			case detail != "":
				down = append(down, detail)
			case w.gatewayFailed:
				works = true
				unreachable = append(unreachable, fmt.Sprintf("gateway %s on %s does not respond", w.gateway, w.iface.name))
			default:
				works = true
				healthy = append(healthy, fmt.Sprintf("%s through %s", w.family, w.iface.name))
			}
		}
		switch {
		case !have:
			faults = health.First(faults, probes.ResultFor(defaultRouteReasons, DefaultRouteMissing, "no default route for %s", joinFamilies(need)))
		case !works:
			faults = health.First(faults, probes.ResultFor(defaultRouteReasons, DefaultRouteDown, "no usable default route for %s: %s", joinFamilies(need), strings.Join(unique(down), "; ")))
		}
	}
	if len(unreachable) > 0 {
		faults = health.First(faults, probes.ResultFor(defaultRouteReasons, GatewayUnreachable, "%s", strings.Join(unique(unreachable), "; ")))
	}
	return health.First(faults, probes.OK("default routes: %s", strings.Join(unique(healthy), ", ")))
}

// requiredFamilies returns groups of address families. Each group needs a default route for at least one of its
// families.
func (o DefaultRouteOptions) requiredFamilies() [][]family {
	switch o.Families {
	case "ipv4":
		return [][]family{{ipv4}}
	case "ipv6":
		return [][]family{{ipv6}}
	case "both":
		return [][]family{{ipv4}, {ipv6}}
	default:
		return [][]family{{ipv4, ipv6}}
	}
}

func joinFamilies(families []family) string {
	names := make([]string, 0, len(families))
	for _, f := range families {
		names = append(names, f.String())
	}
	return strings.Join(names, " or ")
}
