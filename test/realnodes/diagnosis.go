package realnodes

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// diagnose returns the objects and logs that help to debug a failure.
func (c *Cluster) diagnose(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	var text strings.Builder
	commands := []string{
		"get nodes,hosts,hostworks,maintenances,nodewrights --output=wide",
		"get pods --all-namespaces --output=wide",
		"get events --all-namespaces --field-selector=type=Warning --sort-by=.metadata.creationTimestamp",
		"logs --namespace=fettle-system --selector=app.kubernetes.io/name --tail=30 --prefix --ignore-errors",
	}
	if c.DRA {
		commands = append(commands, "get resourceslices,resourceclaims",
			"logs --namespace="+DRARelease+" --selector=app.kubernetes.io/name --all-containers --tail=30 --prefix --ignore-errors")
	}
	for _, command := range commands {
		out, err := c.ControlPlane.Kubectl(ctx, strings.Fields(command)...)
		fmt.Fprintf(&text, "kubectl %s (error %v):\n%s\n", command, err, out)
	}
	for _, n := range c.Nodes {
		if n.Machine != nil {
			out, err := n.Machine.Exec(ctx, "journalctl", "--no-pager", "--lines=30")
			fmt.Fprintf(&text, "journal of %s (error %v):\n%s\n", n.Name, err, out)
		}
	}
	return text.String()
}
