package agent

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/heartbeat"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// TestOnARealAPIServer tests the agent's cluster connection with the RBAC permissions from the manifests.
func TestOnARealAPIServer(t *testing.T) {
	t.Parallel()
	r := newFixture(t)
	r.runParallel(t, map[string]func(*testing.T, *fixture, string){
		"publishes once and then only renews the lease":    publishesOnce,
		"republishes after it was marked silent":           republishesAfterMarkedSilent,
		"restores a cleared host status":                   restoresClearedHost,
		"writes the hardware only when it changes":         writesHardwareOnlyOnChange,
		"waits for the node":                               waitsForTheNode,
		"follows a recreated node":                         followsRecreatedNode,
		"renews while its reports are dropped":             renewsWhileReportsAreDropped,
		"reports while its HostWork requests are dropped":  reportsWhileWorkRequestsAreDropped,
		"renews while a check hangs":                       renewsWhileCheckHangs,
		"writes nothing to a foreign host":                 ignoresForeignHost,
		"takes over the lease immediately after a restart": takesOverAfterRestart,
		"second agent for a node stays silent":             secondAgentStaysSilent,
		"joins once its kubeconfig is repaired":            joinsAfterKubeconfigIsFixed,
		"follows a kubeconfig that is replaced":            followsTheKubeconfig,
		"recovers from a dead connection":                  recoversFromDeadConnection,
		"publishes results after a late renewal":           publishesAfterLateRenewal,
		"writes no status after an outage without changes": writesNothingAfterAnOutage,
		"writes no status after switching address":         writesNothingAtAnotherAddress,

		"keeps pending conditions":                           keepsPendingConditions,
		"keeps the controller's Unknown while pending":       keepsUnknownWhilePending,
		"removes conditions that the controller partly owns": removesSharedConditions,
		"does not overwrite concurrent updates":              keepsConcurrentUpdates,
		"publishes checks that stay pending":                 publishesLongPendingChecks,
		"rate-limits message-only changes":                   rateLimitsMessageUpdates,

		"reports rejected lease requests":                 reportsImpairedHeartbeat(fault{status: http.StatusForbidden}),
		"stops renewing when its writes are rejected":     stopsRenewingWhenWritesRejected,
		"reports throttled lease requests":                reportsImpairedHeartbeat(fault{status: http.StatusTooManyRequests, retryAfter: 1}),
		"reports lease requests that time out":            reportsImpairedHeartbeat(fault{delay: time.Hour}),
		"reports rejected lease requests after an outage": reportsImpairmentAfterOutage,
		"waits when it is throttled":                      honorsRetryAfter,
		"tolerates a slow server":                         toleratesSlowServer,
		"recovers from a long outage":                     recoversFromLongOutage,
		"emits transition events":                         emitsTransitionEvents,
		"emits a conflict event":                          emitsConflictEvent,
		"emits lifecycle events on the host":              emitsLifecycleEvents,
		"recreates a deleted lease":                       recreatesDeletedLease,
		"publishes for a renamed node":                    publishesForRenamedNode,
		"selects an overlay by node labels":               selectsOverlayByLabels,
		"cleanup removes everything":                      cleanupRemovesEverything,
		"cleanup succeeds when nothing exists":            cleanupSucceedsWithoutObjects,
		"cleanup is rejected while another agent runs":    cleanupRejectsRunningAgent,
		"cleanup ignores identities in copied state":      cleanupIgnoresCopiedState,
	})
}

