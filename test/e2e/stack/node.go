package stack

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/kubelet"
	"github.com/fettle-dev/fettle/test/machines"
)

// Paths on a machine.
const (
	AgentUnit       = "nodeagent.service"
	AgentConfigPath = "/etc/fettle/nodeagent.yaml"
	KubeconfigPath  = "/etc/fettle/kubeconfig"
	CNIConfigPath   = "/etc/cni/net.d/10-bridge.conflist"
)

// WorkerLabel is on every node of a stack.
const WorkerLabel = "node-role.kubernetes.io/worker"

// CNIConfig is a network configuration for the plugins of Debian's containernetworking-plugins.
const CNIConfig = `{
  "cniVersion": "0.4.0",
  "name": "bridge",
  "plugins": [
    {"type": "bridge", "bridge": "cni0", "isGateway": true, "ipMasq": true,
     "ipam": {"type": "host-local", "ranges": [[{"subnet": "10.88.0.0/24"}]]}},
    {"type": "portmap", "capabilities": {"portMappings": true}}
  ]
}
`

// containerDropIn turns off the settings that give a unit a private /proc. In a container, the boot ID is a mount in
// /proc, which a private /proc lacks, so the agent would read the test host's boot ID. Real hosts are not affected.
const containerDropIn = `[Service]
ProtectKernelTunables=no
ProtectControlGroups=no
`

// environment is the unit's nodeagent.env. Machines share the test host's network, and the tests must not depend on
// whether its IPv4 and IPv6 gateways respond.
const environment = "FETTLE_CHECKS_DEFAULT_ROUTE_SEVERITY=info\n"

// debianPlugins is where Debian puts CNI plugins.
const debianPlugins = "/usr/lib/cni"

// Node is one machine with its agent and its fake kubelet.
type Node struct {
	Name    string
	Machine *machines.Machine

	stack   *Stack
	cancel  context.CancelFunc
	kubelet chan error
}

// NodeOptions describe one node of a stack.
type NodeOptions struct {
	// Name is the name of the host and of the Node. If it is empty, NodeForTest chooses one that is unique.
	Name string
	// AgentConfig is added to the agent's nodeagent.yaml. Empty selects the shipped defaults.
	AgentConfig string
	// Binds are bind mounts into the machine.
	Binds []machines.Bind
}

