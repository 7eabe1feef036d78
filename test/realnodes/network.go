package realnodes

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
)

const (
	bridge = "nodes"
	// gateway is the address of the bridge, at which the nodes reach the API server and the registry.
	gateway    = "10.200.0.1"
	podNetwork = "10.244.0.0/16"

	// Registry is the address of the cluster's image registry, which serves plain HTTP.
	Registry = gateway + ":5000"
)

// newNode returns the name and the addresses of the node with a number from 1.
func newNode(number int) *Node {
	return &Node{
		Name:      fmt.Sprintf("node%d", number),
		Address:   fmt.Sprintf("10.200.0.%d", 10+number),
		PodSubnet: fmt.Sprintf("10.244.%d.0/24", number),
	}
}

// createNetwork creates the bridge, and the routes over which the test and the API server reach pods. The bridge has a fixed
// MAC address, because it would otherwise take that of a node and change it when the node reboots.
func createNetwork(ctx context.Context, nodes []*Node) error {
	commands := []string{
		"link set lo up",
		"link add " + bridge + " address 02:00:00:00:00:01 type bridge",
		"address add " + gateway + "/24 dev " + bridge,
		"link set " + bridge + " up",
	}
	for _, n := range nodes {
		commands = append(commands, "route add "+n.PodSubnet+" via "+n.Address)
	}
	return ip(ctx, commands...)
}

func deleteNetwork(ctx context.Context) error { return ip(ctx, "link delete "+bridge) }

func ip(ctx context.Context, commands ...string) error {
	cmd := exec.CommandContext(ctx, "ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w\n%s", commands, err, out)
	}
	return nil
}
