package realnodes

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/machines"
)

// Node is a machine with containerd, a kubelet and kube-proxy, which run as systemd units of these names.
type Node struct {
	Name, Address, PodSubnet string
	Machine                  *machines.Machine
	// GPUs is nil for a node without GPUs.
	GPUs *GPUs
}

// CNIConfigPath is the network configuration of a node. Its plugin ptp does not need the kernel module br_netfilter.
const CNIConfigPath = "/etc/cni/net.d/10-pods.conflist"

const initPath = "/usr/local/sbin/node-init"

// packages are the Debian packages that a node has in addition to those of any machine.
var packages = []string{"containerd", "runc", "containernetworking-plugins", "iptables", "nftables", "mount"}

// kubeletSysctls are the files in /proc/sys that a kubelet sets, with its values.
var kubeletSysctls = map[string]int{
	"vm/overcommit_memory":      1,
	"vm/panic_on_oom":           0,
	"kernel/panic":              10,
	"kernel/panic_on_oops":      1,
	"kernel/keys/root_maxkeys":  1000000,
	"kernel/keys/root_maxbytes": 25000000,
}

// templates are the files of a node. They are executed with a templateData.
//
//go:embed files
var templates embed.FS

type templateData struct {
	Node                         *Node
	Peers                        []*Node
	Gateway, PodNetwork, Sandbox string
	KubeletSysctls               map[string]int
	// DRA is true for a node with containerd 2 and NVIDIA's DRA driver.
	DRA bool
}

func (c *Cluster) boot(ctx context.Context, n *Node) error {
	dra := c.DRA && n.GPUs != nil
	files, err := render(templateData{
		Node:           n,
		Peers:          slices.DeleteFunc(slices.Clone(c.Nodes), func(peer *Node) bool { return peer == n }),
		Gateway:        gateway,
		PodNetwork:     podNetwork,
		Sandbox:        sandboxImage,
		KubeletSysctls: kubeletSysctls,
		DRA:            dra,
	})
	if err != nil {
		return fmt.Errorf("render the files of %s: %w", n.Name, err)
	}
	credentials, err := c.credentials(n)
	if err != nil {
		return err
	}
	// containerd's overlays cannot be on the machine's root, which is an overlay itself.
	images := c.dir.Join(n.Name)
	if err := os.Mkdir(images, 0o711); err != nil {
		return fmt.Errorf("create the image directory of %s: %w", n.Name, err)
	}
	binds := []machines.Bind{{Source: images, Target: "/var/lib/containerd", Writable: true}}
	for _, program := range []string{"kubelet", "kube-proxy"} {
		binds = append(binds, machines.Bind{Source: filepath.Join(c.ControlPlane.BinDir(), program), Target: "/usr/local/bin/" + program})
	}
	if n.GPUs != nil {
		binds = append(binds, n.GPUs.binds()...)
	}
	if dra {
		runtime, err := containerd2Binds(ctx)
		if err != nil {
			return err
		}
		binds = append(binds, runtime...)
	}
	n.Machine, err = machines.Boot(ctx, machines.Options{
		Name: n.Name, Packages: packages, Files: append(files, credentials...), Binds: binds,
		Bridge: bridge, Controllers: true, Init: initPath,
		// runc needs the keyring and, with unified cgroups, BPF. The agent's pod reads the kernel log.
		ExtraArgs: []string{"--capability=CAP_NET_ADMIN,CAP_SYSLOG,CAP_IPC_LOCK", "--system-call-filter=@keyring bpf syslog"},
	})
	return err
}

func render(data templateData) ([]machines.File, error) {
	files := []machines.File{{
		Path: "/etc/containerd/certs.d/" + Registry + "/hosts.toml",
		Text: fmt.Sprintf("server = %[1]q\n[host.%[1]q]\n", "http://"+Registry), // containerd uses HTTPS without the table
	}}
	err := fs.WalkDir(templates, "files", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		parsed, err := template.ParseFS(templates, path)
		if err != nil {
			return err
		}
		var text strings.Builder
		if err := parsed.Execute(&text, data); err != nil {
			return err
		}
		file := machines.File{Path: strings.TrimPrefix(path, "files"), Text: text.String()}
		if filepath.Dir(file.Path) == filepath.Dir(initPath) {
			file.Mode = 0o755
		}
		files = append(files, file)
		return nil
	})
	return files, err
}

// credentials returns the files in /etc/kubernetes with which the node and the API server authenticate each other.
func (c *Cluster) credentials(n *Node) ([]machines.File, error) {
	sources := map[string]string{"ca.crt": c.ControlPlane.CAFile()}
	for name, identity := range map[string][]string{
		"kubelet.conf":    {controlplane.NodeUser(n.Name), controlplane.NodesGroup},
		"kube-proxy.conf": {"system:kube-proxy"},
	} {
		local, err := c.ControlPlane.KubeconfigFor(identity[0], identity[1:]...)
		if err != nil {
			return nil, err
		}
		if sources[name], err = c.ControlPlane.KubeconfigVia(gateway, local); err != nil {
			return nil, err
		}
	}
	var files []machines.File
	for name, source := range sources {
		text, err := os.ReadFile(source)
		if err != nil {
			return nil, fmt.Errorf("read the credentials of %s: %w", n.Name, err)
		}
		files = append(files, machines.File{Path: "/etc/kubernetes/" + name, Text: string(text), Mode: 0o600})
	}
	return files, nil
}
