package cni

import (
	"cmp"
	"encoding/json"
	"net"
	"net/url"
	"path"

	"github.com/containernetworking/cni/libcni"

	"github.com/fettle-dev/fettle/internal/host/hostlayout"
)

// pluginFacts describes what a CNI plugin needs besides its binary.
type pluginFacts struct {
	// daemon is the name of the plugin's daemon, or empty if it has none to query.
	daemon string
	// addresses returns where the daemon listens: host paths of Unix sockets, or TCP addresses. One response is enough.
	// Without an address, the daemon is not checked.
	addresses func(pluginKeys) []string
	query     query
	// guessed is true if the addresses are only defaults, which the plugin itself does not use.
	guessed bool
	// command identifies the process of a daemon whose address can be changed where the agent cannot read it.
	command *hostlayout.Command
	// kubeconfig returns the host path of the kubeconfig whose token the plugin sends for each pod, or "".
	kubeconfig func(pluginKeys) string
	// subnetFile returns the host path of the file from which the plugin reads the node's subnets.
	subnetFile func(pluginKeys) string
	// removesConfig is true if the daemon deletes its CNI configuration whenever it stops.
	removesConfig bool
}

// pluginKeys holds the keys of a plugin's configuration that pluginFacts use.
type pluginKeys struct {
	ClusterNetwork  string `json:"clusterNetwork"`
	CNSURL          string `json:"cnsurl"`
	DaemonSocketDir string `json:"daemonSocketDir"`
	Kubeconfig      string `json:"kubeconfig"`
	SubnetFile      string `json:"subnetFile"`
	Kubernetes      struct {
		Kubeconfig string `json:"kubeconfig"`
	} `json:"kubernetes"`
	IPAM struct {
		Kubernetes struct {
			Kubeconfig string `json:"kubeconfig"`
		} `json:"kubernetes"`
	} `json:"ipam"`
	Policy struct {
		Token string `json:"k8s_auth_token"`
	} `json:"policy"`
}

const (
	multusDaemon  = "multus-daemon"
	defaultCNSURL = "http://localhost:10090"
	ovnPlugin     = "ovn-k8s-cni-overlay"
	// ovnConfig is the name of the file that ovnkube-node writes.
	ovnConfig = "10-ovn-kubernetes.conf"
)

