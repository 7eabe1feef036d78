package cni

import (
	"cmp"
	"strings"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
)

const flannelDaemon = "flanneld"

// flannelSubnetFile returns the host path at which flannel's daemon writes the node's subnets for its plugin.
func flannelSubnetFile(k pluginKeys) string { return cmp.Or(k.SubnetFile, "/run/flannel/subnet.env") }

// readFlannelRanges returns the node's subnets. It returns none if the file is missing, which means that flannel has not
// started yet.
func readFlannelRanges(host *hostfs.Root, file string) ([]rangeSet, error) {
	content, err := host.ReadFile(file)
	if isNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var sets []rangeSet
	for line := range strings.Lines(string(content)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if (name == "FLANNEL_SUBNET" || name == "FLANNEL_IPV6_SUBNET") && value != "" {
			sets = append(sets, rangeSet{{Subnet: value}})
		}
	}
	return sets, nil
}

// checkFlannel reports whether flannel's daemon has started. The plugin needs only its file, which a reboot removes.
func checkFlannel(host *hostfs.Root, file string) health.Result {
	switch ranges, err := readFlannelRanges(host, file); {
	case err != nil:
		return probes.ResultFor(daemonReasons, DaemonUnknown, "%s: %v", flannelDaemon, err)
	case len(ranges) == 0:
		return probes.ResultFor(daemonReasons, DaemonDown, "%s has not written the node's subnet to %s", flannelDaemon, file).About(flannelDaemon)
	}
	return probes.OK("%s has written %s", flannelDaemon, file)
}
