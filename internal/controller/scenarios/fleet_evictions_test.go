package scenarios

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestFleetReportsEachEvictedPodOnce(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	pod := []string{"default/web-0"}
	for name, test := range map[string]struct {
		start            func(*gpuFleet)
		eventType, cause string
		inStatus         []string
	}{
		"a repair":     {func(g *gpuFleet) { g.failUntilReboot(lostGPU, 0) }, corev1.EventTypeWarning, "GPULost on " + lostGPU.Subjects[0], pod},
		"a quarantine": {func(g *gpuFleet) { g.fail(fatalXid, 0) }, corev1.EventTypeWarning, "XidFatal", pod},
		"a request":    {(*gpuFleet).requestBulkReboot, corev1.EventTypeNormal, "firmware", pod},
		"a rollout":    {func(g *gpuFleet) { g.rollOutDriver("1.0.0") }, corev1.EventTypeNormal, "NodeWright gpus", nil},
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, name, func(g *gpuFleet) {
			g.startReplicas(0)
			test.start(g)
			g.after(time.Hour, g.evicted().are(0))
			events := g.f.eventsAbout(g.t, &metav1.PartialObjectMetadata{UID: "web-5d8f"}, maintenance.EventPodEvicted)
			if len(events) != 1 || events[0].Series != nil {
				g.t.Fatalf("the events are %v", events)
			}
			if e := events[0]; e.Type != test.eventType || !strings.Contains(e.Note, "web-0 from node "+g.Name(0)) || !strings.Contains(e.Note, test.cause) {
				g.t.Errorf("the event is %s: %s", e.Type, e.Note)
			}
			var names []string
			for _, m := range g.allMaintenances() {
				names = append(names, m.Status.EvictedPods.Names...)
			}
			if !slices.Equal(names, test.inStatus) {
				g.t.Errorf("the Maintenances name %v, want %v", names, test.inStatus)
			}
		})
	}
}
