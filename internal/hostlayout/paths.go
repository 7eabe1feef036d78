package hostlayout

// Sockets of container runtimes.
const (
	containerdSocket = "/run/containerd/containerd.sock"
	rancherSocket    = "/run/k3s/containerd/containerd.sock"
	crioSocket       = "/run/crio/crio.sock"
	dockerSocket     = "/run/cri-dockerd.sock"
)

// runtimeSockets are in order of precedence. The host's own containerd is last, because Docker runs it beside any other runtime.
var runtimeSockets = []string{rancherSocket, crioSocket, dockerSocket, containerdSocket}

// containerdConfigs are in order of precedence. k3s and RKE2 run their own containerd, even beside another.
var containerdConfigs = []struct{ file, socket string }{
	{"/var/lib/rancher/k3s/agent/etc/containerd/config.toml", rancherSocket},
	{"/var/lib/rancher/rke2/agent/etc/containerd/config.toml", rancherSocket},
	{"/etc/containerd/config.toml", containerdSocket},
}

// defaultRegistryDirs are where containerd 2 searches for hosts.toml when its configuration has no config_path.
var defaultRegistryDirs = []string{"/etc/containerd/certs.d", "/etc/docker/certs.d"}

// defaultKubeletRoot is the default of the kubelet's --root-dir.
const defaultKubeletRoot = "/var/lib/kubelet"

// k3s runs the kubelet inside its own process, so no command line shows these.
const (
	rancherProviderConfig = "/var/lib/rancher/credentialprovider/config.yaml"
	rancherProviderDir    = "/var/lib/rancher/credentialprovider/bin"
)

// TrustStores returns the files in which distributions keep their trusted CA certificates.
func TrustStores() []string {
	return []string{
		"/etc/ssl/certs/ca-certificates.crt",                // Debian, Ubuntu, Flatcar, COS
		"/etc/pki/tls/certs/ca-bundle.crt",                  // Amazon Linux, Bottlerocket, RHEL, Azure Linux
		"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // Fedora
		"/etc/ssl/ca-bundle.pem",                            // SUSE
		"/etc/ssl/cert.pem",                                 // Alpine
	}
}