func publishesOnce(t *testing.T, r *fixture, node string) {
	created := r.createNode(t, node)
	r.createHost(t, node, created.UID)
	start, healthy := r.mark(t), healthReport("")
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.setReport(healthy)
	r.awaitConditions(t, node, allHealthy)
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })

	first := r.requests(t, start, p.version).Writes().Counts()
	if first["patch nodes/status"] != 1 || first["patch hosts/status"] != 1 || first["create leases"] == 0 {
		t.Errorf("unexpected requests at startup:\n%v", first)
	}
	node1 := r.node(t, node)
	if condition(node1, "Ready").Status != "True" || condition(node1, "example.com/Foreign").Status != "False" {
		t.Errorf("conditions of other reporters changed: %+v", node1.Status.Conditions)
	}
	host := r.host(t, node)
	if !slices.Equal(host.Status.ConditionTypes, []string{"fettle.dev/Healthy", "fettle.dev/NetworkReady", "fettle.dev/StorageReady"}) ||
		host.Status.Health.Status != "Healthy" || host.Status.Agent.ID != p.o.self.ID {
		t.Errorf("unexpected host status %+v", host.Status)
	}
	lease := r.lease(t, node)
	if o := lease.OwnerReferences; *lease.Spec.HolderIdentity != p.o.self.ID || *lease.Spec.LeaseDurationSeconds != int32(testHeartbeat.LeaseDuration.Seconds()) || len(o) != 1 || o[0].UID != created.UID {
		t.Errorf("lease is %+v", lease)
	}

	// Steady state: the reports do not change.
	quiet, quietSince := r.mark(t), time.Now()
	for range 20 {
		p.setReport(healthy)
		time.Sleep(500 * time.Millisecond)
	}
	steady := r.requests(t, quiet, p.version)
	limit := int(time.Since(quietSince)/testHeartbeat.Interval) + 2
	if n := len(steady); steady.Counts()["update leases"] != n || n == 0 || n > limit {
		t.Errorf("requests during %s without changes, want only one lease update per %s:\n%s", time.Since(quietSince), testHeartbeat.Interval, steady)
	}

	// A change causes one write per object, and a type that is no longer reported is removed.
	change := r.mark(t)
	bad := healthReport("Broken")
	p.setReport(healthReport("Flicker"))
	p.setReport(bad)
	r.awaitConditions(t, node, networkBroken)
	await.That(t, "the Host is Unhealthy", func() bool { return r.hostHealth(t, node) == "Unhealthy" })
	node2 := r.node(t, node)
	if was, is := condition(node1, "fettle.dev/StorageReady"), condition(node2, "fettle.dev/StorageReady"); !was.LastTransitionTime.Equal(&is.LastTransitionTime) {
		t.Errorf("lastTransitionTime of an unchanged condition moved from %s to %s", was.LastTransitionTime, is.LastTransitionTime)
	}
	if writes := r.requests(t, change, p.version).Writes().Counts(); writes["patch nodes/status"] != 1 || writes["patch hosts/status"] != 1 {
		t.Errorf("writes for one change: %v", writes)
	}
	bad.Conditions = slices.DeleteFunc(bad.Conditions, func(c healthCondition) bool { return c.Type == "fettle.dev/StorageReady" })
	p.setReport(bad)
	r.awaitConditions(t, node, "Healthy=False/Broken NetworkReady=False/Broken")
	await.That(t, "the host lists two types", func() bool { return len(r.host(t, node).Status.ConditionTypes) == 2 })
	p.stop()
	if fettleConditions(r.node(t, node)) != "Healthy=False/Broken NetworkReady=False/Broken" {
		t.Error("conditions changed when the agent stopped")
	}
}

func restoresClearedHost(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.setReport(healthReport(""))
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	if _, err := r.Kubectl(t.Context(), "patch", "host", node, "--subresource=status", "--type=merge", `--patch={"status":null}`); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the host status is restored", func() bool {
		host := r.host(t, node)
		return hostReady(host) == "True/HeartbeatReceived" && len(host.Status.ConditionTypes) == 3 && host.Status.Agent != nil
	})
}

