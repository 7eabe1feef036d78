package kueue

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// The queue always has waiting jobs, and the jobs of a node end one at a time.
func TestRecipeEmptiesNodesThatKueueRefills(t *testing.T) {
	tier.Full(t)
	f := start(t, 2)
	waiting := []string{f.nodes.Name(0), f.nodes.Name(1)}
	for range (len(waiting) + 1) * gpusPerNode {
		f.submit()
	}
	for _, node := range waiting {
		f.runJobs(node)
	}
	f.kubectl("apply", "--filename", f.Path("deploy/examples/maintenance-planned.yaml"))
	reboot := exec.CommandContext(t.Context(), programs.Path(t, "kubectl-fettle"),
		"reboot", "-l", "pool=gpus", "--reason=kernel", "--when-idle", "-y", "--kubeconfig="+f.ControlPlane.Kubeconfig())
	if out, err := reboot.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	for i, node := range waiting {
		await.For(f.t, "the PreferNoSchedule taint", f.Tainted(node, "readiness.k8s.io/maintenance-planned", true))
		for _, pod := range f.runJobs(node) {
			f.finish(&pod)
			f.runJobs(node)
		}
		if f.nodes.Boots(i) > 0 {
			t.Fatalf("node %s has rebooted although Kueue kept it busy", node)
		}
	}

	f.apply(manual.YAML(t, "docs/guides/schedulers.md", "Kueue"))
	for len(waiting) > 0 {
		next := f.awaitOneTainted(waiting)
		for _, pod := range f.runJobs(next) {
			f.finish(&pod)
		}
		f.kubectl("wait", "maintenance", "--field-selector=spec.nodeName="+next, "--for=jsonpath={.status.phase}=Succeeded", "--timeout=2m")
		f.runJobs(next)
		waiting = slices.DeleteFunc(waiting, func(node string) bool { return node == next })
	}
	if failed := f.kubectl("get", "jobs", "--output=jsonpath={.items[?(@.status.failed)].metadata.name}"); failed != "" {
		t.Errorf("these jobs have lost a pod: %s", failed)
	}
}

// awaitOneTainted returns the only one of the nodes that has the recipe's taint.
func (f *fixture) awaitOneTainted(nodes []string) string {
	var tainted []string
	await.For(f.t, "one tainted node", func(ctx context.Context) error {
		tainted = slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
			return f.Tainted(node, "readiness.k8s.io/maintenance-next", true)(ctx) != nil
		})
		if len(tainted) != 1 {
			return fmt.Errorf("got %v", tainted)
		}
		return nil
	})
	return tainted[0]
}
