package agent

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/preflight"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/test/await"
)

// TestPreflightInACluster checks the API server findings for each kind of token, before and after the policies are
// applied.
func TestPreflightInACluster(t *testing.T) {
	t.Parallel()
	r := newFixture(t)
	ours, other := r.createNode(t, "ours"), r.createNode(t, "other")
	host, err := hostfs.Open("/")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { host.Close() })
	// preflight runs the API server checks for node "ours", with a token that is bound to the given node.
	runPreflight := func(t *testing.T, bound *corev1.Node, conditionTypes ...string) map[string]preflight.Finding {
		t.Helper()
		kubeconfig, err := r.ServiceAccountKubeconfig(t.Context(), "fettle-system", "nodeagent", bound)
		if err != nil {
			t.Fatal(err)
		}
		c := config.Config{Kubeconfig: kubeconfig, StateDir: t.TempDir()}
		for _, name := range conditionTypes {
			c.Checks = append(c.Checks, config.Check{Settings: config.CheckSettings{Condition: config.ConditionType(name)}})
		}
		findings := map[string]preflight.Finding{}
		for _, f := range preflight.CheckAPIServer(t.Context(), preflight.Options{
			Config: c, NodeName: ours.Name, Version: "v1", Getenv: func(string) string { return "" },
		}, host) {
			findings[f.Need] = f
		}
		return findings
	}
	want := func(t *testing.T, findings map[string]preflight.Finding, need string, ok bool, detail string) {
		t.Helper()
		f, found := findings[need]
		if !found || f.OK != ok || !strings.Contains(f.Detail, detail) {
			t.Errorf("%q: %+v, want ok %t and %q", need, f, ok, detail)
		}
	}

	t.Run("without the policies writes are not limited to the node", func(t *testing.T) {
		f := runPreflight(t, ours)
		want(t, f, "writes limited to this node", false, "apply 15-policies.yaml")
		want(t, f, "write the lease", true, "")
	})
	if err := r.Apply(t.Context(), "../../deploy/daemonset/15-policies.yaml"); err != nil {
		t.Fatal(err)
	}
	await.That(t, "all policies to be active", func() bool {
		f := runPreflight(t, other)
		return !f["write the lease"].OK && !f["write the node's conditions"].OK && !f["write events"].OK && f["writes limited to this node"].OK
	})
	t.Run("an agent with its own token has all it needs", func(t *testing.T) {
		f := runPreflight(t, ours)
		if len(f) != 14 {
			t.Errorf("%d findings: %+v", len(f), f)
		}
		for need := range f {
			want(t, f, need, true, "")
		}
		want(t, f, "agent identity", true, "bound to node ours")
		want(t, f, "write the host's status", true, "does not exist yet")
		want(t, f, "write the hostwork's status", true, "does not exist yet")
		want(t, f, "writes limited to this node", true, "as expected")
	})
	t.Run("host object exists", func(t *testing.T) {
		r.createHost(t, ours.Name, ours.UID)
		want(t, runPreflight(t, ours), "write the host's status", true, "allowed (dry run)")
	})
	t.Run("condition type that the policies do not allow", func(t *testing.T) {
		f := runPreflight(t, ours, "example.com/RaidHealthy", "fettle.dev/StorageReady")
		want(t, f, "write example.com/RaidHealthy", false, "an agent may change conditions whose type starts with fettle.dev/")
		want(t, f, "write fettle.dev/StorageReady", true, "allowed on the node and in the host's conditionTypes")
	})
	t.Run("token bound to another node", func(t *testing.T) {
		f := runPreflight(t, other)
		want(t, f, "agent identity", false, "bound to node other but the agent runs as node ours")
		for _, need := range []string{"write the lease", "write the host's status", "write the node's conditions", "write events"} {
			want(t, f, need, false, "the agent of node other may not write")
		}
	})
	t.Run("token not bound to a node", func(t *testing.T) {
		f := runPreflight(t, nil)
		want(t, f, "agent identity", false, "not bound to a Node")
		want(t, f, "write the lease", false, "names no node")
		want(t, f, "renew its token", true, "not needed")
	})
	t.Run("nothing was stored", func(t *testing.T) {
		if l := r.lease(t, ours.Name); l != nil {
			t.Errorf("unexpected lease: %+v", l)
		}
		if s := fettleConditions(r.node(t, ours.Name)); s != "" {
			t.Errorf("unexpected node conditions %s", s)
		}
	})
	t.Run("agent with a rejected condition type publishes all others", func(t *testing.T) {
		kubeconfig, err := r.ServiceAccountKubeconfig(t.Context(), "fettle-system", "nodeagent", ours)
		if err != nil {
			t.Fatal(err)
		}
		p := startAgent(t, kubeconfig, ours.Name, t.TempDir())
		healthy := healthReport("")
		healthy.Conditions = append(healthy.Conditions, health.Condition{Type: "example.com/RaidHealthy", Status: health.StatusTrue, Reason: health.ReasonOK})
		p.setReport(healthy)
		r.awaitConditions(t, ours.Name, allHealthy)
		await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, ours.Name)) == "True/HeartbeatReceived" })
		await.That(t, "the status reports the exception", func() bool { return strings.Contains(p.status(), "published, except for") })
		if rejected := p.rejections(); !strings.Contains(rejected, "example.com/RaidHealthy: ") || !strings.Contains(rejected, "an agent may change conditions whose type starts with fettle.dev/") {
			t.Errorf("got rejections %q", rejected)
		}
	})
}