func republishesAfterMarkedSilent(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.setReport(healthReport("Broken"))
	r.awaitConditions(t, node, networkBroken)
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	before := r.mark(t)
	r.markSilent(t, node)
	if fettleConditions(r.node(t, node)) != allSilent && fettleConditions(r.node(t, node)) != networkBroken {
		t.Fatalf("unexpected node conditions %s", fettleConditions(r.node(t, node)))
	}
	r.awaitConditions(t, node, networkBroken)
	await.That(t, "the Host is Ready again", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	if writes := r.requests(t, before, p.version).Writes().Counts(); writes["patch nodes/status"] != 1 || writes["patch hosts/status"] != 1 {
		t.Errorf("unexpected writes to republish: %v", writes)
	}
	// The agent owns the conditions again, so a type that it stops reporting is removed.
	p.setReport(healthReport("Broken"))
	none := healthReport("Broken")
	none.Conditions = nil
	p.setReport(none)
	r.awaitConditions(t, node, "")
}

func waitsForTheNode(t *testing.T, r *fixture, node string) {
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.setReport(healthReport(""))
	await.That(t, "the agent waits", func() bool { return p.heartbeatState() == heartbeat.WaitingForNode })
	if r.lease(t, node) != nil {
		t.Error("a lease exists without a node")
	}
	r.createHost(t, node, r.createNode(t, node).UID)
	r.awaitConditions(t, node, allHealthy)
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
}

func followsRecreatedNode(t *testing.T, r *fixture, node string) {
	old := r.createNode(t, node)
	r.createHost(t, node, old.UID)
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)
	await.That(t, "the node's UID is reported", func() bool { return p.lastNodeUID.Load() == old.UID })
	if err := r.admin.Delete(t.Context(), old); err != nil {
		t.Fatal(err)
	}
	next := r.createNode(t, node)
	r.awaitConditions(t, node, allHealthy)
	await.That(t, "the lease belongs to the new node", func() bool {
		l := r.lease(t, node)
		return l != nil && len(l.OwnerReferences) == 1 && l.OwnerReferences[0].UID == next.UID
	})
	await.That(t, "the new node's UID is reported", func() bool { return p.lastNodeUID.Load() == next.UID })
	await.That(t, "the old host is garbage-collected", func() bool {
		return client.IgnoreNotFound(r.admin.Get(t.Context(), client.ObjectKey{Name: node}, &fettlev1alpha1.Host{})) == nil && !r.hostExists(t, node)
	})
	r.createHost(t, node, next.UID)
	await.That(t, "the new Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
}

func ignoresForeignHost(t *testing.T, r *fixture, node string) {
	created := r.createNode(t, node)
	// Omit the owner reference: one to a missing Node would get the Host garbage-collected.
	foreign := &fettlev1alpha1.Host{Name: node, Spec: fettlev1alpha1.HostSpec{NodeUID: "of-another-node"}}
	if err := r.admin.Create(t.Context(), foreign); err != nil {
		t.Fatal(err)
	}
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)
	p.setReport(healthReport("Broken"))
	r.awaitConditions(t, node, networkBroken)
	if got := r.requests(t, controlplane.Mark{}, p.version).Writes().Counts()["patch hosts/status"]; got != 0 || !hasDefaultStatus(r.host(t, node)) {
		t.Errorf("a foreign host was written to %d times: %+v", got, r.host(t, node).Status)
	}
	if err := r.admin.Delete(t.Context(), foreign); err != nil {
		t.Fatal(err)
	}
	r.createHost(t, node, created.UID)
	await.That(t, "the node's own Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
}

func takesOverAfterRestart(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	state := t.TempDir()
	for range 3 {
		p := startAgent(t, r.agentKubeconfig, node, state)
		p.setReport(healthReport(""))
		await.That(t, "the lease is "+p.version+"'s", func() bool { return r.holder(t, node) == p.o.self.ID })
		if reads := r.requests(t, controlplane.Mark{}, p.version).Counts()["get leases"]; reads > 1 {
			t.Errorf("%s read the lease %d times before taking it over, want at most 1", p.version, reads)
		}
		await.That(t, "the host names the new agent", func() bool {
			agent := r.host(t, node).Status.Agent
			return agent != nil && agent.ID == p.o.self.ID
		})
		p.stop()
	}
	r.awaitConditions(t, node, allHealthy)
}

func secondAgentStaysSilent(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	first := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	first.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)
	second := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	runCheck := func() { // simulates the agent-heartbeat check
		if second.agentHeartbeat().Conflict {
			second.setReport(partialReport([]string{"AgentReady=False/IdentityConflict", "Healthy=False/IdentityConflict"}))
		} else {
			second.setReport(healthReport("Broken"))
		}
	}
	runCheck()
	watching := sync.WaitGroup{}
	ctx, unwatch := context.WithCancel(t.Context())
	defer watching.Wait()
	defer unwatch()
	watching.Go(func() { second.leaseChanged.watch(ctx, runCheck) })
	await.That(t, "the second agent detects the conflict", func() bool { return second.heartbeatState() == heartbeat.IdentityConflict })
	time.Sleep(2 * testHeartbeat.LeaseDuration)
	writes := r.requests(t, controlplane.Mark{}, second.version).Writes()
	if len(writes) != 1 || writes.Counts()["create events"] != 1 {
		t.Errorf("unexpected writes by the second agent, want one event:\n%s", writes)
	}
	if r.holder(t, node) != first.o.self.ID || fettleConditions(r.node(t, node)) != allHealthy || second.status() != "not published: another agent holds this node's lease" {
		t.Errorf("holder %s, node conditions %s, status %q", r.holder(t, node), fettleConditions(r.node(t, node)), second.status())
	}
	first.stop()
	last := r.lease(t, node).Spec.RenewTime // the takeover delay counts from the last renewal, not from the stop
	await.That(t, "the second agent takes over", func() bool { return r.holder(t, node) == second.o.self.ID })
	if took := r.lease(t, node).Spec.AcquireTime.Sub(last.Time); took < testHeartbeat.LeaseDuration-testHeartbeat.Interval {
		t.Errorf("took over only %s after the first agent's last renewal", took)
	}
	await.That(t, "the Host is Ready", func() bool {
		agent := r.host(t, node).Status.Agent
		return agent != nil && agent.ID == second.o.self.ID
	})
	r.awaitConditions(t, node, networkBroken)
	if n := r.requests(t, controlplane.Mark{}, second.version).Counts()["patch nodes/status"]; n != 1 {
		t.Errorf("the second agent wrote to the node %d times, want 1: it published a resolved conflict", n)
	}
}

