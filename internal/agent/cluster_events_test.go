package agent

import (
	"errors"
	"strings"
	"testing"

	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/agent/config/reload"
	"github.com/fettle-dev/fettle/internal/agent/heartbeat"
	"github.com/fettle-dev/fettle/internal/agent/reporter"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/await"
)

// emitNetworkTransition reports that the check "net" changed to the given reason. An empty reason means that it passes.
func emitNetworkTransition(p *testAgent, reason string) {
	after := health.CheckState{Name: "net", Verdict: health.OK, Reason: health.ReasonOK}
	if reason != "" {
		after.Result = health.Result{Verdict: health.Fatal, Reason: reason, Message: "no CNI configuration"}
	}
	p.emitTransition(health.CheckState{Name: "net", Verdict: health.Unknown, Reason: health.ReasonPending}, after, "fettle.dev/NetworkReady")
}

// events returns the events that agents emitted for a Node.
func (r *fixture) events(t *testing.T, node string) []eventsv1.Event {
	t.Helper()
	return r.eventsAbout(t, "Node", node)
}

// eventsAbout returns the events that agents emitted for an object.
func (r *fixture) eventsAbout(t *testing.T, kind, name string) []eventsv1.Event {
	t.Helper()
	var list eventsv1.EventList
	if err := r.admin.List(t.Context(), &list, client.InNamespace("default")); err != nil {
		t.Fatal(err)
	}
	var ours []eventsv1.Event
	for _, e := range list.Items {
		if e.Regarding.Kind == kind && e.Regarding.Name == name && e.ReportingController == "fettle-nodeagent" {
			ours = append(ours, e)
		}
	}
	return ours
}

// emitsTransitionEvents uses the real kubectl, because kubectl describe selects events by their object reference.
func emitsTransitionEvents(t *testing.T, r *fixture, node string) {
	created := r.createNode(t, node)
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)
	emitNetworkTransition(p, "")
	for count, reason := range []string{"Broken", "", "Broken", ""} {
		emitNetworkTransition(p, reason)
		await.That(t, "the event is emitted", func() bool { return p.view().Events.Sent == uint64(count+1) })
	}
	got := map[string]eventsv1.Event{}
	for _, e := range r.events(t, node) {
		got[e.Type+" "+e.Reason] = e
		if e.Regarding.UID != created.UID || e.Series == nil || e.Series.Count != 2 {
			t.Errorf("event is %+v, want a series of 2 about the node", e)
		}
	}
	if got["Warning Broken"].Note != "net: no CNI configuration (fettle.dev/NetworkReady)" || got["Normal OK"].Note != "net recovered from Broken (fettle.dev/NetworkReady)" {
		t.Errorf("events are %+v", got)
	}
	described, err := r.Kubectl(t.Context(), "describe", "node", node)
	if err != nil {
		t.Fatal(err)
	}
	_, shown, _ := strings.Cut(described, "\nEvents:")
	for _, want := range []string{"Broken", "fettle-nodeagent", "no CNI configuration", "x2 over"} {
		if !strings.Contains(shown, want) {
			t.Errorf("kubectl describe node does not show %q among its events:\n%s", want, shown)
		}
	}
}

