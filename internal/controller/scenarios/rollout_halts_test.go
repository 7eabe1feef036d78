package scenarios

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

const goodDriver, badDriver, fixedDriver = "1.0.0", "2.0.0", "2.0.1"

// driverRollout is a NodeWright with two packages on a pool. The bad driver breaks a GPU, and any other cures it.
type driverRollout struct {
	*pool
	mu sync.Mutex
	// got has the nodes on which the bad driver has started. Guarded by mu.
	got sets.Set[int]
	// badConfig makes any version of the driver bad.
	badConfig atomic.Bool
}

func (d *driverRollout) isBad(task stages.Task) bool {
	return task.Name == "driver" && (task.Version == badDriver || d.badConfig.Load())
}

// startDrivers rolls out the good driver. The bad one breaks a node after delay.
func (p *pool) startDrivers(nodes int, delay time.Duration, interrupt string) *driverRollout {
	d := &driverRollout{pool: p, got: sets.New[int]()}
	var running sync.WaitGroup
	p.t.Cleanup(running.Wait)
	p.start(fleet.Options{Nodes: nodes, LeaseInterval: 30 * time.Second, Work: &fleet.Work{
		Takes: func(int, stages.Task) time.Duration { return 20 * time.Second },
		Cures: func(_ int, task stages.Task) []string {
			return map[bool][]string{true: {gpuCheck}}[task.Name == "driver" && !d.isBad(task)]
		},
		Starts: func(i int, run fleet.Run) {
			if d.isBad(run.Task) && run.Stage == stages.Config {
				d.mu.Lock()
				defer d.mu.Unlock()
				d.got.Insert(i)
				running.Go(func() { p.failsLater(i, delay) })
			}
		},
	}})
	p.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: %[1]s}, spec: {nodeSelectors: {matchLabels: {pool: %[1]s}},
  packages: {driver: {version: %s, image: example.com/driver%s}, tuning: {version: 1.0.0, image: example.com/tuning}}}}`, p.name, goodDriver, interrupt)
	p.awaitState("the good driver", d.isComplete())
	return d
}

const withReboot = ", interrupt: {type: reboot}"

func (d *driverRollout) set(pkg, version string) {
	d.patch("nodewright/"+d.name, fmt.Sprintf("{packages: {%s: {version: %s}}}", pkg, version))
}

// rollBack does what the plugin's command does.
func (d *driverRollout) rollBack() { d.rollBackTo(goodDriver, "1.0.0") }

func (d *driverRollout) rollBackTo(driver, tuning string) {
	d.f.edit(d.t, d.name, func(nw *nodewrightv1alpha1.NodeWright) {
		for name, version := range map[string]string{"driver": driver, "tuning": tuning} {
			p := nw.Spec.Packages[name]
			p.Version = version
			p.ConfigMap = nil
			nw.Spec.Packages[name] = p
		}
		nw.Annotations = map[string]string{view.RestoredAnnotation: fmt.Sprint(nw.Generation + 1)}
	})
}

// forget empties the result of reached.
func (d *driverRollout) forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.got.Clear()
}

func (d *driverRollout) isComplete() check {
	return func(ctx context.Context) error {
		nw := &nodewrightv1alpha1.NodeWright{}
		if err := d.Client.Get(ctx, client.ObjectKey{Name: d.name}, nw); err != nil || nw.Status.ObservedGeneration != nw.Generation {
			return fmt.Errorf("the status is not current (error: %w)", err)
		}
		return d.rolloutIs(nodewrightv1alpha1.StatusComplete)(ctx)
	}
}

func (d *driverRollout) reached() []int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return sets.List(d.got)
}

func (d *driverRollout) reaches(want ...int) check {
	return func(context.Context) error {
		if got := d.reached(); !slices.Equal(got, want) {
			return fmt.Errorf("the bad driver has reached the nodes %v, want %v", got, want)
		}
		return nil
	}
}

// halt applies the bad driver, and returns the nodes that it has reached.
func (d *driverRollout) halt() []int {
	d.set("driver", badDriver)
	d.awaitState("the halt", d.rolloutIsHalted(true))
	time.Sleep(10 * time.Minute)
	return d.reached()
}

func (d *driverRollout) retry() {
	d.f.runOperation(d.t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: d.name})
}

func TestRolloutWithoutInterruptsTakesTheFleetsLimit(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change        func(*pool)
		want, ceiling int
	}{
		"by default":       {func(*pool) {}, 4, 4},
		"an explicit 100%": {func(p *pool) { p.patch("nodewright/"+p.name, "{interruptionBudget: {percent: 100}}") }, 40, 40},
		"without a limit":  {func(p *pool) { p.patch("fleetpolicy/default", "{disruption: null}") }, 40, 40},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				d := p.startDrivers(40, time.Second, "")
				tc.change(p)
				d.set("driver", badDriver)
				p.assertAfter(20*time.Minute, p.rolloutIsHalted(true), p.shows("nodewright/"+p.name, "{..ceiling}", fmt.Sprint(tc.ceiling)))
				if got := d.reached(); len(got) != tc.want {
					t.Errorf("the bad driver has reached the nodes %v, want %d", got, tc.want)
				}
			}))
		})
	}
}

func TestHaltedVersionStaysHaltedIfItIsAppliedAgain(t *testing.T) {
	t.Parallel()
	for name, pause := range map[string]time.Duration{"during the rollback": 30 * time.Second, "after the rollback": time.Hour} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				d := p.startDrivers(harmedFleet, 5*time.Minute, withReboot)
				reached := d.halt()
				d.rollBack()
				time.Sleep(pause)
				p.restart(time.Second)
				d.forget()
				d.set("driver", badDriver)
				p.assertAfter(20*time.Minute, p.rolloutIsHalted(true), d.reaches())

				d.rollBack()
				p.awaitState("the rollback to reach every node", d.isComplete(), p.hasBooted(reached[len(reached)-1], 3))
				d.set("driver", badDriver)
				p.assertAfter(time.Minute, p.rolloutIsHalted(true))
				d.retry()
				p.awaitState("the driver to go on", p.hasBooted(0, 4))
			}))
		})
	}
}

func TestOtherEditsDoNotReleaseAHaltedDriver(t *testing.T) {
	t.Parallel()
	const withConfig = "{packages: {driver: {version: " + badDriver + "}, tuning: {configMap: {mode: new}}}}"
	// Each case returns the nodes that have the bad driver. It must reach no other.
	for name, edits := range map[string]func(d *driverRollout) []int{
		"it returns with the configuration of another package": func(d *driverRollout) []int {
			d.patch("nodewright/"+d.name, withConfig)
			d.halt()
			d.rollBack()
			d.awaitState("the rollback", d.isComplete())
			d.forget()
			d.patch("nodewright/"+d.name, withConfig)
			return nil
		},
		"it returns, and then another package is raised": func(d *driverRollout) []int {
			d.halt()
			d.rollBack()
			d.awaitState("the rollback", d.isComplete())
			d.forget()
			d.set("driver", badDriver)
			time.Sleep(time.Minute)
			d.set("tuning", "1.1.0")
			return nil
		},
		"a rollback keeps it": func(d *driverRollout) []int {
			d.set("driver", badDriver)
			time.Sleep(10 * time.Second)
			d.set("tuning", "1.1.0")
			reached := d.halt()
			d.rollBackTo(badDriver, "1.0.0")
			time.Sleep(time.Minute)
			d.restart(time.Second)
			return reached
		},
		"an edit follows a rollback to the halted spec": func(d *driverRollout) []int {
			reached := d.halt()
			d.set("tuning", "1.1.0")
			time.Sleep(10 * time.Minute)
			d.rollBackTo(badDriver, "1.0.0")
			time.Sleep(time.Minute)
			d.set("tuning", "1.2.0")
			return reached
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 4}}")
				d := p.startDrivers(24, 5*time.Minute, withReboot)
				reached := edits(d)
				p.assertAfter(30*time.Minute, p.rolloutIsHalted(true), d.reaches(reached...))
				d.rollBack()
				time.Sleep(time.Second)
				p.f.deliverWrites() // a second write of the status can be due at this very instant
				must.NoError(t, p.rolloutIsHalted(false)(t.Context()))
				p.awaitState("the rollback", d.isComplete())
				d.set("driver", fixedDriver)
				p.awaitState("the fix", d.isComplete())
			}))
		})
	}
}

func TestEditDuringAHaltReachesTheHarmedNodesFirst(t *testing.T) {
	t.Parallel()
	for name, delay := range map[string]time.Duration{"nodes fail the gate": time.Second, "nodes fail later": 5 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 4}}")
				d := p.startDrivers(24, delay, withReboot)
				reached := d.halt()
				if len(reached) == p.Size() {
					t.Fatal("the halt has spared no node")
				}
				d.set("tuning", "1.1.0")
				time.Sleep(10 * time.Minute)
				p.restart(time.Second)
				p.assertAfter(30*time.Minute, p.rolloutIsHalted(true), d.reaches(reached...))
				d.set("driver", fixedDriver)
				p.awaitState("the fix", d.isComplete(), p.rolloutIsHalted(false))
			}))
		})
	}
}

func TestHaltedConfigurationStaysHaltedAndAFixEndsTheHalt(t *testing.T) {
	t.Parallel()
	for name, version := range map[string]string{"alone": goodDriver, "with a new version": "1.5.0"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 1}}")
				d := p.startDrivers(24, 5*time.Minute, ", configMap: {mode: good}")
				configure := func(mode string) {
					d.badConfig.Store(mode == "bad")
					p.patch("nodewright/"+p.name, "{packages: {driver: {version: "+version+", configMap: {mode: "+mode+"}}}}")
				}
				configure("bad")
				p.awaitState("the halt", p.rolloutIsHalted(true))
				time.Sleep(10 * time.Minute)
				reached := d.reached()
				if len(reached) == p.Size() {
					t.Fatal("the halt has spared no node")
				}
				configure("fixed")
				p.awaitState("the fix", d.isComplete(), p.rolloutIsHalted(false))
				configure("bad")
				p.assertAfter(20*time.Minute, p.rolloutIsHalted(true), d.reaches(reached...))
				configure("fixed")
				p.awaitState("the revert", d.isComplete(), p.rolloutIsHalted(false))
			}))
		})
	}
}

func TestNodeThatOnlyWaitedDoesNotPassAHaltAfterARestore(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 4}, "+protectsJobs+"}")
		d := p.startDrivers(4, time.Second, withReboot)
		finishJob := p.runJob(p.Name(0))
		d.set("driver", badDriver)
		p.awaitState("the cordon", p.hasCordon(p.Name(0)))
		p.leader.Stop()
		must.NoError(t, p.Client.Delete(t.Context(), p.f.work(t, p.Name(0))))
		p.leader = p.f.startController(t)
		p.assertAfter(20*time.Minute, p.rolloutIsHalted(true))
		finishJob()
		p.assertAfter(10*time.Minute, d.reaches(1, 2, 3), p.inService(p.Name(0)))
	}))
}

func TestNodesThatAreDeletedDuringARestoreHaltTheRollout(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 3}}")
		reboots := p.startHarmful(harmedFleet, func(int, int) {})
		allPlannedWork["rollout"].start(p)
		p.awaitState("the reboots", reboots.has(3))
		time.Sleep(time.Minute)
		p.leader.Stop()
		for _, node := range reboots.list() {
			p.deleteNode(node)
		}
		p.f.edit(t, p.name, func(nw *nodewrightv1alpha1.NodeWright) { nw.Finalizers = nil })
		restored := nodeWright(p.name, func(spec *nodewrightv1alpha1.NodeWrightSpec) { *spec = p.f.get(t, p.name).Spec })
		p.f.recreateNodeWright(t, restored)
		p.leader = p.f.startController(t)
		p.assertAfter(10*time.Minute, p.rolloutIsHalted(true), reboots.has(3))
	}))
}

func TestNodeWrightIsNotReadyWhileItsConfigIsHeldBack(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.create(t, nodeWright("set", withConfig("tuning", "1")))
		f.startController(t)
		f.awaitStatus(t, "set", nodewrightv1alpha1.StatusComplete, "1/1")
		f.sim.ControllerConn.SetFaults(denyWrites("configmaps"))
		f.edit(t, "set", func(nw *nodewrightv1alpha1.NodeWright) { withConfig("tuning", "2")(&nw.Spec) })
		f.awaitStatus(t, "set", nodewrightv1alpha1.StatusWaiting, "1/1")
	})
}
