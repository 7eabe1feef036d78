package agent

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/cleanup"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/reporter"
	"github.com/fettle-dev/fettle/internal/agent/statedir"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/await"
)

// cleanUp runs Cleanup as the agent of a node and returns its output.
func (r *fixture) cleanUp(t *testing.T, node, stateDir string, force, state bool) (output []string, err error) {
	t.Helper()
	err = cleanup.Run(t.Context(), cleanup.Options{
		Config:   config.Config{HostRoot: "/", StateDir: stateDir, Kubeconfig: r.agentKubeconfig},
		NodeName: node, Version: "cleanup", Getenv: func(string) string { return "" },
		Log:   slog.New(slog.NewTextHandler(t.Output(), nil)),
		Force: force, State: state, Print: func(what string) { output = append(output, what) },
	})
	return output, err
}

// cleanupRemovesEverything includes conditions that the controller partly owns after it marked the agent silent.
func cleanupRemovesEverything(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	state := t.TempDir()
	p := startAgent(t, r.agentKubeconfig, node, state)
	p.setReport(healthReport("Broken"))
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	p.stop()
	r.markSilent(t, node)
	again := startAgent(t, r.agentKubeconfig, node, state)
	again.setReport(partialReport([]string{"StorageReady=True/OK"}, "Healthy", "NetworkReady")) // the pending conditions then have two owners
	r.awaitConditions(t, node, "Healthy=Unknown/AgentSilent NetworkReady=Unknown/AgentSilent StorageReady=True/OK")
	again.stop()
	lock, err := statefile.Lock(state) // simulates a running agent
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.cleanUp(t, node, state, true, true); err == nil || !strings.Contains(err.Error(), "stop it first") {
		t.Errorf("with a running agent: got %v, want an error", err)
	}
	lock.Close()
	if err := os.WriteFile(filepath.Join(state, "notes.txt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	what, err := r.cleanUp(t, node, state, false, true)
	if err != nil {
		t.Fatalf("%v, output %q", err, what)
	}
	got := r.node(t, node)
	if fettleConditions(got) != "" || condition(got, "Ready").Status != "True" || condition(got, "example.com/Foreign").Status != "False" {
		t.Errorf("unexpected node conditions %+v", got.Status.Conditions)
	}
	for _, m := range got.ManagedFields {
		if m.Manager == "fettle-nodeagent" || strings.Contains(m.FieldsV1.String(), "fettle.dev/") {
			t.Errorf("%s still owns %s", m.Manager, m.FieldsV1)
		}
	}
	if h := r.host(t, node); !hasDefaultStatus(h) {
		t.Errorf("unexpected host status %+v", h.Status)
	}
	if r.lease(t, node) != nil {
		t.Error("the lease still exists")
	}
	if left, err := os.ReadDir(state); err != nil || len(left) != 1 || left[0].Name() != "notes.txt" {
		t.Errorf("state directory contains %v, %v, want only notes.txt", left, err)
	}

	if what, err := r.cleanUp(t, node, state, false, true); err != nil || slices.ContainsFunc(what, func(s string) bool {
		return strings.HasPrefix(s, "removed") || strings.HasPrefix(s, "cleared") || strings.HasPrefix(s, "deleted")
	}) {
		t.Errorf("second cleanup: got %q, %v, want no changes", what, err)
	}
}

// cleanupSucceedsWithoutObjects runs Cleanup when the Node, Host and Lease do not exist.
func cleanupSucceedsWithoutObjects(t *testing.T, r *fixture, node string) {
	what, err := r.cleanUp(t, node, filepath.Join(t.TempDir(), "none"), false, true)
	if err != nil || len(what) != 4 {
		t.Errorf("got output %q, %v", what, err)
	}
}

// cleanupIgnoresCopiedState uses a state directory that was copied from a host whose agent is still running.
func cleanupIgnoresCopiedState(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	theirs, copied := t.TempDir(), t.TempDir()
	p := startAgent(t, r.agentKubeconfig, node, theirs)
	p.setReport(healthReport(""))
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	if err := statefile.Write(filepath.Join(theirs, statedir.OwnerFile), statedir.OwnerFormat, statedir.Owner{MachineID: "another", Hardware: "another"}); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(copied, os.DirFS(theirs)); err != nil {
		t.Fatal(err)
	}
	if what, err := r.cleanUp(t, node, copied, false, false); err == nil || !strings.Contains(err.Error(), p.o.self.ID) || fettleConditions(r.node(t, node)) != allHealthy {
		t.Errorf("got output %q, %v; node conditions %s", what, err, fettleConditions(r.node(t, node)))
	}
}

// cleanupRejectsRunningAgent runs Cleanup while an agent with a different state directory holds the Lease.
func cleanupRejectsRunningAgent(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.setReport(healthReport(""))
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	if what, err := r.cleanUp(t, node, t.TempDir(), false, false); err == nil || !strings.Contains(err.Error(), p.o.self.ID) || fettleConditions(r.node(t, node)) != allHealthy {
		t.Errorf("got output %q, %v; node conditions %s", what, err, fettleConditions(r.node(t, node)))
	}
	if _, err := r.cleanUp(t, node, t.TempDir(), true, false); err != nil && !strings.Contains(err.Error(), "in a row") {
		t.Error(err)
	}
	r.awaitConditions(t, node, allHealthy) // the agent has published everything again
	p.stop()
	if what, err := r.cleanUp(t, node, t.TempDir(), false, false); err != nil || r.lease(t, node) != nil || fettleConditions(r.node(t, node)) != "" {
		t.Errorf("after the agent stopped: got output %q, %v; node conditions %s", what, err, fettleConditions(r.node(t, node)))
	}
}

func TestCleanupWithoutACluster(t *testing.T) {
	var what []string
	o := cleanup.Options{
		Config: config.Config{HostRoot: "/", StateDir: filepath.Join(t.TempDir(), "none")}, NodeName: "n",
		Getenv: func(string) string { return "" }, Log: slog.New(slog.DiscardHandler),
		Print: func(s string) { what = append(what, s) },
	}
	if err := cleanup.Run(context.Background(), o); err != nil || len(what) != 1 {
		t.Errorf("got output %q, %v", what, err)
	}
}

// The shipped admission policies must allow an agent to publish, to remove conditions that the controller partly owns,
// to emit events and to clean up.
func TestUnderTheShippedPolicies(t *testing.T) {
	t.Parallel()
	r := newFixture(t)
	const name = "n"
	node := r.createNode(t, name)
	r.createHost(t, name, node.UID)
	if err := r.Apply(t.Context(), "../../deploy/daemonset/15-policies.yaml"); err != nil {
		t.Fatal(err)
	}
	unbound := r.clientOf(t, r.agentKubeconfig)
	body, err := reporter.NodeStatus(name, node.UID, nil)
	if err != nil {
		t.Fatal(err)
	}
	await.That(t, "the policies are active", func() bool {
		return apierrors.IsForbidden(unbound.ApplyNodeStatus(t.Context(), name, body, kubeclient.ApplyOptions{DryRun: true}))
	})
	if r.agentKubeconfig, err = r.ServiceAccountKubeconfig(t.Context(), "fettle-system", "nodeagent", node); err != nil {
		t.Fatal(err)
	}

	state := t.TempDir()
	p := startAgent(t, r.agentKubeconfig, name, state)
	p.setReport(healthReport("Broken"))
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, name)) == "True/HeartbeatReceived" })
	p.stop()
	r.markSilent(t, name)
	p = startAgent(t, r.agentKubeconfig, name, state)
	p.setReport(partialReport([]string{"StorageReady=True/OK"}, "Healthy"))
	r.awaitConditions(t, name, "Healthy=Unknown/AgentSilent StorageReady=True/OK")
	p.setReport(partialReport([]string{"StorageReady=True/OK"}))
	r.awaitConditions(t, name, "StorageReady=True/OK")
	emitNetworkTransition(p, "Broken")
	await.That(t, "the event is emitted", func() bool { return len(r.events(t, name)) == 1 })
	p.stop()
	if what, err := r.cleanUp(t, name, state, false, false); err != nil || fettleConditions(r.node(t, name)) != "" || r.lease(t, name) != nil || r.host(t, name).Status.Agent != nil {
		t.Errorf("got output %q, %v; node conditions %s", what, err, fettleConditions(r.node(t, name)))
	}
}