// emitsLifecycleEvents checks that lifecycle events go to the Host, once it exists, and check events only to the Node.
func emitsLifecycleEvents(t *testing.T, r *fixture, node string) {
	created := r.createNode(t, node)
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.emitStarted(errors.New("health.json: cut short"))
	p.setReport(healthReport(""))
	p.setRuntime(reporter.Runtime{Reachable: true})
	r.awaitConditions(t, node, allHealthy)
	emitNetworkTransition(p, "Broken")
	await.That(t, "the fault event is emitted", func() bool { return len(r.events(t, node)) == 1 })
	if early := r.eventsAbout(t, "Host", node); len(early) > 0 {
		t.Errorf("got events for a host that does not exist: %+v", early)
	}
	r.createHost(t, node, created.UID)
	await.That(t, "the start events are emitted", func() bool { return len(r.eventsAbout(t, "Host", node)) == 2 })
	p.emitReconfigured(reload.Status{Generation: 2, Path: "/etc/fettle/nodeagent.yaml", Hash: "0123456789ab"})
	p.emitLatchLost(health.LostLatch{Check: "disk", Condition: "fettle.dev/StorageReady", Reason: "ReadOnly", Message: "/ is read-only"})
	await.That(t, "all events are emitted", func() bool { return len(r.eventsAbout(t, "Host", node)) == 4 })
	described, err := r.Kubectl(t.Context(), "describe", "host", node)
	if err != nil {
		t.Fatal(err)
	}
	_, shown, _ := strings.Cut(described, "\nEvents:")
	for _, want := range []string{
		"AgentStarted", p.o.self.ID, "StateLost", "health.json: cut short", "ConfigurationTaken", "generation 2", "LatchedFaultLost", "/ is read-only", "fettle-nodeagent",
	} {
		if !strings.Contains(shown, want) {
			t.Errorf("kubectl describe host does not show %q among its events:\n%s", want, shown)
		}
	}
	if got := r.events(t, node); len(got) != 1 {
		t.Errorf("got node events %+v, want 1", got)
	}
}

// emitsConflictEvent checks that an agent whose Lease is held by another emits a conflict event and nothing else.
func emitsConflictEvent(t *testing.T, r *fixture, node string) {
	r.createNode(t, node)
	first := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	first.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)
	second := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	second.setReport(healthReport("Broken"))
	emitNetworkTransition(second, "Broken")
	await.That(t, "the second agent detects the conflict", func() bool { return second.heartbeatState() == heartbeat.IdentityConflict })
	await.That(t, "the conflict event is emitted", func() bool { return len(r.events(t, node)) > 0 })
	if e := r.events(t, node)[0]; len(r.events(t, node)) != 1 || e.Reason != "IdentityConflict" || e.Type != "Warning" ||
		!strings.Contains(e.Note, first.o.self.ID) || e.ReportingInstance != second.o.self.ID {
		t.Errorf("events are %+v", r.events(t, node))
	}
	if h := second.agentHeartbeat(); !h.Conflict || !strings.Contains(h.Detail, first.o.self.ID) {
		t.Errorf("heartbeat is %+v", h)
	}
	if v := second.view(); v.Lease.State != heartbeat.IdentityConflict || v.HoldsLease || v.Summary != "not published: another agent holds this node's lease" {
		t.Errorf("view is %+v", v)
	}
}

// recreatesDeletedLease checks that the agent recreates its Lease and then verifies the Node's conditions.
func recreatesDeletedLease(t *testing.T, r *fixture, node string) {
	r.createNode(t, node)
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)
	was := r.lease(t, node)
	r.setCondition(t, node, "fettle.dev/NetworkReady", "False")
	if err := r.admin.Delete(t.Context(), was); err != nil {
		t.Fatal(err)
	}
	await.That(t, "there is a new lease", func() bool { l := r.lease(t, node); return l != nil && l.UID != was.UID })
	r.awaitConditions(t, node, allHealthy)
}

// publishesForRenamedNode checks that a renamed host starts without predecessors and leaves its old node to the
// controller.
func publishesForRenamedNode(t *testing.T, r *fixture, node string) {
	renamed, state := node+"-renamed", t.TempDir()
	r.createNode(t, node)
	r.createNode(t, renamed)
	first := startAgent(t, r.agentKubeconfig, node, state)
	first.setReport(healthReport("Broken"))
	r.awaitConditions(t, node, networkBroken)
	first.stop()
	old, lease := r.node(t, node), r.lease(t, node)
	second := startAgent(t, r.agentKubeconfig, renamed, state)
	second.setReport(healthReport(""))
	r.awaitConditions(t, renamed, allHealthy)
	if r.holder(t, renamed) != second.o.self.ID {
		t.Errorf("the new node's lease is held by %s", r.holder(t, renamed))
	}
	if now := r.lease(t, node); now.ResourceVersion != lease.ResourceVersion {
		t.Errorf("the old node's lease was written: %+v", now)
	}
	if now := r.node(t, node); !equality.Semantic.DeepEqual(now.Status.Conditions, old.Status.Conditions) {
		t.Errorf("the old node's conditions were written: %s", fettleConditions(now))
	}
}
