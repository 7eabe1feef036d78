package peers

import (
	"context"
	"testing"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
)

const namespace = "medik8s-leases"

// TestLeases uses the controller's ServiceAccount, with the shipped permissions and admission policy.
func TestLeases(t *testing.T) {
	ctrllog.SetLogger(logr.Discard())
	plane, ctx, now := controlplane.ForTest(t, controlplane.Options{}), t.Context(), time.Now()
	admin, err := client.New(plane.Config(), client.Options{})
	must.NoError(t, err)
	config := plane.Config()
	config.Impersonate.UserName = "system:serviceaccount:fettle-system:controller"
	own, err := client.New(config, client.Options{})
	must.NoError(t, err)
	watch := func() *Leases {
		t.Helper()
		l := NewLeases(namespace, config, own, own, logr.Discard())
		limited, cancel := context.WithTimeout(ctx, 5*time.Minute)
		t.Cleanup(cancel)
		must.NoError(t, l.Watch(limited, func(string) {}))
		must.NoError(t, limited.Err())
		return l
	}
	node := &corev1.Node{Name: "a", UID: "u"}
	hold := func(l *Leases, at time.Time, want bool) {
		t.Helper()
		if held, err := l.Hold(ctx, node, at); held != want || err != nil {
			t.Fatalf("Hold returns %t and %v, want %t", held, err, want)
		}
	}
	stored := func() *coordinationv1.Lease {
		t.Helper()
		lease := &coordinationv1.Lease{}
		must.NoError(t, admin.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "node-a"}, lease))
		return lease
	}

	// Missing permissions must not stop the controller, even if another role lets it read the namespace.
	hold(watch(), now, true)
	must.NoError(t, admin.Create(ctx, &rbacv1.ClusterRole{Name: "other", Rules: []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"namespaces"}, Verbs: []string{"get"}}}}))
	must.NoError(t, admin.Create(ctx, &rbacv1.ClusterRoleBinding{
		Name: "other", RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "other"}, Subjects: []rbacv1.Subject{{Kind: "User", Name: config.Impersonate.UserName}},
	}))
	await.That(t, "the other role is active", func() bool { return own.Get(ctx, client.ObjectKey{Name: "default"}, &corev1.Namespace{}) == nil })
	hold(watch(), now, true)

	must.NoError(t, plane.Apply(ctx, "../../../../deploy/controller/17-medik8s.yaml"))
	await.That(t, "the permissions are active", func() bool { return own.List(ctx, &coordinationv1.LeaseList{}) == nil })
	l := watch()
	hold(l, now, true)
	must.NoError(t, admin.Create(ctx, &corev1.Namespace{Name: namespace}))
	await.That(t, "the new namespace is seen", l.Enabled)

	hold(l, now, true)
	first := stored()
	if *first.Spec.HolderIdentity != Holder || first.OwnerReferences[0].UID != node.UID {
		t.Errorf("unexpected Lease: %+v", first)
	}
	l = watch() // a new leader
	if hold(l, now.Add(renewAge/2), true); stored().ResourceVersion != first.ResourceVersion {
		t.Error("the Lease was renewed early")
	}
	hold(l, now.Add(2*renewAge), true)
	if renewed := stored().Spec; !renewed.RenewTime.After(first.Spec.RenewTime.Time) || !renewed.AcquireTime.Equal(first.Spec.AcquireTime) {
		t.Errorf("unexpected renewal: %+v", renewed)
	}
	must.NoError(t, l.Release(ctx, node.Name))
	if err := admin.Get(ctx, client.ObjectKeyFromObject(first), first); !apierrors.IsNotFound(err) {
		t.Errorf("after Release: got %v, want NotFound", err)
	}

	must.NoError(t, admin.Create(ctx, &coordinationv1.Lease{Namespace: namespace, Name: "node-a", Spec: coordinationv1.LeaseSpec{
		HolderIdentity: new("node-maintenance"), LeaseDurationSeconds: new(int32(60)), RenewTime: new(metav1.NewMicroTime(now)),
	}}))
	await.That(t, "the other holder is seen", func() bool { description, _ := l.Foreign(node.Name, now); return description != "" })
	hold(l, now, false)
	if must.NoError(t, l.Release(ctx, node.Name)); *stored().Spec.HolderIdentity != "node-maintenance" {
		t.Error("the Lease of another holder was changed")
	}
	if description, _ := l.Foreign(node.Name, now.Add(-time.Hour)); description != "" {
		t.Errorf("a Lease from the future counts: %s", description)
	}
	if hold(l, now.Add(time.Minute), true); *stored().Spec.HolderIdentity != Holder {
		t.Error("an expired Lease was not taken")
	}
}