// An agent published a condition type that a policy later forbids. Cleanup removes everything else and names that type
// in its error.
func TestCleanupReportsForbiddenConditionType(t *testing.T) {
	t.Parallel()
	r := newFixture(t)
	const name, raid = "n", "example.com/Raid"
	node := r.createNode(t, name)
	r.createHost(t, name, node.UID)
	state := t.TempDir()
	p := startAgent(t, r.agentKubeconfig, name, state)
	before := healthReport("")
	before.Conditions = append(before.Conditions, health.Condition{Type: raid, Status: health.StatusFalse, Reason: "Degraded"})
	p.setReport(before)
	await.That(t, "the type is published", func() bool { return condition(r.node(t, name), raid).Reason == "Degraded" })
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, name)) == "True/HeartbeatReceived" })
	p.stop()
	if err := r.Apply(t.Context(), "../../deploy/daemonset/15-policies.yaml"); err != nil {
		t.Fatal(err)
	}
	var err error
	if r.agentKubeconfig, err = r.ServiceAccountKubeconfig(t.Context(), "fettle-system", "nodeagent", node); err != nil {
		t.Fatal(err)
	}
	agent := r.clientOf(t, r.agentKubeconfig)
	body, err := reporter.NodeStatus(name, node.UID, nil)
	if err != nil {
		t.Fatal(err)
	}
	await.That(t, "the policies are active", func() bool {
		return reporter.IsRejection(agent.ApplyNodeStatus(t.Context(), name, body, kubeclient.ApplyOptions{DryRun: true}))
	})

	for round := range 2 { // the second round must give the same result
		what, err := r.cleanUp(t, name, state, false, true)
		if err == nil || strings.Count(err.Error(), "stays on node") != 1 || !strings.Contains(err.Error(), "condition "+raid+" stays on node "+name) ||
			!strings.Contains(err.Error(), "an agent may change conditions whose type starts with fettle.dev/") {
			t.Errorf("round %d: got output %q, %v", round, what, err)
		}
		got := r.node(t, name)
		if fettleConditions(got) != "" || condition(got, raid).Reason != "Degraded" || condition(got, "Ready").Status != "True" {
			t.Errorf("round %d: unexpected node conditions %+v", round, got.Status.Conditions)
		}
		if r.lease(t, name) != nil || r.host(t, name).Status.Agent != nil {
			t.Errorf("round %d: the lease or the host status still exists", round)
		}
	}
}

// hasDefaultStatus reports whether a Host has only the status that its CRD gives it.
func hasDefaultStatus(h *fettlev1alpha1.Host) bool {
	s := &h.Status
	reported := s.Agent != nil || s.Health != nil || len(s.ConditionTypes) > 0
	return !reported && len(s.Conditions) == 1 && hostReady(h) == "False/"+fettlev1alpha1.ReasonHostNeverReported
}
