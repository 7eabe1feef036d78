package view

import (
	"crypto/sha256"
	"fmt"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/racks"
)

func contentOf(work fettlev1alpha1.PlannedWork) harm.Content {
	content := harm.Content{strconv.Itoa(len(work.Packages))}
	for i := range work.Packages {
		p := &work.Packages[i]
		sum := sha256.Sum256(MustMarshal([]any{p.Desired, p.Spec.Image, p.Spec.ContainerSHA, p.Spec.Env, p.Config}))
		content = append(content, fmt.Sprintf("%s|%s %x", p.Name, p.Spec.Version, sum[:8]))
	}
	return content
}

// HarmSpec returns the NodeWright as the package harm needs it.
func (w *NodeWright) HarmSpec() *harm.Spec {
	return &harm.Spec{
		Object: w.Object, Layout: w.Layout, Packages: w.PackagesHash, Revision: w.revision, Content: w.Content, Desired: w.desired,
		WantsHalted: w.WantsHalted, RolledBack: w.IsRolledBack(), ResetsBatches: w.ResetsBatches, Deleting: w.Deleting,
	}
}

// HarmFleet returns the input of the package harm.
func (c *Cluster) HarmFleet(
	host func(node string) *fettlev1alpha1.Host,
	plans func(node string) []fettlev1alpha1.PlannedWork,
	history func(node string) []*fettlev1alpha1.Maintenance,
) *harm.Fleet {
	return &harm.Fleet{
		Now:     c.Now,
		Gate:    c.Snapshot.Gate,
		History: history,
		Health:  func(n *corev1.Node) faults.Health { return faults.Of(n, host(n.Name)) },
		Plans:   plans,
		Worker:  c.workerOn,
		Nodes:   c.Nodes,
		DueAt:   c.DueAt,
	}
}

func (c *Cluster) workerOn(n *corev1.Node) harm.Worker {
	switch lease, _ := c.ForeignLease(n.Name, c.Now); {
	case nodemeta.IsClosed(n) && !nodemeta.HasForeignCordon(n) && racks.ReasonOf(n) == "": // a node that waits for its rack has left the health gate
		return harm.Fettle
	case nodemeta.HasForeignCordon(n), lease != "", nodemeta.ForeignSign(n) != "":
		return harm.Others
	}
	return harm.NoWorker
}
