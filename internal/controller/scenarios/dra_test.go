package scenarios

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/must"
)

func (p *pool) setDRADriver(node int, driver string) {
	must.NoError(p.t, p.SetDRADriver(p.t.Context(), node, driver))
}

// loseDRADriver leaves the server without a device plugin, and with a DRA driver that has stopped.
func (s *server) loseDRADriver() {
	s.f.patch(s.t, s.f.node(s.t, s.node), `{"status":{"capacity":null,"allocatable":null}}`, "status")
	s.setDRADriver(0, dra)
	s.setDRADriver(0, "")
}

func TestDRADriverThatCrashesAfterTheReturnHaltsTheRollout(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.gpus = 1
		p.startHarmful(harmedFleet, func(node, _ int) {
			if p.lasts(6 * time.Minute) {
				_ = p.SetDRADriver(p.t.Context(), node, "") // the heartbeat retries
				_ = p.SetCheck(p.t.Context(), node, pluginDown)
			}
		})
		for node := range p.Size() {
			p.setDRADriver(node, dra)
		}
		allPlannedWork["rollout"].start(p)
		p.awaitState("the halt", p.rolloutIsHalted(true))
	}))
}

func TestRepairIsNotVerifiedWithoutTheDRADriverThatItsFaultStopped(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.loseDRADriver()
		s.f.settle()
		s.begin(rebootXid)
		s.quarantine(rebootFailed)
	})
}

func TestDRADriverThatStoppedLongBeforeIsAProblemButFailsNoRepair(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.loseDRADriver()
		s.begin(pluginDown)
		s.after(shortageTime, s.problems().are(0), s.whyHas(0, dra))
		s.begin(rebootXid)
		s.within(repairTime, s.rebooted().are(0), s.closed().none(), s.tickets().none())
	})
}

func TestPodThatOnlyItsClaimKeepsRunningHoldsUpNoRepair(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		s.selectJobs()
		s.runPod("job", "Job")
		s.patch("pod/default/job", "{restartPolicy: Never}")
		s.begin(eccErrors)
		s.after(10*time.Minute, s.rebooted().none())
		exited := []byte(`{"status":{"containerStatuses":[{"name":"c","state":{"terminated":{"exitCode":0}}}]}}`)
		must.NoError(s.t, s.Client.Status().Patch(s.t.Context(), named("pod/default/job"), client.RawPatch(types.MergePatchType, exited)))
		s.within(2*time.Minute, s.rebooted().are(0))
		s.after(repairTime, s.closed().none(), s.runs("job"))
	})
}
