package cni

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/containernetworking/cni/libcni"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the cni-addresses check.
const (
	AddressesExhausted  = "PodAddressesExhausted"
	AddressesLow        = "PodAddressesLow"
	AddressesUnreadable = "PodAddressesUnreadable"
)

// ipamReasons are part of the public API.
var ipamReasons = reasons.Table{
	{Name: AddressesExhausted, Severity: reasons.Fatal, Description: "no IP address is left for new pods", Action: "check for addresses leaked by deleted pods, or give the node a larger range; host-local keeps one file per address under /var/lib/cni/networks, and you can remove those of deleted pods while no pod is starting"},
	{Name: AddressesLow, Severity: reasons.Degraded, Description: "few IP addresses are left for new pods", Action: "check for addresses leaked by deleted pods, or give the node a larger range"},
	{Name: AddressesUnreadable, Severity: reasons.Unknown, Description: "the allocated pod addresses could not be read", Action: "see the message"},
}

// IPAMOptions configures the cni-addresses check.
type IPAMOptions struct {
	ConfigDir       string `key:"configDir" doc:"CNI configuration directory (the container runtime's conf_dir)" is:"abspath"`
	DataDir         string `key:"dataDir" doc:"directory in which host-local records allocated addresses, unless the CNI configuration sets another" is:"abspath"`
	DegradedPercent int    `key:"degradedPercent" doc:"report degraded when at least this percentage of the addresses is allocated; 0: off" min:"0" max:"100"`
}

// IPAM is the "cni-addresses" check. It verifies that IP addresses are left for new pods.
//
// It finds the host-local plugin in the same CNI configuration as cni-config, and compares the number of allocated
// addresses with the size of the ranges. Each allocation is a file in a directory named after the network. Flannel uses
// host-local with the range from /run/flannel/subnet.env. Other plugins store their allocations elsewhere, so the check
// does not apply to them.
var IPAM = probes.Define(probes.Kind{
	Name:        "cni-addresses",
	Condition:   "fettle.dev/NetworkReady",
	Description: "Compares the number of pod addresses allocated by the host-local CNI plugin with the size of its ranges.",
	Reads:       "containerd's config.toml, the CNI configuration, /run/flannel/subnet.env and the network's directory in dataDir",
	Needs:       "root, if only root can read these files",
	Costs:       "a few small file reads, and a directory listing with one entry per pod",
	Reasons:     ipamReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
}, func() IPAMOptions {
	return IPAMOptions{ConfigDir: "/etc/cni/net.d", DataDir: "/var/lib/cni/networks", DegradedPercent: 90}
}, func(env probes.Env, o IPAMOptions) probes.Probe { return ipamProbe{host: env.Host, IPAMOptions: o} })

type ipamProbe struct {
	host *hostfs.Root
	IPAMOptions
}

func (ip ipamProbe) Run(context.Context) health.Result {
	pool, found, err := ip.findPool()
	switch {
	case err != nil:
		return probes.ResultFor(ipamReasons, AddressesUnreadable, "%v", err)
	case !found:
		return probes.NotApplicable("no CNI configuration uses the host-local plugin")
	case slices.ContainsFunc(pool.sets, rangeSet.usesPodCIDR):
		return probes.NotApplicable("network %s uses the Node's pod CIDR, which cannot be read from the host", pool.network)
	}
	allocated, err := ip.countAllocated(pool)
	if err != nil {
		return probes.ResultFor(ipamReasons, AddressesUnreadable, "%v", err)
	}
	return ip.evaluate(pool, allocated)
}

// pool holds the addresses that host-local can allocate for one network.
type pool struct {
	network, dataDir string
	// sets has one entry per address family or network path. A pod gets one address from each set.
	sets []rangeSet
}

type rangeSet []addressRange

// addressRange is one range in the host-local configuration.
type addressRange struct {
	Subnet     string `json:"subnet"`
	RangeStart string `json:"rangeStart"`
	RangeEnd   string `json:"rangeEnd"`
	Gateway    string `json:"gateway"`
}

// findPool returns the host-local pool of the CNI configuration that the runtime uses. An invalid configuration has no
// pool; cni-config reports it.
func (ip ipamProbe) findPool() (p pool, found bool, err error) {
	config := configChecker{host: ip.host, ConfigDir: ip.ConfigDir}.withRuntimeDirs()
	files, err := config.configFiles()
	if isNotExist(err) || err == nil && len(files) == 0 {
		return pool{}, false, nil
	}
	if err != nil {
		return pool{}, false, err
	}
	content, failure := config.read(files[0])
	if failure != nil {
		return pool{}, false, errors.New(failure.Message)
	}
	list, err := parse(files[0], content)
	if err != nil {
		return pool{}, false, nil //nolint:nilerr // cni-config reports it
	}
	if len(list.Plugins) > 0 {
		if delegates, _, _ := config.delegatesOf(files[0], list.Plugins[0]); len(delegates) > 0 { // cni-config reports a failure
			list = delegates[0]
		}
	}
	if len(list.Plugins) == 0 {
		return pool{}, false, nil
	}
	// Only the first plugin gives a pod its address. A range of a chained plugin, as in the AWS VPC CNI, has another purpose.
	return ip.poolOf(list.Name, list.Plugins[0])
}

// ipam is the ipam section of a plugin's configuration.
type ipam struct {
	Type string `json:"type"`
	addressRange
	Ranges  []rangeSet `json:"ranges"`
	DataDir string     `json:"dataDir"`
}

