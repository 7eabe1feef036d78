package plugin

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// failLate gives the first three nodes a fault that begins after their work, which can take less than a second here.
func failLate(t *testing.T, f *fleet.Fleet, reason string) {
	t.Helper()
	for i := range 3 {
		must.NoError(t, f.SetCheck(t.Context(), i, fettlev1alpha1.HostCheck{Check: "gpu-driver", Reason: reason, Since: metav1.NewTime(time.Now().Add(time.Second))}))
	}
}

func TestOnCallHaltedRequests(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const reason = "--reason=kernel $(6.8)"
	f := c.addNodes(t, "oncall-requests", fleet.Options{Nodes: 4})
	c.outputOf(t, "reboot", f.Name(0), f.Name(1), f.Name(2), reason, "--wait", "-y")
	failLate(t, f, "AfterRequest")
	for i := range 3 {
		c.mustKubectl(t, "wait", "maintenance/"+c.maintenancesOf(t, f.Name(i))[0].Name, `--for=jsonpath={.metadata.annotations.fettle\.dev/late-fault}`, "--timeout=3m")
	}

	contains(t, c.outputOf(t, "reboot", f.Name(3), reason, "-y"), "Waiting (Halted)")
	status := c.awaitOutput(t, []string{"status", "-o", "wide"}, `1 request for "kernel $(6.8)" (Halted)`, f.Name(0)+" (AfterRequest after its return)")
	contains(t, c.run(t, "why", f.Name(3)).Stdout, "harmed 3 nodes", "kubectl fettle resume maintenance/")
	c.expectNode(t, f, 3, false, 0)

	contains(t, c.follow(t, status, "kubectl fettle resume maintenance/").Stdout, "resumed")
	c.awaitOutput(t, []string{"history", f.Name(3)}, "reboot: Succeeded")
	contains(t, c.outputOf(t, "resume", "maintenance/"+c.maintenancesOf(t, f.Name(3))[0].Name), "not halted")
}

func TestOnCallRolloutWithLateFaults(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "oncall-late"
	f := c.addNodes(t, pool, fleet.Options{Nodes: 3})
	c.apply(t, tuningOn(pool, ""))
	c.outputOf(t, "wait", "nodewright/"+pool)
	failLate(t, f, "AfterRollout")

	status := c.awaitOutput(t, []string{"status", "-o", "wide"}, "nodewright/"+pool+" (Halted)", f.Name(0)+" (AfterRollout after its return)")
	expectCode(t, c.run(t, "wait", "nodewright/"+pool), 2)
	why := c.follow(t, status, "kubectl fettle why nodewright/"+pool)
	c.follow(t, why, "kubectl fettle retry")
	c.mustKubectl(t, "wait", "nodewright/"+pool, "--for=condition=Ready", "--timeout=3m")
}