func joinsAfterKubeconfigIsFixed(t *testing.T, r *fixture, node string) {
	r.createNode(t, node)
	path := filepath.Join(t.TempDir(), "kubeconfig")
	p := startAgent(t, path, node, t.TempDir())
	p.setReport(healthReport(""))
	good, err := os.ReadFile(r.agentKubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	for _, content := range []string{"", "not: [yaml", "apiVersion: v1\nkind: Config\n"} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second) // lets the agent retry with this content
		await.That(t, "the status names the kubeconfig that contains: "+content, func() bool {
			s := p.status()
			return strings.HasPrefix(s, "not published: no API server yet: ") && strings.Contains(s, path)
		})
	}
	if err := os.WriteFile(path, good, 0o600); err != nil {
		t.Fatal(err)
	}
	r.awaitConditions(t, node, allHealthy)
	await.That(t, "the status no longer mentions the file", func() bool { return p.status() == "published" })
}

func followsTheKubeconfig(t *testing.T, r *fixture, node string) {
	r.createNode(t, node)
	path := filepath.Join(t.TempDir(), "kubeconfig")
	copyFile(t, r.agentKubeconfig, path)
	p := startAgent(t, path, node, t.TempDir())
	p.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)
	// The new credential belongs to another user, so that it shows in the audit log.
	other, err := r.KubeconfigFor("next-agent", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	before := r.mark(t)
	copyFile(t, other, path)
	await.That(t, "the new credential is used", func() bool {
		return r.requests(t, before, p.version).By("next-agent").Counts()["update leases"] > 0
	})
	if p.heartbeatState() != heartbeat.Holding || r.holder(t, node) != p.o.self.ID {
		t.Errorf("state %s, holder %s", p.heartbeatState(), r.holder(t, node))
	}
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	content, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func (r *fixture) hostExists(t *testing.T, name string) bool {
	t.Helper()
	err := r.admin.Get(t.Context(), client.ObjectKey{Name: name}, &fettlev1alpha1.Host{})
	if client.IgnoreNotFound(err) != nil {
		t.Fatal(err)
	}
	return err == nil
}

func (r *fixture) hostHealth(t *testing.T, name string) string {
	t.Helper()
	if h := r.host(t, name).Status.Health; h != nil {
		return h.Status
	}
	return ""
}

func hostReady(h *fettlev1alpha1.Host) string {
	for _, c := range h.Status.Conditions {
		if c.Type == fettlev1alpha1.HostReady {
			return string(c.Status) + "/" + c.Reason
		}
	}
	return ""
}

func condition(node *corev1.Node, name corev1.NodeConditionType) corev1.NodeCondition {
	for _, c := range node.Status.Conditions {
		if c.Type == name {
			return c
		}
	}
	return corev1.NodeCondition{}
}

func (p *testAgent) heartbeatState() heartbeat.State {
	return p.view().Lease.State
}
