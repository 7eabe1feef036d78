package hostlayout

import "github.com/fettle-dev/fettle/internal/host/hostfs"

// The directories of the MicroK8s snap, which its argument files call $SNAP_DATA and $SNAP_COMMON.
const (
	microK8sData   = "/var/snap/microk8s/current"
	microK8sCommon = "/var/snap/microk8s/common"
)

// Sockets of container runtimes.
const (
	containerdSocket = "/run/containerd/containerd.sock"
	rancherSocket    = "/run/k3s/containerd/containerd.sock"
	k0sSocket        = "/run/k0s/containerd.sock"
	microK8sSocket   = microK8sCommon + "/run/containerd.sock"
	crioSocket       = "/run/crio/crio.sock"
	dockerSocket     = "/run/cri-dockerd.sock"
	// rancherDockerSocket is the socket of k3s --docker.
	rancherDockerSocket = "/run/k3s/cri-dockerd/cri-dockerd.sock"
)

// runtimeSockets are in order of precedence. The host's own containerd is last, because Docker runs it beside any other runtime.
var runtimeSockets = []string{rancherSocket, rancherDockerSocket, k0sSocket, microK8sSocket, crioSocket, dockerSocket, containerdSocket}

// containerdLayout is where a distribution puts containerd. root is empty if it is containerd's default.
type containerdLayout struct{ file, socket, root string }

// containerdConfigs returns the layouts in order of precedence. k3s, RKE2, k0s and MicroK8s run their own containerd, even
// beside another.
func containerdConfigs(host *hostfs.Root) []containerdLayout {
	k3s, rke2 := readRancher(host, "k3s", process{}).dataDir, readRancher(host, "rke2", process{}).dataDir
	return []containerdLayout{
		{k3s + "/agent/etc/containerd/config.toml", rancherSocket, k3s + "/agent/containerd"},
		{rke2 + "/agent/etc/containerd/config.toml", rancherSocket, rke2 + "/agent/containerd"},
		{"/etc/k0s/containerd.toml", k0sSocket, "/var/lib/k0s/containerd"},
		{microK8sData + "/args/containerd.toml", microK8sSocket, microK8sCommon + "/var/lib/containerd"},
		{"/etc/cri/containerd.toml", containerdSocket, ""}, // Talos
		{containerdConfig, containerdSocket, ""},
	}
}

// Default configuration files of the runtimes.
const (
	containerdConfig    = "/etc/containerd/config.toml"
	crioConfig          = "/etc/crio/crio.conf"
	crioDropIns         = "/etc/crio/crio.conf.d"
	crioPolicyDir       = "/etc/crio/policies"
	registriesConfig    = "/etc/containers/registries.conf"
	registriesDropIns   = "/etc/containers/registries.conf.d"
	storageConfig       = "/etc/containers/storage.conf"
	vendorStorageConfig = "/usr/share/containers/storage.conf"
	dockerConfig        = "/etc/docker/daemon.json"
)

// defaultPolicies are where CRI-O searches for its image policy if its settings name none, in order.
var defaultPolicies = []string{"/root/.config/containers/policy.json", "/etc/containers/policy.json", "/usr/share/containers/policy.json"}

// crioEnvFiles hold variables for CRI-O's systemd unit.
var crioEnvFiles = []string{"/etc/default/crio", "/etc/sysconfig/crio"}

// Default directories for images and logs.
const (
	containerdRoot = "/var/lib/containerd"
	crioRoot       = "/var/lib/containers/storage"
	dockerRoot     = "/var/lib/docker"
	podLogDir      = "/var/log/pods"
)

// Paths of k3s and RKE2. The first two hold a directory for each product. rancherCNIConfigDir is below the data directory.
const (
	rancherConfigDirs   = "/etc/rancher"
	rancherDataDirs     = "/var/lib/rancher"
	rancherCNIConfigDir = "/agent/etc/cni/net.d"
	localUnitDir        = "/etc/systemd/system"
)

// kubeletProcesses are the names of the kubelet and of the processes that embed one.
var kubeletProcesses = []string{"kubelet", "k3s-server", "k3s-agent", "kubelite"}

const kubeadmKubeletConfig = defaultKubeletRoot + "/config.yaml"

// kubeadmFlagFiles hold flags of the kubelet, in the order in which kubeadm's systemd unit passes them.
var kubeadmFlagFiles = []string{defaultKubeletRoot + "/kubeadm-flags.env", "/etc/default/kubelet", "/etc/sysconfig/kubelet"}

// defaultRegistryDirs are where containerd 2 searches for hosts.toml when its configuration has no config_path.
var defaultRegistryDirs = []string{"/etc/containerd/certs.d", "/etc/docker/certs.d"}

// defaultKubeletRoot is the default of the kubelet's --root-dir. Every kubelet creates it, even one with another root.
const defaultKubeletRoot = "/var/lib/kubelet"

// k3s runs the kubelet inside its own process, so no command line shows these.
const (
	rancherProviderConfig = "/var/lib/rancher/credentialprovider/config.yaml"
	rancherProviderDir    = "/var/lib/rancher/credentialprovider/bin"
)

// TrustStores returns the files in which distributions keep their trusted CA certificates.
func TrustStores() []string {
	return []string{
		"/etc/ssl/certs/ca-certificates.crt",                // Debian, Ubuntu, Flatcar, COS, Talos
		"/etc/pki/tls/certs/ca-bundle.crt",                  // Amazon Linux, Bottlerocket, RHEL, Azure Linux
		"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // Fedora
		"/etc/ssl/ca-bundle.pem",                            // SUSE
		"/etc/ssl/cert.pem",                                 // Alpine
		"/etc/ssl/certs/ca-certificates",                    // older releases of Talos
	}
}

// StepMountDir holds the mount points at which the agent makes fettle-step executable on a host whose state directory is noexec.
// It is outside /run/fettle, so that a mount cannot keep that directory from being removed.
const StepMountDir = "/run/fettle-exec"

// dbusFiles show that the system bus is running or installed.
var dbusFiles = []string{
	"/run/dbus/system_bus_socket", "/usr/lib/systemd/system/dbus.socket", "/lib/systemd/system/dbus.socket", "/etc/systemd/system/dbus.socket",
}
