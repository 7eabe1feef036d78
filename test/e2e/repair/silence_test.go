package repair

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

func TestOnCallOverrulesAFalseAlarm(t *testing.T) {
	t.Parallel()
	const xid = "NVRM: Xid (PCI:0000:df:00): 54, pid=4711, Auxiliary power is not connected"
	sound := newGPUServer(t)
	broken := sound.addGPUServer("gpu-18")
	c := sound.cluster
	must.NoError(c.t, c.ControlPlane.Apply(t.Context(), c.Path("deploy/plugin")))
	c.kubectl("create", "clusterrolebinding", "on-call", "--clusterrole=fettle-on-call", "--user=night-shift")
	kubeconfig, err := c.ControlPlane.KubeconfigFor("night-shift")
	must.NoError(c.t, err)
	onCall := " --yes --kubeconfig=" + kubeconfig
	tainted := func(node string, want bool) check { return c.Tainted(node, "readiness.k8s.io/gpu-hardware", want) }
	isOut := func(node string) check {
		return await.All(tainted(node, true), c.TakesPods(node, false), c.Says(node, fettlev1alpha1.ConditionQuarantined, corev1.ConditionTrue, ""))
	}

	sound.log.Print(xid)
	broken.library.Add("2.remap.failed 1")
	broken.run("true" + runChecks)
	await.For(c.t, "both quarantines", isOut("gpu-17"), isOut("gpu-18"))
	sound.fettle("ticket gpu-17"+onCall, 0, "silence gpu-17 Xid54 --part "+serialOf(7))
	start := time.Now()
	sound.fettle("silence gpu-17 Xid54 --for=7d --comment=loose-sensor --part="+serialOf(7)+onCall, 0, "Xid54 on "+serialOf(7), "1 node and 1 open fault", "release gpu-17")
	await.For(c.t, "the end of the taint", tainted("gpu-17", false))
	t.Logf("the taint was gone after %s", time.Since(start))
	await.For(c.t, "the return", c.inService("gpu-17"), isOut("gpu-18"))
	t.Logf("the node was back after %s", time.Since(start))
	sound.fettle("status"+onCall, 2, "gpu-17: Xid54 on "+serialOf(7)+" until", "by night-shift: loose-sensor")
	sound.fettle("why gpu-17"+onCall, 0, "takes pods", "is silenced until")
	if out := sound.run("nodeagent check gpu-xid"); strings.Contains(out, "fatal") {
		t.Errorf("a single run ignores the silence: %s", out)
	}

	sound.fettle("release gpu-17 --wait"+onCall, 0, "marked as repaired: XidFatal")
	sound.fettle("silence end "+c.kubectl("get", "silences", "--output=name")+onCall, 0, "ended")
	sound.run("timeout 300 sh -c 'while grep -q expires /var/lib/fettle/health.json; do sleep 0.2; done'")
	sound.log.Print("NVRM: Xid (PCI:0000:61:00): 54, pid=4711, Auxiliary power is not connected")
	await.For(c.t, "a fault of only the other GPU", tainted("gpu-17", true), sound.hostHas(`"subjects":["0000:61:00.0"]`))
	sound.log.Print(xid)
	await.For(c.t, "the new occurrence", sound.hostHas(`"subjects":["0000:61:00.0","0000:df:00.0"]`), isOut("gpu-18"))
}
