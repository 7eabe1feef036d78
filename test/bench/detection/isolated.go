package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/vishvananda/netns"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	runtimev1 "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/process"
)

// isolatedNode is the node of an agent that runs as a process in its own network namespace. Unlike a machine, it can lose links and
// routes, and it can read the kernel log.
const isolatedNode = "isolated"

// Each check has its own condition, because the host's other checks may fail. The log pattern matches a real message of the kernel.
const isolatedConfig = `nodeName: ` + isolatedNode + `
kubeconfig: KUBECONFIG
stateDir: DIR/state
endpoints: {socket: DIR/agent.sock, statusFile: ""}
work: {disabled: true}
checks:
- {name: interfaces, condition: fettle.dev/Link, flapping: {changes: 0}}
- {name: default-route, condition: fettle.dev/Route, flapping: {changes: 0}}
- {name: container-runtime, condition: fettle.dev/Socket, endpoint: "unix://DIR/cri.sock", flapping: {changes: 0}}
- {name: log, kind: log-pattern, condition: fettle.dev/Log, pattern: "bench0:? entered promiscuous", ends: "bench0:? left promiscuous", lookback: 1s, flapping: {changes: 0}}
`

// isolated is that agent and its surroundings.
type isolated struct {
	namespace, dir string
	relay          net.Listener
	cri            *grpc.Server
	agent          *process.Process
}

// start starts the agent. The caller must call stop even if it fails.
func (i *isolated) start(ctx context.Context, s *stack.Stack) (err error) {
	if i.dir, err = os.MkdirTemp("", "fettle-detection-"); err != nil {
		return err
	}
	i.namespace = filepath.Base(i.dir)
	if out, err := exec.CommandContext(ctx, "ip", "netns", "add", i.namespace).CombinedOutput(); err != nil {
		return fmt.Errorf("create a network namespace: %w: %s", err, out)
	}
	err = i.ip(ctx, "link set lo up", "link add bench0 type veth peer name far0", "address add 10.9.0.2/24 dev bench0",
		"link set far0 up", "link set bench0 up", "route add default dev bench0")
	if err := errors.Join(err, i.setRuntime(ctx, false), i.relayTo(ctx, strings.TrimPrefix(s.ControlPlane.Config().Host, "https://"))); err != nil {
		return err
	}
	node := &corev1.Node{Name: isolatedNode, Labels: map[string]string{corev1.LabelHostname: isolatedNode}}
	if err := s.Client.Create(ctx, node); err != nil {
		return err
	}
	kubeconfig, err := s.ControlPlane.ServiceAccountKubeconfig(ctx, "fettle-system", "nodeagent", node)
	if err != nil {
		return err
	}
	config := filepath.Join(i.dir, "nodeagent.yaml")
	if err := os.WriteFile(config, []byte(strings.NewReplacer("KUBECONFIG", kubeconfig, "DIR", i.dir).Replace(isolatedConfig)), 0o600); err != nil {
		return err
	}
	i.agent, err = process.Start(process.Spec{
		Command: []string{"ip", "netns", "exec", i.namespace, s.Program("nodeagent"), "run", "--config=" + config}, Log: filepath.Join(i.dir, "agent.log"),
	})
	return err
}

func (i *isolated) stop(ctx context.Context) error {
	var err error
	if i.agent != nil {
		err = i.agent.Failure()
		i.agent.Kill()
	}
	if i.cri != nil {
		i.cri.Stop()
	}
	if i.relay != nil {
		err = errors.Join(err, i.relay.Close())
	}
	return errors.Join(err, exec.CommandContext(context.WithoutCancel(ctx), "ip", "netns", "delete", i.namespace).Run(), os.RemoveAll(i.dir))
}

// rows returns the faults of the agent. A closed socket may be a restart, so that row waits for its failure threshold.
func (i *isolated) rows() []row {
	toggle := func(fault, repair string) func(context.Context, bool) error {
		return func(ctx context.Context, broken bool) error {
			return i.ip(ctx, map[bool]string{true: fault, false: repair}[broken])
		}
	}
	return []row{
		{name: "link lost its carrier", node: isolatedNode, condition: "fettle.dev/Link", set: toggle("link set far0 down", "link set far0 up"), slowBudget: "13"},
		{name: "default route removed", node: isolatedNode, condition: "fettle.dev/Route", set: toggle("route delete default", "route replace default dev bench0"), slowBudget: "13"},
		{name: "kernel log message", node: isolatedNode, condition: "fettle.dev/Log", set: toggle("link set bench0 promisc on", "link set bench0 promisc off")},
		{name: "runtime socket closed, unit active", node: isolatedNode, condition: "fettle.dev/Socket", set: i.setRuntime, slowBudget: "3 for the untaint"},
	}
}

// ip runs commands of ip(8) in the namespace.
func (i *isolated) ip(ctx context.Context, commands ...string) error {
	for _, command := range commands {
		if out, err := exec.CommandContext(ctx, "ip", append([]string{"-n", i.namespace}, strings.Fields(command)...)...).CombinedOutput(); err != nil {
			return fmt.Errorf("ip %s: %w: %s", command, err, out)
		}
	}
	return nil
}

// relayTo makes the API server's loopback address reachable from the namespace.
func (i *isolated) relayTo(ctx context.Context, address string) error {
	listening := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		handle, err := netns.GetFromName(i.namespace)
		if err == nil {
			err = errors.Join(netns.Set(handle), handle.Close())
		}
		if err == nil {
			i.relay, err = new(net.ListenConfig).Listen(ctx, "tcp", address)
		}
		listening <- err
	}()
	if err := <-listening; err != nil {
		return fmt.Errorf("listen in the network namespace: %w", err)
	}
	go func() {
		for in, err := i.relay.Accept(); err == nil; in, err = i.relay.Accept() {
			out, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err != nil {
				in.Close()
				continue
			}
			go func() { _, _ = io.Copy(out, in); out.Close() }()
			go func() { _, _ = io.Copy(in, out); in.Close() }()
		}
	}()
	return nil
}

// setRuntime stops or starts a stand-in for the container runtime.
func (i *isolated) setRuntime(ctx context.Context, broken bool) error {
	if broken {
		i.cri.Stop()
		i.cri = nil
	}
	if broken || i.cri != nil {
		return nil
	}
	socket, err := new(net.ListenConfig).Listen(ctx, "unix", filepath.Join(i.dir, "cri.sock"))
	if err != nil {
		return err
	}
	server := grpc.NewServer()
	runtimev1.RegisterRuntimeServiceServer(server, &readyRuntime{})
	go func() { _ = server.Serve(socket) }() // returns when the server is stopped
	i.cri = server
	return nil
}

type readyRuntime struct {
	runtimev1.UnimplementedRuntimeServiceServer
}

func (*readyRuntime) Version(context.Context, *runtimev1.VersionRequest) (*runtimev1.VersionResponse, error) {
	return &runtimev1.VersionResponse{RuntimeName: "stand-in", RuntimeVersion: "1", RuntimeApiVersion: "v1"}, nil
}

func (*readyRuntime) Status(context.Context, *runtimev1.StatusRequest) (*runtimev1.StatusResponse, error) {
	return &runtimev1.StatusResponse{Status: &runtimev1.RuntimeStatus{Conditions: []*runtimev1.RuntimeCondition{
		{Type: runtimev1.RuntimeReady, Status: true}, {Type: runtimev1.NetworkReady, Status: true},
	}}}, nil
}
