package controller

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// TestUpgradeOfOnlyTheImage runs the controller with CRDs and permissions from before Maintenances existed, and then adds them.
func TestUpgradeOfOnlyTheImage(t *testing.T) {
	t.Parallel()
	w, ctx := newFixture(t), t.Context()
	_, err := w.Kubectl(ctx, "delete", "crd", "maintenances.fettle.dev", "repairpolicies.fettle.dev")
	must.NoError(t, err)
	must.NoError(t, w.ControlPlane.Apply(ctx, "../../deploy/crds/testdata/previous/fettle.dev_hostworks.yaml", "../../deploy/nodewright"))
	must.NoError(t, rbacv1.AddToScheme(w.Scheme()))
	role := &rbacv1.ClusterRole{}
	must.NoError(t, w.Get(ctx, client.ObjectKey{Name: "fettle-controller"}, role))
	shipped := slices.Clone(role.Rules)
	role.Rules = slices.DeleteFunc(role.Rules, func(r rbacv1.PolicyRule) bool {
		return slices.Contains(r.Resources, "maintenances") || slices.Contains(r.Resources, "repairpolicies")
	})
	must.NoError(t, w.Update(ctx, role))

	w.addNode(t, "a", "gpu")
	o, registry := testOptions(t), prometheus.NewRegistry()
	o.HostLifecycleGracePeriod, o.Metrics = time.Hour, registry
	w.runController(t, o)
	w.startAgent(t, "a", fleet.Options{Work: &fleet.Work{}})
	rollOut := func(name string) {
		t.Helper()
		nw := &nodewrightv1alpha1.NodeWright{ObjectMeta: metav1.ObjectMeta{Name: name}}
		nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{"sysctl": {Version: "1.0.0", Image: "example.com/sysctl",
			Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{"containerd"}}}}
		must.NoError(t, w.Create(ctx, nw))
		await.Observed(t, name+" is complete and the node is uncordoned", func() (bool, string) {
			must.NoError(t, w.Get(ctx, client.ObjectKeyFromObject(nw), nw))
			return nw.Status.CompleteNodes == "1/1" && !w.getNode(t, "a").Spec.Unschedulable, fmt.Sprint(nw.Status.Conditions)
		})
	}

	rollOut("without-permissions")
	w.createRule(t, "gate", "gpu")
	w.waitForTaints(t, "a", "r.example.com/gate=pending:NoSchedule")
	w.setNodeCondition(t, "a", network, "True")
	w.waitForTaints(t, "a")

	role.Rules = shipped
	must.NoError(t, w.Update(ctx, role))
	rollOut("without-crds")

	must.NoError(t, w.ControlPlane.Apply(ctx, "../../deploy/crds"))
	hold := &fettlev1alpha1.Maintenance{ObjectMeta: metav1.ObjectMeta{Name: "hold"}, Spec: fettlev1alpha1.MaintenanceSpec{
		NodeName: "a", Reason: "test", Steps: []fettlev1alpha1.MaintenanceStep{{Hold: &fettlev1alpha1.EmptyStep{}}},
	}}
	must.NoError(t, w.Create(ctx, hold))
	await.Observed(t, "the node is on hold", func() (bool, string) {
		must.NoError(t, w.Get(ctx, client.ObjectKeyFromObject(hold), hold))
		return hold.Status.Phase == fettlev1alpha1.MaintenanceOnHold && nodemeta.CordonedFor(w.getNode(t, "a"), hold.Name), fmt.Sprintf("%+v", hold.Status)
	})
	await.Observed(t, "the metrics count the hold", func() (bool, string) {
		got := scrape(t, registry)[`fettle_maintenances{phase="OnHold"}`]
		return got == "1", got
	})
}
