package scenarios

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestRestoreKeepsTheGateClosed(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, reversed := range map[string]bool{"the finished request returns first": false, "it returns last": true} {
		t.Run(name, func(t *testing.T) {
			simulateRestore(t, func(p *restorable) {
				router := &corev1.ConfigMap{Namespace: "default", Name: "router"}
				p.f.create(p.t, router.DeepCopy())
				p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 1}, healthGate: {objects: [{apiVersion: v1, kind: ConfigMap, namespace: default, name: router}]}}")
				p.start(fleet.Options{Nodes: 3, Work: rebootsInAMinute})
				p.f.settle()
				for i := range p.Size() {
					p.request(p.Name(i), reboot)
				}
				time.Sleep(30 * time.Second)
				must.NoError(p.t, p.Client.Delete(p.t.Context(), router))
				time.Sleep(20 * time.Minute)
				p.assertBoots(1, 0, 0)

				saved := p.backUp("Maintenance")
				if reversed {
					slices.Reverse(saved)
				}
				p.restore(saved)
				time.Sleep(15 * time.Minute)
				p.assertBoots(1, 0, 0)
				p.f.create(p.t, router.DeepCopy())
				p.awaitState("the other reboots", p.hasBooted(1, 1), p.hasBooted(2, 1))
			})
		})
	}
}

func TestRestoredRequestPassesAnObjectThatWasBrokenBefore(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.patch("fleetpolicy/default", "{healthGate: {objects: [{apiVersion: v1, kind: ConfigMap, namespace: default, name: missing}]}}")
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		node := p.Name(0)
		p.patch("node/"+node, "{taints: [{key: ToBeDeletedByClusterAutoscaler, effect: NoSchedule}]}")
		p.f.settle()
		p.request(node, reboot)
		p.f.settle()
		p.restore(p.backUp("Maintenance"))
		p.patch("node/"+node, "{taints: null}")
		time.Sleep(2 * time.Minute)
		p.assertBoots(1)
	})
}

func TestRestoreKeepsTheOrderOfRequests(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 1}}")
		p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{}})
		hold := p.request(p.Name(0), "[{hold: {}}]")
		p.awaitState("the hold", p.history(p.Name(0), "OnHold/*"))
		p.request(p.Name(2), "[{hold: {}}]")
		p.f.settle()
		p.request(p.Name(1), "[{hold: {}}]")
		p.f.settle()
		p.restore(p.backUp("Maintenance")) // by name
		p.f.settle()
		p.patch(hold, "{released: true}")
		time.Sleep(5 * time.Minute)
		p.stays(await.All(p.history(p.Name(2), "OnHold/*"), p.history(p.Name(1), "Waiting/*")))
	})
}

func TestRestoredCreationTimeIsNotWritten(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 1, Work: rebootsInAMinute})
		node := p.Name(0)
		p.request(node, reboot)
		p.awaitState("the reboot", p.history(node, "Working/*"))
		var writes atomic.Int32
		p.f.config = p.f.observedConfig(func(r *http.Request, _ *http.Response) {
			if r.GetBody == nil || !strings.Contains(r.URL.Path, "/maintenances/") {
				return
			}
			writes.Add(1)
			body, _ := r.GetBody() // it is in memory
			if sent, _ := io.ReadAll(body); bytes.Contains(sent, []byte(`"creationTimestamp":"`)) {
				t.Errorf("%s %s has a creation time: %s", r.Method, r.URL.Path, sent)
			}
		})
		p.restore(p.backUp("Maintenance"))
		p.awaitState("the end", p.history(node, rebooted), p.inService(node))
		if writes.Load() == 0 {
			t.Error("no write was observed")
		}
	})
}
