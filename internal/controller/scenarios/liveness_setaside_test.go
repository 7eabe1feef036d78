package scenarios

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func (p *pool) fleetIs(verdict string) check {
	return p.shows("fleetpolicy/default", "{.status.verdict}", verdict)
}

// switchOff cuts the power of the nodes from first to last.
func (p *pool) switchOff(first, last int) {
	for i := first; i <= last; i++ {
		must.NoError(p.t, p.KillNode(p.t.Context(), i))
	}
}

func TestNodesThatWereSetAsideDoNotSuspendTheFleet(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	cordon := func(p *pool, i int) { p.setCordon(i, true) }
	hold := func(p *pool, i int) { p.request(p.Name(i), "[{hold: {}}]") }
	quarantine := func(p *pool, i int) { p.request(p.Name(i), "[{quarantine: {}}]") }
	for name, c := range map[string]struct {
		setAside func(*pool, int)
		offFirst bool
	}{
		"cordoned, then off":    {setAside: cordon},
		"held, then off":        {setAside: hold},
		"quarantined, then off": {setAside: quarantine},
		"off, then cordoned":    {setAside: cordon, offFirst: true},
		"off, then quarantined": {setAside: quarantine, offFirst: true},
		"off, then held":        {setAside: hold, offFirst: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulateAllTimers(t, onPool(func(p *pool) {
				p.liftBudget()
				p.start(fleet.Options{Nodes: 6, Work: &fleet.Work{}})
				if c.offFirst {
					p.switchOff(0, 2)
					p.assertAfter(2*time.Minute, p.fleetIs("Suspended"))
				}
				for i := range 3 {
					c.setAside(p, i)
				}
				if !c.offFirst {
					p.f.settle()
					p.switchOff(0, 2)
					p.assertAfter(90*time.Second, p.fleetIs("Partial"))
				}
				p.assertAfter(10*time.Minute, p.fleetIs("Normal"), p.shows("fleetpolicy/default", "{.status.agents.silent}", "3"))
			}))
		})
	}
}

func TestOutageAmongCordonedNodesSuspendsTheFleet(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ cordoned, firstOff int }{
		"the nodes in service stop":        {cordoned: 8, firstOff: 8},
		"all stop, and one was in service": {cordoned: 10},
	} {
		t.Run(name, func(t *testing.T) {
			simulateAllTimers(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 11})
				for i := range c.cordoned {
					p.setCordon(i, true)
				}
				p.switchOff(c.firstOff, 10)
				p.assertAfter(4*time.Minute, p.fleetIs("Suspended"))
			}))
		})
	}
}

func TestNodesThatDieDuringWorkSuspendTheFleet(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, work := range rebootingWorks {
		t.Run(name, func(t *testing.T) {
			simulateAllTimers(t, onPool(func(p *pool) {
				p.liftBudget()
				p.start(fleet.Options{Nodes: 6, Work: &fleet.Work{}})
				for i := range 3 {
					p.runJob(p.Name(i))
					work.protected(p, p.Name(i))
					p.awaitState("the cordon", p.hasCordon(p.Name(i)))
				}
				p.switchOff(0, 2)
				p.assertAfter(4*time.Minute, p.fleetIs("Suspended"))
			}))
		})
	}
}
