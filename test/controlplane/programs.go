package controlplane

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/process"
)

const (
	serviceRange      = "10.0.0.0/24"
	apiServiceAddress = "10.0.0.1"
	qemuHostAddress   = "10.0.2.2" // the host as seen by a guest of QEMU's user network
	serviceIssuer     = "https://kubernetes.default.svc.cluster.local"

	adminGroup        = "system:masters"
	controllerUser    = "system:kube-controller-manager"
	schedulerUser     = "system:kube-scheduler"
	kubeletClientUser = "kube-apiserver-kubelet-client" // the API server's identity when it calls kubelets
)

// The flags follow kubeadm. Differences are explained next to the flag.

func (c *ControlPlane) startEtcd() (*process.Process, error) {
	return c.start("etcd",
		"--name=etcd",
		"--data-dir="+c.dir.Join("etcd"),
		"--listen-client-urls="+c.etcdSocket(),
		"--listen-peer-urls=unix://"+c.dir.Join("peer.sock"),
		"--advertise-client-urls=http://127.0.0.1:2379",       // these URLs must have a port, but are never dialed: there is
		"--initial-advertise-peer-urls=http://127.0.0.1:2380", // only one member, and its only client uses the socket
		"--initial-cluster=etcd=http://127.0.0.1:2380",
		"--quota-backend-bytes=8589934592", // for the largest benchmark
		"--unsafe-no-fsync",                // the data need not survive a host crash
	)
}

func (c *ControlPlane) etcdSocket() string { return "unix://" + c.dir.Join("etcd.sock") }

func (c *ControlPlane) startAPIServer() (*process.Process, error) {
	args := []string{
		"--etcd-servers=" + c.etcdSocket(),
		"--bind-address=127.0.0.1",
		"--secure-port=" + c.port.String(),
		"--permit-port-sharing", // the port stays reserved while the server is down
		"--advertise-address=" + c.opts.AdvertiseAddress,
		"--tls-cert-file=" + c.pki("apiserver.crt"), "--tls-private-key-file=" + c.pki("apiserver.key"),
		"--client-ca-file=" + c.ca.file(),
		"--kubelet-client-certificate=" + c.pki("kubelet-client.crt"), "--kubelet-client-key=" + c.pki("kubelet-client.key"),
		"--kubelet-preferred-address-types=" + c.kubeletAddressTypes(),
		"--service-account-issuer=" + serviceIssuer,
		"--service-account-key-file=" + c.pki("sa.key"), "--service-account-signing-key-file=" + c.pki("sa.key"),
		"--service-cluster-ip-range=" + serviceRange,
		"--authorization-mode=Node,RBAC",
		"--enable-admission-plugins=NodeRestriction",
		"--enable-bootstrap-token-auth",
		"--allow-privileged",
		"--shutdown-delay-duration=0s",
	}
	if c.opts.Audit {
		args = append(args,
			"--audit-policy-file="+c.dir.Join("audit-policy.yaml"),
			"--audit-log-path="+c.auditLog(),
			"--audit-log-mode=blocking",
			"--audit-log-maxsize=1000000", // in MB; the log must never rotate, because marks are file offsets
		)
	}
	if c.egress != nil {
		args = append(args, "--egress-selector-config-file="+c.dir.Join("egress.yaml"))
	}
	args = append(args, c.opts.ExtraAPIServerArgs...)
	if len(c.opts.HostAliases) == 0 {
		return c.start("kube-apiserver", args...)
	}
	// Use a private mount namespace with a separate /etc/hosts. unshare and sh both exec, so the process is the API
	// server.
	command := append([]string{"unshare", "-m", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, c.dir.Join("hosts"), c.binary("kube-apiserver")}, args...)
	return process.Start(process.Spec{Command: command, Env: environment(), Log: c.dir.Join("kube-apiserver.log")})
}

func (c *ControlPlane) kubeletAddressTypes() string {
	if len(c.opts.HostAliases) > 0 {
		return "Hostname"
	}
	return "InternalIP,ExternalIP,Hostname"
}

func (c *ControlPlane) startControllerManager() (*process.Process, error) {
	args := append(c.controllerArgs(c.controllerPort, c.controllerKubeconfig),
		"--controllers=*,bootstrapsigner,tokencleaner",
		"--use-service-account-credentials",
		"--root-ca-file="+c.ca.file(),
		"--service-account-private-key-file="+c.pki("sa.key"),
		"--cluster-signing-cert-file="+c.ca.file(), "--cluster-signing-key-file="+c.pki("ca.key"),
		"--service-cluster-ip-range="+serviceRange,
	)
	return c.start("kube-controller-manager", append(args, c.opts.ExtraControllerManagerArgs...)...)
}

func (c *ControlPlane) startScheduler() (*process.Process, error) {
	return c.start("kube-scheduler", c.controllerArgs(c.schedulerPort, c.schedulerKubeconfig)...)
}

// controllerArgs returns the flags shared by the controller manager and the scheduler. Leader election is off: there is
// one replica of each, and it would exit whenever a test stops the API server for longer than the lease duration.
func (c *ControlPlane) controllerArgs(p *port.Port, kubeconfig string) []string {
	return []string{
		"--kubeconfig=" + kubeconfig, "--authentication-kubeconfig=" + kubeconfig, "--authorization-kubeconfig=" + kubeconfig,
		"--bind-address=127.0.0.1", "--secure-port=" + p.String(), "--permit-port-sharing",
		"--tls-cert-file=" + c.pki("apiserver.crt"), "--tls-private-key-file=" + c.pki("apiserver.key"),
		"--client-ca-file=" + c.ca.file(),
		"--leader-elect=false",
	}
}

func (c *ControlPlane) start(program string, args ...string) (*process.Process, error) {
	return process.Start(process.Spec{
		Command: append([]string{c.binary(program)}, args...),
		Env:     environment(),
		Log:     c.dir.Join(program + ".log"),
	})
}

// environment returns the environment of the control plane's processes. Tests trade memory for CPU time, which makes a
// start about a sixth cheaper. Benchmarks keep the runtime's default, as real clusters do.
func environment() []string {
	if !testing.Testing() {
		return os.Environ()
	}
	return append(os.Environ(), "GOGC=400")
}

func (c *ControlPlane) binary(program string) string { return filepath.Join(c.binaries, program) }

func (c *ControlPlane) pki(name string) string { return c.dir.Join("pki", name) }

// writeHosts writes the API server's /etc/hosts, which consists of the host's entries and the aliases.
func (c *ControlPlane) writeHosts() error {
	own, err := os.ReadFile("/etc/hosts")
	if err != nil {
		return fmt.Errorf("read /etc/hosts: %w", err)
	}
	var text strings.Builder
	text.Write(own)
	text.WriteByte('\n')
	for _, name := range slices.Sorted(maps.Keys(c.opts.HostAliases)) {
		fmt.Fprintf(&text, "%s %s\n", c.opts.HostAliases[name], name)
	}
	if err := os.WriteFile(c.dir.Join("hosts"), []byte(text.String()), 0o644); err != nil {
		return fmt.Errorf("write hosts file for the API server: %w", err)
	}
	return nil
}
