package cni

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the forwarding check.
const (
	ForwardingOff        = "ForwardingOff"
	BridgeFilterOff      = "BridgeFilterOff"
	ForwardingUnreadable = "ForwardingUnreadable"
)

// forwardingReasons are part of the public API.
var forwardingReasons = reasons.Table{
	{Name: ForwardingOff, Severity: reasons.Degraded, Description: "IP forwarding is disabled, so pods have no connectivity unless the network plugin enables it when the first pod starts", Action: "set net.ipv4.ip_forward=1 (or net.ipv6.conf.all.forwarding=1) in /etc/sysctl.d, and check whether a hardening script or firewall resets it"},
	{Name: BridgeFilterOff, Severity: reasons.Degraded, Description: "bridged traffic bypasses iptables, so Services do not work between pods on the same node", Action: "set net.bridge.bridge-nf-call-iptables=1 in /etc/sysctl.d"},
	{Name: ForwardingUnreadable, Severity: reasons.Unknown, Description: "the IP forwarding settings could not be read", Action: "see the message; the agent needs the host's /proc and network namespace"},
}

// ForwardingOptions configures the forwarding check.
type ForwardingOptions struct {
	ConfigDir string `key:"configDir" doc:"CNI configuration directory; the check does not apply to a host without a CNI configuration" is:"abspath"`
	IPv4      bool   `key:"ipv4" doc:"require IPv4 forwarding"`
	IPv6      bool   `key:"ipv6" doc:"require IPv6 forwarding"`
	Bridge    bool   `key:"bridge" doc:"report degraded if bridged traffic bypasses iptables; some network plugins do not need this"`
}

// Forwarding is the "forwarding" check. It verifies that the kernel forwards pod traffic.
//
// It reads net/ipv4/ip_forward, net/ipv6/conf/all/forwarding and net/bridge/bridge-nf-call-iptables under /proc/sys.
// The values belong to the agent's network namespace, which must be the host's (hostNetwork). The check applies only if
// a kubelet has run and a CNI configuration exists, because other hosts need not forward packets.
//
// A failure is degraded rather than fatal. Some plugins (bridge) enable forwarding when the first pod starts, and a
// tainted node would never get that pod.
var Forwarding = probes.Define(probes.Kind{
	Name:        "forwarding",
	Condition:   "fettle.dev/NetworkReady",
	Description: "Checks that the kernel is configured to forward pod traffic.",
	Reads:       "containerd's config.toml, the CNI configuration, and ip_forward, IPv6 forwarding and bridge-nf-call-iptables under /proc/sys/net",
	Needs:       "the host's network namespace",
	Costs:       "a directory listing and a few small file reads",
	Reasons:     forwardingReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
}, func() ForwardingOptions { return ForwardingOptions{ConfigDir: "/etc/cni/net.d", IPv4: true} }, func(env probes.Env, o ForwardingOptions) probes.Probe {
	return forwardingProbe{host: env.Host, ForwardingOptions: o}
})

type forwardingProbe struct {
	host *hostfs.Root
	ForwardingOptions
}

func (p forwardingProbe) Run(context.Context) health.Result {
	if _, err := p.host.Stat(kubeletDir); isNotExist(err) {
		return probes.NotApplicable("no kubelet has run on this host: %s does not exist", kubeletDir)
	}
	files, err := configChecker{host: p.host, ConfigDir: p.ConfigDir}.withRuntimeDirs().configFiles()
	switch {
	case isNotExist(err), err == nil && len(files) == 0:
		return probes.NotApplicable("there is no CNI configuration")
	case err != nil:
		return probes.ResultFor(forwardingReasons, ForwardingUnreadable, "%v", err)
	}
	var faults health.Result
	for _, setting := range []struct {
		wanted       bool
		file, reason string
	}{
		{p.IPv4, "net/ipv4/ip_forward", ForwardingOff},
		{p.IPv6, "net/ipv6/conf/all/forwarding", ForwardingOff},
		{p.Bridge, "net/bridge/bridge-nf-call-iptables", BridgeFilterOff},
	} {
		if !setting.wanted {
			continue
		}
		text, err := p.sysctl(setting.file)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			faults = health.First(faults, probes.ResultFor(forwardingReasons, setting.reason, "%s does not exist", strings.ReplaceAll(setting.file, "/", ".")))
		case err != nil:
			faults = health.First(faults, probes.ResultFor(forwardingReasons, ForwardingUnreadable, "%v", err))
		case !isInteger(text):
			faults = health.First(faults, probes.ResultFor(forwardingReasons, ForwardingUnreadable, "%s: %q is not a number", strings.ReplaceAll(setting.file, "/", "."), text))
		case text == "0":
			faults = health.First(faults, probes.ResultFor(forwardingReasons, setting.reason, "%s is 0", strings.ReplaceAll(setting.file, "/", ".")))
		}
	}
	return health.First(faults, probes.OK("IP forwarding is enabled"))
}

// sysctl reads a kernel parameter. The value depends on the reader's network namespace, not on the /proc mount. A
// container that sees the host's /proc as an empty directory can therefore read its own /proc instead.
func (p forwardingProbe) sysctl(name string) (string, error) {
	content, err := p.host.ReadFile("/proc/sys/" + name)
	if _, unreadable := p.host.Stat("/proc/sys/net"); err != nil && errors.Is(unreadable, fs.ErrNotExist) {
		content, err = os.ReadFile("/proc/sys/" + name)
	}
	return strings.TrimSpace(string(content)), err
}

func isInteger(text string) bool {
	_, err := strconv.Atoi(text)
	return err == nil
}
