package scenarios

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// oldConfigsGone is the longest time for which a ConfigMap stays after its last use.
const oldConfigsGone = 81 * time.Minute

func (f *fixture) assertConfigMaps(t *testing.T, want ...string) {
	t.Helper()
	var list corev1.ConfigMapList
	must.NoError(t, f.List(t.Context(), &list, client.InNamespace(namespace)))
	var got []string
	for _, config := range list.Items {
		got = append(got, config.Name)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Fatalf("got the ConfigMaps %q, want %q", got, want)
	}
}

// startConfigured completes version 1.0.0 of the NodeWright "set" on new nodes.
func (p *restorable) startConfigured(nodes int) {
	p.start(fleet.Options{Nodes: nodes, Work: &fleet.Work{}, LeaseInterval: time.Minute})
	p.f.create(p.t, nodeWright("set", withConfig("tuning", "1"), func(spec *nodewrightv1alpha1.NodeWrightSpec) {
		spec.NodeSelectors = metav1.LabelSelector{}
	}))
	p.awaitState("the rollout", p.shows("nodewright/set", "{.status.status}", "complete"))
}

func TestOldConfigStaysWhileANodeHasItsVersion(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		t := p.t
		f := p.f
		p.startConfigured(3)
		must.NoError(p.t, p.KillNode(t.Context(), 0))
		time.Sleep(10 * time.Minute)
		for _, version := range []string{"2.0.0", "3.0.0"} {
			f.setVersion(t, "set", version)
			f.settle()
		}
		p.leader.Stop()
		f.startController(t)
		time.Sleep(oldConfigsGone)
		const lateFault = "set-rollout-failures"
		f.assertConfigMaps(t, lateFault, "set-tuning-1.0.0", "set-tuning-3.0.0")

		must.NoError(p.t, p.RestoreNode(t.Context(), 0))
		f.awaitStatus(t, "set", nodewrightv1alpha1.StatusComplete, "3/3")
		time.Sleep(oldConfigsGone)
		f.assertConfigMaps(t, lateFault, "set-tuning-3.0.0")

		f.setVersion(t, "set", "1.0.0")
		f.settle()
		f.awaitStatus(t, "set", nodewrightv1alpha1.StatusComplete, "3/3")
		f.assertConfigMaps(t, lateFault, "set-tuning-1.0.0", "set-tuning-3.0.0")
	})
}

func TestOnlyUnusedPackageConfigsAreDeleted(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		t := p.t
		f := p.f
		var denied atomic.Int32
		f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			if r.Resource == "configmaps" && r.Verb == "delete" && denied.Add(1) == 1 {
				return apierrors.NewForbidden(schema.GroupResource{Resource: r.Resource}, r.Name, errors.New("denied"))
			}
			return nil
		}})
		p.startConfigured(1)
		for _, name := range []string{"notes", view.FailuresName("deleted")} {
			f.create(t, &corev1.ConfigMap{Namespace: namespace, Name: name, Labels: map[string]string{view.ConfigLabel: "set"}})
		}
		f.create(t, nodeWright("no-nodes", withConfig("tuning", "1")))
		f.edit(t, "set", func(nw *nodewrightv1alpha1.NodeWright) { withConfig("renamed", "1")(&nw.Spec) })
		time.Sleep(oldConfigsGone + 40*time.Minute)
		f.assertConfigMaps(t, "deleted-rollout-failures", "no-nodes-tuning-1.0.0", "notes", "set-renamed-1.0.0")
		if got := denied.Load(); got != 2 {
			t.Errorf("got %d deletions, want one that was rejected and its retry", got)
		}
	})
}
