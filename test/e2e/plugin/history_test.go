package plugin

import (
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
)

func TestHistoryAndBatchesAcrossVersions(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "versions"
	f := c.addNodes(t, pool, fleet.Options{Nodes: 3, Work: &fleet.Work{
		Fails: func(_ int, task stages.Task) bool { return task.Version == "1.2.0" },
	}})
	rollOut := func(version, extra string) {
		c.apply(t, strings.NewReplacer("1.0.0", version, "service, services: [containerd]", "reboot").Replace(tuningOn(pool, extra)))
	}
	for _, version := range []string{"1.0.0", "1.1.0"} {
		rollOut(version, "")
		c.outputOf(t, "wait", "nodewright/"+pool)
	}
	node := f.Name(0)
	c.outputOf(t, "reboot", node, "--reason=firmware", "--wait", "-y")
	user := c.shell(t, "kubectl auth whoami -o jsonpath={.status.userInfo.username}").Stdout

	history := c.awaitOutput(t, []string{"history", node}, "tuning 1.0.0").Stdout
	inOrder(t, history, "nodewright/"+pool, "tuning 1.0.0", "client/", "reboot: complete", "tuning 1.1.0")
	contains(t, strings.Join(strings.Fields(history), " "), "request "+user+" reboot: Succeeded firmware")
	if strings.Count(history, "nodewright/") != 2 {
		t.Errorf("want each reboot once:\n%s", history)
	}
	summary := c.outputOf(t, "history", "-o", "wide")
	t.Log(history, summary)
	contains(t, summary, "(31d)", "\nrollout ", "\nrequest ", node)
	contains(t, c.outputOf(t, "history", "-o", "json"), `"from"`, `"outOfServiceSeconds"`, `"repeatOffenders": [`)

	c.apply(t, `{apiVersion: nodewright.nvidia.com/v1alpha1, kind: DeploymentPolicy, metadata: {name: versions},
  spec: {default: {budget: {count: 1}, strategy: {fixed: {initialBatch: 1, failureThreshold: 1}}}}}`)
	rollOut("1.2.0", "deploymentPolicy: "+pool)
	contains(t, c.awaitOutput(t, []string{"rollout", "status", pool}, "is halted: 0 of 3").Stdout, "#1 0/1 (1 failed)")
}

func TestHistoryOfACordonAndHardwareDifferences(t *testing.T) {
	t.Parallel()
	c := shared(t)
	f := c.addNodes(t, "unlike", fleet.Options{Nodes: 3, GPUs: 8})
	node := f.Name(0)
	c.shell(t, "kubectl cordon "+node)
	t.Log(c.awaitOutput(t, []string{"history", node, "--since=1h"}, "external", "Cordoned").Stdout)
	c.shell(t, "kubectl uncordon "+node)
	contains(t, c.outputOf(t, "history", "--since=60d"), "partial sum", "are not kept", "\nexternal ")

	if err := f.ChangeHardware(t.Context(), 0, func(h *fettlev1alpha1.HostHardware) { h.GPUs[0].Devices[0].State = fettlev1alpha1.DeviceMissing }); err != nil {
		t.Fatal(err)
	}
	t.Log(c.awaitOutput(t, []string{"hosts", "--by=hardware", "-l", "pool=unlike"}, "GPU count", "8 (2 nodes)", node).Stdout)
}