// NodeForTest adds a node to a running stack and removes its machine and its Node at the end of the test. Parallel tests
// may call it on the same stack. The node is not listed in Nodes.
func (s *Stack) NodeForTest(t testing.TB, opts NodeOptions) *Node {
	t.Helper()
	if opts.Name == "" {
		opts.Name = fmt.Sprintf("node-%d", s.added.Add(1))
	}
	n, err := s.startNode(t.Context(), t.Context(), opts)
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		if t.Failed() {
			t.Log(s.controllerLog() + n.journalTail(ctx))
		}
		stopped := n.stop()
		deleted := s.Client.Delete(ctx, &corev1.Node{Name: n.Name})
		if err := errors.Join(stopped, client.IgnoreNotFound(deleted)); err != nil {
			t.Error(err)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// startNode boots the machine with the shipped unit, registers its Node, and starts the agent. ctx is the lifetime of
// the stack, and starting limits only the startup.
func (s *Stack) startNode(ctx, starting context.Context, opts NodeOptions) (*Node, error) {
	name := opts.Name
	n := &Node{Name: name, stack: s}
	if _, err := os.Stat(debianPlugins + "/bridge"); err != nil {
		return n, fmt.Errorf("the machines use the CNI plugins of Debian's containernetworking-plugins; run tools/prepare: %w", err)
	}
	binds := []machines.Bind{{Source: debianPlugins, Target: "/opt/cni/bin"}}
	if s.opts.Release == "" {
		for _, program := range agentPrograms {
			binds = append(binds, machines.Bind{Source: s.Program(program), Target: "/usr/bin/" + program})
		}
	}
	var err error
	n.Machine, err = machines.Boot(starting, machines.Options{
		Name:  name,
		Binds: append(binds, opts.Binds...),
		Files: []machines.File{
			{Path: AgentConfigPath, Text: "nodeName: " + name + "\nkubeconfig: " + KubeconfigPath + "\n" + opts.AgentConfig},
			{Path: "/etc/fettle/nodeagent.env", Text: environment},
			{Path: CNIConfigPath, Text: CNIConfig},
		},
	})
	if err != nil {
		return n, err
	}
	if err := n.StartKubelet(ctx); err != nil {
		return n, err
	}
	node, err := n.Join(starting)
	if err != nil {
		return n, err
	}
	kubeconfig, err := n.NewKubeconfig(starting, node)
	if err != nil {
		return n, err
	}
	if err := n.Machine.WriteFile(starting, KubeconfigPath, kubeconfig, 0o600); err != nil {
		return n, err
	}
	// The unit is installed after the first boot, during which systemd would enable it.
	if err := n.installAgent(starting, s.initialTree); err != nil {
		return n, err
	}
	_, err = n.Machine.Exec(starting, "systemctl", "enable", "--now", AgentUnit)
	return n, err
}

// StartKubelet starts the fake kubelet, which registers the Node if it does not exist.
func (n *Node) StartKubelet(ctx context.Context) error {
	kubeconfig, err := n.stack.ControlPlane.KubeconfigFor(controlplane.NodeUser(n.Name), controlplane.NodesGroup)
	if err != nil {
		return err
	}
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return fmt.Errorf("read the kubelet's kubeconfig: %w", err)
	}
	ctx, n.cancel = context.WithCancel(ctx)
	n.kubelet = make(chan error, 1)
	go func() {
		n.kubelet <- kubelet.Run(ctx, config, kubelet.Options{
			Node:   n.Name,
			BootID: n.Machine.BootID,
		})
	}()
	return nil
}

// StopKubelet stops the fake kubelet. It does not delete the Node.
func (n *Node) StopKubelet() error {
	if n.cancel == nil {
		return nil
	}
	n.cancel()
	n.cancel = nil
	return <-n.kubelet
}

// Join waits until the kubelet has registered the Node and adds the worker label, which kubelets may not set.
func (n *Node) Join(ctx context.Context) (*corev1.Node, error) {
	var node *corev1.Node
	err := await.Poll(ctx, "node "+n.Name+" to be registered", func(ctx context.Context) (err error) {
		node, err = n.stack.GetNode(ctx, n.Name)
		return err
	})
	if err != nil {
		return nil, err
	}
	labelled := node.DeepCopy()
	labelled.Labels[WorkerLabel] = ""
	if err := n.stack.Client.Patch(ctx, labelled, client.MergeFrom(node)); err != nil {
		return nil, fmt.Errorf("label node %s as a worker: %w", n.Name, err)
	}
	return labelled, nil
}

// NewKubeconfig returns a kubeconfig with a ServiceAccount token bound to the Node, as an administrator would install
// on a bare-metal host.
func (n *Node) NewKubeconfig(ctx context.Context, node *corev1.Node) (string, error) {
	path, err := n.stack.ControlPlane.ServiceAccountKubeconfig(ctx, "fettle-system", "nodeagent", node)
	if err != nil {
		return "", err
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("read the agent's kubeconfig: %w", err)
	}
	return string(text), nil
}

// BreakCNI replaces the machine's CNI configuration with invalid JSON.
func (n *Node) BreakCNI(ctx context.Context) error {
	return n.Machine.WriteFile(ctx, CNIConfigPath, "{", 0o644)
}

// BreakCNIAtShutdown breaks the CNI configuration at the machine's next shutdown, so that the fault appears after a
// reboot.
func (n *Node) BreakCNIAtShutdown(ctx context.Context) error {
	_, err := n.Machine.Exec(ctx, "systemd-run", "--quiet", "--service-type=oneshot", "--remain-after-exit",
		`--property=ExecStop=/bin/sh -c "printf { > `+CNIConfigPath+`"`, "/bin/true")
	return err
}

// RepairCNI restores the CNI configuration.
func (n *Node) RepairCNI(ctx context.Context) error {
	return n.Machine.WriteFile(ctx, CNIConfigPath, CNIConfig, 0o644)
}

// StopAgent stops the agent's unit.
func (n *Node) StopAgent(ctx context.Context) error {
	_, err := n.Machine.Exec(ctx, "systemctl", "stop", AgentUnit)
	return err
}

// StartAgent starts the agent's unit.
func (n *Node) StartAgent(ctx context.Context) error {
	_, err := n.Machine.Exec(ctx, "systemctl", "start", AgentUnit)
	return err
}

// KillAgent kills the agent with SIGKILL; systemd starts it again.
func (n *Node) KillAgent(ctx context.Context) error {
	_, err := n.Machine.Exec(ctx, "systemctl", "kill", "--signal=SIGKILL", AgentUnit)
	return err
}

func (n *Node) stop() error {
	err := n.StopKubelet()
	if n.Machine == nil {
		return err
	}
	return errors.Join(err, n.Machine.Remove())
}

func (n *Node) journalTail(ctx context.Context) string {
	if n.Machine == nil {
		return ""
	}
	journal, err := n.Machine.Exec(ctx, "journalctl", "--no-pager", "--lines=60", "--output=short-precise", "--unit="+AgentUnit)
	if err != nil {
		journal = err.Error()
	}
	return fmt.Sprintf("agent of %s:\n%s\n", n.Name, journal)
}
