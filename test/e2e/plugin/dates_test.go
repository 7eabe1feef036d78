package plugin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
)

func TestSecurityUpdateByFriday(t *testing.T) {
	t.Parallel()
	c := exclusive(t)
	f := c.addNodes(t, "training", fleet.Options{Nodes: 2, GPUs: 2, Customize: func(i int, n *corev1.Node) {
		n.Status.NodeInfo.KernelVersion = []string{"6.8.0-50", "6.8.0-31"}[i]
	}})
	idle, busy := f.Name(0), f.Name(1)
	job := &corev1.Pod{
		Namespace: "fettle-system", Name: "job", OwnerReferences: []metav1.OwnerReference{
			{APIVersion: "batch/v1", Kind: "Job", Name: "job", UID: "job", Controller: new(true)},
		},
		Spec: corev1.PodSpec{NodeName: busy, ServiceAccountName: "nodeagent", Containers: []corev1.Container{{Name: "c", Image: "none"}}},
	}
	c.createRunning(t, job)
	commands := manual.Commands(t, "docs/guides/maintenance.md", "2. Reboot the nodes")
	if len(commands) != 6 {
		t.Fatalf("got the commands %q", commands)
	}
	reboot, status, hosts := commands[0]+" -y", commands[4], commands[5]
	onBusy := strings.NewReplacer("gpu-17", busy, "gpu-18", busy).Replace
	move, spare, spareForGood := commands[1]+" -y", onBusy(commands[2])+" -y", onBusy(commands[3])+" -y"

	expectCode(t, c.shell(t, commands[0]+" --dry-run"), 0, "jobs are evicted after Fri ", " 12:00 ")
	reboot += " --evict-after 3d" // the later flag wins, so that the test also passes just before noon on a Friday
	expectCode(t, c.shell(t, reboot+" --not-before 1d"), 0, "does not start before", "Waiting (Scheduled)")
	c.expectNode(t, f, 0, false, 0)
	expectCode(t, c.shell(t, reboot+" --not-before none"), 0, "start time is removed")
	c.awaitOutput(t, []string{"history", idle}, "reboot: Succeeded")
	c.awaitOutput(t, []string{"why", busy}, "fettle-system/job", "evicted after")
	contains(t, c.outputOf(t, "plan", "-f", manifestFile(t, `{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {generateName: m-},
  spec: {nodeName: `+busy+`, reason: r, evictAfter: "2100-01-01T00:00:00Z", steps: [{hold: {}}]}}`)), "still run after 2100-01-01T00:00:00Z")
	inOrder(t, c.shell(t, hosts).Stdout, "kernel", "6.8.0-31", busy, "6.8.0-50", idle)
	contains(t, c.outputOf(t, "hosts", "-o", "json"), `"kernel": "6.8.0-31"`, `"gpuDrivers"`, `"kernels"`)

	expectCode(t, c.shell(t, move), 0, "jobs are evicted after Fri ", " 18:00 ", "waits for jobs (unchanged)")
	expectCode(t, c.shell(t, spare), 0, "changed: jobs are evicted after Mon ")
	expectCode(t, c.shell(t, spareForGood), 0, "eviction time is removed")
	expectCode(t, c.shell(t, reboot), 0, "keeps --evict-after none")
	expectCode(t, c.shell(t, status), 0, "CVE-2027-1234: 1 of 2 done, 1 waiting")

	expectCode(t, c.shell(t, reboot+" --expires 2s"), 0, "changed: the request expires")
	c.awaitOutput(t, []string{"why", busy}, "has not run")
	expectCode(t, c.shell(t, status), 2, "Needs a person", "expired without running", busy)
	c.expectNode(t, f, 1, false, 0)

	expectCode(t, c.shell(t, reboot+" --evict-after 2s"), 0, idle+": skipped", "created")
	await.For(t, "the eviction", func(ctx context.Context) error {
		if err := c.Client.Get(ctx, client.ObjectKeyFromObject(job), job); err != nil || job.DeletionTimestamp != nil {
			return client.IgnoreNotFound(err)
		}
		return errors.New("the job runs")
	})
	expectCode(t, c.shell(t, reboot), 0, "the eviction time has passed", "already exists")
	must.NoError(t, client.IgnoreNotFound(c.Client.Delete(t.Context(), job, client.GracePeriodSeconds(0))))
	c.awaitOutput(t, []string{"history", busy}, "reboot: Succeeded")
	c.awaitOutput(t, []string{"status"}, "Nothing needs a person")
	if boots := []int{f.Boots(0), f.Boots(1)}; !slices.Equal(boots, []int{1, 1}) {
		t.Errorf("got the reboots %v", boots)
	}
}

func TestPlanATechniciansVisit(t *testing.T) {
	t.Parallel()
	c := exclusive(t)
	f := c.addNodes(t, "visit", fleet.Options{Nodes: 2, GPUs: 2, Customize: func(_ int, n *corev1.Node) { n.Labels["rack"] = "r12" }})
	node := f.Name(0)
	fan := fleet.Failure("bmc", "FanRedundancyLost", "FAN3")
	fan.Since = metav1.NewTime(time.Now().Add(-time.Hour))
	must.NoError(t, f.SetCheck(t.Context(), 0, fan))
	commands := manual.Commands(t, "docs/guides/technician.md", "Plan a technician's visit")
	if len(commands) != 6 {
		t.Fatalf("got the commands %q", commands)
	}
	for i := range commands {
		commands[i] = strings.ReplaceAll(commands[i], "gpu-17", node)
	}
	list, hold, ticket, release := commands[0], commands[1]+" -y", commands[4], commands[5]+" -y"

	inOrder(t, c.shell(t, list).Stdout, node, "technician", "FanRedundancyLost", "FAN3")
	expectCode(t, c.shell(t, hold), 0, "does not start before", "Waiting (Scheduled)")
	c.expectNode(t, f, 0, false, 0)
	inOrder(t, c.shell(t, list).Stdout, node, "r12", "not before")
	inOrder(t, c.shell(t, ticket).Stdout, "replace the fan", "FAN3", "jobs keep running", "Rack:", "r12", "Planned hold:", "not before", "evicted after")

	expectCode(t, c.shell(t, commands[2]+" -y"), 0, "changed: jobs are evicted after", "(unchanged)")
	expectCode(t, c.shell(t, commands[3]+" -y"), 0, "eviction time is removed", "Waiting (Scheduled)")
	expectCode(t, c.shell(t, hold+" --not-before 1s --wait"), 0)
	contains(t, c.shell(t, list).Stdout, "FanRedundancyLost", "hold: replace the fan")
	contains(t, c.shell(t, ticket+" --wait").Stdout, "Safe to switch off:  yes", "replace the fan")
	released := c.shell(t, release)
	expectCode(t, released, 0)
	contains(t, released.Stderr, "still has FanRedundancyLost on FAN3", "ticket stays open")
	c.expectNode(t, f, 0, false, 0)
	contains(t, c.shell(t, list).Stdout, "FanRedundancyLost")

	must.NoError(t, f.ClearCheck(t.Context(), 0, fan.Check))
	contains(t, c.shell(t, list).Stdout, "No selected node has a ticket")
}
