package plugin

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func TestOnCallTestsGPUs(t *testing.T) {
	t.Parallel()
	c := exclusive(t) // a quarantine spends the budget of other tests
	const user = "olga"
	must.NoError(t, c.Apply(t.Context(), "../../../deploy/plugin"))
	c.mustKubectl(t, "create", "clusterrolebinding", user, "--clusterrole=fettle-on-call", "--user="+user)
	kubeconfig, err := c.KubeconfigFor(user)
	must.NoError(t, err)
	run := func(args ...string) result { return finish(t, command(t, kubeconfig, args...)) }
	test := func(args ...string) result { return run(append([]string{"test", "--duration=1s", "-y"}, args...)...) }
	f := c.addNodes(t, "load", fleet.Options{Nodes: 3, GPUs: 2})
	held, untestable, weak := f.Name(0), f.Name(1), f.Name(2)
	must.NoError(t, f.SetGPUTester(t.Context(), 1, fleet.GPUTester{Unavailable: "MIG divides the GPUs"}))
	f.SetFailsUnderLoad(2, fleet.GPUAddress(1), true)
	await.For(t, "the role is active", func(context.Context) error {
		if r := test(untestable, "--reason=r", "--dry-run"); r.Code != 0 || !strings.Contains(r.Stderr, "MIG divides") {
			return errors.New(r.String())
		}
		return nil
	})

	expectCode(t, run("why", held), 0, "kubectl fettle test "+held)
	expectCode(t, run("hold", held, "--reason=jobs fail", "--wait", "-y"), 0)
	expectCode(t, test(held, "--reason=jobs fail", "--wait"), 0, "does not delay the test", "2 of 2 GPUs passed", fleet.GPUAddress(1), "GB/s")
	c.expectNode(t, f, 0, true, 0)
	expectCode(t, test("-l", "pool=load", "--reason=all", "--wait"), 2, "waits until the node is released", "cannot be tested", "wrong data", "NotTested: 2 nodes", "Failed: 1 node",
		"kubectl fettle ticket "+weak)
	c.expectNode(t, f, 1, false, 0)
	c.expectNode(t, f, 2, true, 0)
	expectCode(t, test(held, weak, "--reason=again", "--wait"), 2, "waits until node "+held+" is released")
	expectCode(t, run("cancel", weak, "--wait", "-y"), 0)

	expectCode(t, run("history", untestable, "-o", "wide"), 0, "Cancelled (NotTested)", "MIG divides")
	expectCode(t, run("history", held), 0, "testGPUs: Succeeded", "Last GPU test: Passed at")
	expectCode(t, run("why", weak), 0, "GPUTestFailed", "Failed at")
	expectCode(t, run("ticket", weak), 0, "replace the GPU", "Serial:", "Failed at")
	var hosts struct {
		Nodes []struct{ GPUTest *fettlev1alpha1.GPUTestResult }
	}
	must.NoError(t, json.Unmarshal([]byte(c.outputOf(t, "hosts", "-o", "json")), &hosts))
	if got := hosts.Nodes[0].GPUTest; got == nil || got.Result != fettlev1alpha1.GPUTestFailed || got.Time.IsZero() {
		t.Errorf("the worst node has the result %+v", got)
	}

	expectCode(t, test(untestable, "--reason=later", "--not-before=1d"), 0)
	expectCode(t, run("test", untestable, "--reason=later", "--duration=1h", "-y"), 1, "already requested with --duration=1s")

	expectCode(t, run("release", weak, "--wait", "-y"), 2, "has the same serial number", "stays in quarantine")
	must.NoError(t, f.ReplacePart(t.Context(), 2, fleet.GPUAddress(1)))
	expectCode(t, run("release", weak, "--wait", "-y"), 0, "2 of 2 GPUs passed")
	c.expectNode(t, f, 2, false, 0)
}