func (ip ipamProbe) poolOf(network string, plugin *libcni.PluginConfig) (pool, bool, error) {
	var c struct {
		Type     string `json:"type"`
		IPAM     ipam   `json:"ipam"`
		Delegate struct {
			IPAM ipam `json:"ipam"`
		} `json:"delegate"`
	}
	if err := json.Unmarshal(plugin.Bytes, &c); err != nil {
		return pool{}, false, fmt.Errorf("parse IPAM configuration of network %s: %w", network, err)
	}
	addresses := c.IPAM
	if c.Type == "flannel" && (addresses.Type == "" || addresses.Type == "host-local") {
		addresses = c.Delegate.IPAM
		addresses.Type = "host-local"
		if len(addresses.Ranges) == 0 && addresses.Subnet == "" {
			subnets, err := readFlannelRanges(ip.host, flannelSubnetFile(keysOf(plugin)))
			if err != nil {
				return pool{}, false, err
			}
			addresses.Ranges = subnets
		}
	}
	if addresses.Type != "host-local" {
		return pool{}, false, nil
	}
	p := pool{network: network, dataDir: addresses.DataDir, sets: addresses.Ranges}
	if p.dataDir == "" {
		p.dataDir = ip.DataDir
	}
	if addresses.Subnet != "" {
		p.sets = append([]rangeSet{{addresses.addressRange}}, p.sets...)
	}
	return p, len(p.sets) > 0, nil
}

// countAllocated returns the number of allocated addresses in each range set. Each allocation is a file named after the
// address.
func (ip ipamProbe) countAllocated(p pool) ([]int, error) {
	counts := make([]int, len(p.sets))
	entries, err := ip.host.ReadDir(path.Join(p.dataDir, p.network))
	if isNotExist(err) {
		return counts, nil // nothing allocated yet
	}
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		address, err := netip.ParseAddr(e.Name())
		if err != nil {
			continue // the lock file or last_reserved_ip
		}
		for i, set := range p.sets {
			if set.contains(address) {
				counts[i]++
			}
		}
	}
	return counts, nil
}

func (ip ipamProbe) evaluate(p pool, allocated []int) health.Result {
	result := probes.OK("network %s has free pod addresses", p.network)
	for i, set := range p.sets {
		size, err := set.size()
		if err != nil {
			return probes.ResultFor(ipamReasons, AddressesUnreadable, "network %s: %v", p.network, err)
		}
		if size.Cmp(big.NewInt(int64(allocated[i]))) <= 0 {
			return probes.ResultFor(ipamReasons, AddressesExhausted, "all addresses of %s in %s are allocated", p.network, set)
		}
		used := new(big.Int).Mul(big.NewInt(int64(allocated[i])), big.NewInt(100))
		if ip.DegradedPercent > 0 && used.Cmp(new(big.Int).Mul(size, big.NewInt(int64(ip.DegradedPercent)))) >= 0 {
			result = probes.ResultFor(ipamReasons, AddressesLow, "%d%% or more of the addresses of %s in %s are allocated", ip.DegradedPercent, p.network, set)
		}
	}
	return result
}

func (s rangeSet) String() string {
	var subnets []string
	for _, r := range s {
		subnets = append(subnets, r.Subnet)
	}
	return strings.Join(subnets, ", ")
}

// usesPodCIDR reports whether the set contains the placeholder usePodCidr or usePodCidrIPv6, which Calico and Canal
// replace with the Node's pod CIDR.
func (s rangeSet) usesPodCIDR() bool {
	return slices.ContainsFunc(s, func(r addressRange) bool { return strings.HasPrefix(strings.ToLower(r.Subnet), "usepodcidr") })
}

func (s rangeSet) contains(address netip.Addr) bool {
	for _, r := range s {
		if subnet, err := netip.ParsePrefix(r.Subnet); err == nil && subnet.Contains(address) {
			return true
		}
	}
	return false
}

// size returns the number of pod addresses in the set.
func (s rangeSet) size() (*big.Int, error) {
	all := new(big.Int)
	for _, r := range s {
		n, err := r.size()
		if err != nil {
			return nil, err
		}
		all.Add(all, n)
	}
	return all, nil
}

// size returns the number of pod addresses in the range. It excludes the network, broadcast and gateway addresses,
// which host-local never allocates.
func (r addressRange) size() (*big.Int, error) {
	subnet, err := netip.ParsePrefix(r.Subnet)
	if err != nil {
		return nil, fmt.Errorf("%q is not a subnet", r.Subnet)
	}
	subnet = subnet.Masked()
	first, last := subnet.Addr().Next(), lastAddress(subnet)
	if subnet.Addr().Is4() {
		last = last.Prev()
	}
	gateway := first
	if at, err := netip.ParseAddr(r.Gateway); err == nil {
		gateway = at
	}
	if at, err := netip.ParseAddr(r.RangeStart); err == nil {
		first = at
	}
	if at, err := netip.ParseAddr(r.RangeEnd); err == nil {
		last = at
	}
	if !first.IsValid() || !last.IsValid() || last.Less(first) {
		return new(big.Int), nil
	}
	n := new(big.Int).Sub(addressToInt(last), addressToInt(first))
	n.Add(n, big.NewInt(1))
	if !gateway.Less(first) && !last.Less(gateway) {
		n.Sub(n, big.NewInt(1))
	}
	return n, nil
}

func addressToInt(a netip.Addr) *big.Int { return new(big.Int).SetBytes(a.AsSlice()) }

// lastAddress returns the highest address of a subnet.
func lastAddress(p netip.Prefix) netip.Addr {
	bytes := p.Addr().AsSlice()
	for bit := p.Bits(); bit < len(bytes)*8; bit++ {
		bytes[bit/8] |= 1 << (7 - bit%8)
	}
	last, _ := netip.AddrFromSlice(bytes)
	return last
}