// knownPlugins maps the type of a CNI or IPAM plugin to its facts. The comments name their sources.
var knownPlugins = map[string]pluginFacts{
	// github.com/cilium/cilium, v1.18.2.
	"cilium-cni": {
		daemon: "cilium-agent",
		// pkg/defaults/defaults.go
		addresses: fixedAddresses("/var/run/cilium/cilium.sock"),
		// plugins/cilium-cni/cmd/cmd.go makes this request for STATUS. The status code is 200 even while the API server
		// or the kvstore is down (pkg/status/status_api_handler.go).
		query: httpQuery("/v1/healthz"),
		// pkg/client/client.go: CILIUM_SOCK in the runtime's environment moves the socket.
		command: &hostlayout.Command{NamePrefix: "cilium-agent"},
	},
	// github.com/projectcalico/calico. Canal uses the same plugin.
	"calico": {
		daemon: "calico-node",
		// node/pkg/health/health.go. github.com/tigera/operator selects 9199 on OpenShift.
		addresses: fixedAddresses("127.0.0.1:9099", "[::1]:9099", "127.0.0.1:9199"),
		guessed:   true,
		// libcalico-go/lib/health/health.go: 200, 204 or 503.
		query: httpQuery("/liveness"),
		// node/filesystem/etc/service/available/felix/run: "calico component felix", formerly "calico-node -felix".
		command: &hostlayout.Command{NamePrefix: "calico", ArgumentSuffix: "felix"},
		// cni-plugin/pkg/types/types.go. node/pkg/cni/token_watch.go renews the token, which lasts 24 hours.
		kubeconfig: func(k pluginKeys) string {
			if k.Policy.Token != "" { // it replaces the kubeconfig's token
				return ""
			}
			return k.Kubernetes.Kubeconfig
		},
	},
	// github.com/flannel-io/cni-plugin, flannel.go.
	"flannel": {subnetFile: flannelSubnetFile},
	// github.com/aws/amazon-vpc-cni-k8s.
	"aws-cni": {
		daemon: "aws-node",
		// cmd/routed-eni-cni-plugin/cni.go: the socket in v1.23.4, and the port in v1.20.4.
		addresses: fixedAddresses("/var/run/aws-node/ipamd.sock", "127.0.0.1:50051"),
		// pkg/ipamd/rpc_handler.go. cmd/aws-vpc-cni/main.go makes the same call.
		query: grpcHealthQuery,
	},
	// github.com/Azure/azure-container-networking: an IPAM type of azure-vnet. azure-vnet-ipam needs no daemon.
	"azure-cns": {
		daemon: "azure-cns",
		// cni/netconfig.go and cni/network/network.go
		addresses: func(k pluginKeys) []string { return loopbackAddresses(cmp.Or(k.CNSURL, defaultCNSURL)) },
		query:     anyHTTPResponse,
	},
	// The IPAM plugin of the same project, which AKS uses with Cilium.
	"azure-ipam": {
		daemon: "azure-cns",
		// azure-ipam/const.go
		addresses: fixedAddresses(loopbackAddresses(defaultCNSURL)...),
		query:     anyHTTPResponse,
	},
	// github.com/ovn-org/ovn-kubernetes.
	ovnPlugin: {
		daemon: "ovnkube-node",
		// go-controller/pkg/cni/types.go
		addresses: fixedAddresses("/var/run/ovn-kubernetes/cni/ovn-cni-server.sock"),
		// go-controller/pkg/cni/cniserver.go serves only POST requests.
		query: anyHTTPResponse,
		// dist/images/ovnkube.sh
		removesConfig: true,
	},
	// github.com/k8snetworkplumbingwg/multus-cni, v4.2.2: the thick plugin.
	"multus-shim": {
		daemon: multusDaemon,
		// pkg/server/api/shim.go and socket.go
		addresses: func(k pluginKeys) []string {
			return []string{path.Join("/", cmp.Or(k.DaemonSocketDir, "/run/multus"), "multus.sock")}
		},
		// pkg/server/server.go
		query: httpQuery("/healthz"),
		// pkg/server/config/manager.go
		removesConfig: true,
	},
}

// otherPlugin and otherIPAM have the keys in which most plugins name their kubeconfig, such as Linkerd, the thin plugin of Multus
// and Whereabouts.
var (
	otherPlugin = pluginFacts{kubeconfig: func(k pluginKeys) string { return cmp.Or(k.Kubeconfig, k.Kubernetes.Kubeconfig) }}
	otherIPAM   = pluginFacts{kubeconfig: func(k pluginKeys) string { return k.IPAM.Kubernetes.Kubeconfig }}
)

func fixedAddresses(addresses ...string) func(pluginKeys) []string {
	return func(pluginKeys) []string { return addresses }
}

// loopbackAddresses returns the TCP addresses of an HTTP URL, or none if its server may be on another host.
func loopbackAddresses(rawURL string) []string {
	u, err := url.Parse(rawURL)
	if err != nil || u.Scheme != "http" {
		return nil
	}
	port := cmp.Or(u.Port(), "80")
	switch host := u.Hostname(); {
	case host == "localhost":
		return []string{"127.0.0.1:" + port, "[::1]:" + port}
	case net.ParseIP(host).IsLoopback():
		return []string{net.JoinHostPort(host, port)}
	}
	return nil
}

func keysOf(plugin *libcni.PluginConfig) (keys pluginKeys) {
	_ = json.Unmarshal(plugin.Bytes, &keys) // a key of another type stays empty
	return keys
}

// factsOf returns the facts of a plugin and of the plugins that it calls.
func factsOf(plugin *libcni.PluginConfig) (all []pluginFacts) {
	types := []string{plugin.Network.Type, plugin.Network.IPAM.Type}
	if isMultus(plugin) && path.Base(keysOf(plugin).ClusterNetwork) == ovnConfig { // the file is missing while its daemon is down
		types = append(types, ovnPlugin)
	}
	for _, name := range types {
		if facts, known := knownPlugins[name]; known {
			all = append(all, facts)
		}
	}
	if _, known := knownPlugins[plugin.Network.Type]; !known {
		all = append(all, otherPlugin)
	}
	return append(all, otherIPAM)
}
