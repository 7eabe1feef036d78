package agent

import (
	"strings"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/heartbeat"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// shortUnheardAfter makes an agent stop renewing after a few seconds of rejected writes.
func shortUnheardAfter(o *clusterOptions) { o.heartbeat.RejectionTimeout = 5 * time.Second }

// stopsRenewingWhenWritesRejected revokes an agent's permission to write status, and leaves its other permissions. Its
// Lease expires, and the controller's Unknown values stay, even across an agent restart, until the permission is
// restored.
func stopsRenewingWhenWritesRejected(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	kubeconfig, allowWrites := r.grantSeparateRBAC(t, node)
	state := t.TempDir()
	first := startAgent(t, kubeconfig, node, state, shortUnheardAfter)
	first.setReport(healthReport(""))
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })

	allowWrites(false)
	first.setReport(healthReport("Broken"))
	await.That(t, "the agent stops renewing", func() bool { return first.heartbeatState() == heartbeat.Unheard })
	quiet, renewal := r.mark(t), r.lease(t, node).Spec.RenewTime.Time
	await.That(t, "the lease expires", func() bool { return time.Since(renewal) > testHeartbeat.LeaseDuration })
	if now := r.lease(t, node).Spec.RenewTime.Time; !now.Equal(renewal) || first.holdsLease() {
		t.Errorf("renewTime moved by %s, HoldsLease %t, want no renewal", now.Sub(renewal), first.holdsLease())
	}
	if h := first.agentHeartbeat(); !h.WritesRejected || !strings.Contains(h.Detail, "forbidden") || h.Impaired || h.Conflict {
		t.Errorf("heartbeat is %+v", h)
	}
	seen := statusSource{cluster: first.view}.Cluster()
	if p := seen.Publishing; !p.WritesRejected || p.Current || !strings.Contains(p.Detail, "rejects all status writes") || seen.Lease.Held || seen.Lease.State != "Unheard" {
		t.Errorf("unexpected cluster status %+v", seen)
	}
	if stored := r.successfulWrites(t, quiet, first.version); len(stored) != 0 {
		t.Errorf("the agent wrote while it was silent:\n%s", stored)
	}
	r.markSilent(t, node)

	first.stop()
	second := startAgent(t, kubeconfig, node, state, shortUnheardAfter)
	second.setReport(healthReport("Broken"))
	await.That(t, "the restarted agent also stops renewing", func() bool { return second.heartbeatState() == heartbeat.Unheard })
	if got := fettleConditions(r.node(t, node)); got != allSilent {
		t.Errorf("unexpected node conditions %s", got)
	}

	back := r.mark(t)
	allowWrites(true)
	r.awaitConditions(t, node, networkBroken)
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	// The API server shows a write before the agent has read the response.
	await.That(t, "the agent holds the lease and has published", func() bool { return second.holdsLease() && second.view().Summary == "published" })
	if got := r.holder(t, node); got != second.o.self.ID {
		t.Errorf("the lease holder is %s, want %s", got, second.o.self.ID)
	}
	if n := r.successfulWrites(t, back, second.version).Counts(); n["patch nodes/status"] != 1 || n["patch hosts/status"] != 1 {
		t.Errorf("unexpected writes to republish: %v", n)
	}
}

// successfulWrites returns an agent's writes, excluding dry runs and rejected requests.
func (r *fixture) successfulWrites(t *testing.T, since controlplane.Mark, version string) controlplane.Requests {
	t.Helper()
	return r.requests(t, since, version).Writes().Where(func(q controlplane.Request) bool {
		return q.Code < 300 && !strings.Contains(q.Path, "dryRun=")
	})
}

// grantSeparateRBAC gives a node's agent a separate user with the permissions from the manifests. allowWrites revokes
// or restores its permission to write the status of nodes and hosts.
func (r *fixture) grantSeparateRBAC(t *testing.T, node string) (kubeconfig string, allowWrites func(bool)) {
	t.Helper()
	user := "agent-of-" + node
	kubeconfig, err := r.KubeconfigFor(user)
	if err != nil {
		t.Fatal(err)
	}
	subjects := []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: user}}
	named := func(what string) metav1.ObjectMeta { return metav1.ObjectMeta{Name: user + "-" + what} }
	role := func(what string, rules ...rbacv1.PolicyRule) (*rbacv1.ClusterRole, *rbacv1.ClusterRoleBinding) {
		return &rbacv1.ClusterRole{ObjectMeta: named(what), Rules: rules},
			&rbacv1.ClusterRoleBinding{ObjectMeta: named(what), Subjects: subjects, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: user + "-" + what}}
	}
	reads, readsBound := role("reads",
		rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"nodes"}, Verbs: []string{"get"}},
		rbacv1.PolicyRule{APIGroups: []string{"fettle.dev"}, Resources: []string{"hosts"}, Verbs: []string{"get", "list", "watch"}})
	writes, writesBound := role("writes",
		rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"nodes/status"}, Verbs: []string{"patch"}},
		rbacv1.PolicyRule{APIGroups: []string{"fettle.dev"}, Resources: []string{"hosts/status"}, Verbs: []string{"patch"}})
	leases := &rbacv1.RoleBinding{
		Namespace: fettlev1alpha1.LeaseNamespace, Name: user, Subjects: subjects,
		RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: "nodeagent"},
	}
	create := func(o client.Object) {
		if err := r.admin.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	for _, o := range []client.Object{reads, readsBound, writes, writesBound, leases} {
		create(o)
	}
	return kubeconfig, func(may bool) {
		if may {
			writesBound.ResourceVersion = ""
			create(writesBound)
		} else if err := r.admin.Delete(t.Context(), writesBound); err != nil {
			t.Fatal(err)
		}
		api := r.clientOf(t, kubeconfig)
		await.That(t, "the RBAC change takes effect", func() bool {
			err := api.ApplyNodeStatus(t.Context(), node, []byte(`{"apiVersion":"v1","kind":"Node"}`), kubeclient.ApplyOptions{DryRun: true})
			return apierrors.IsForbidden(err) != may
		})
	}
}
