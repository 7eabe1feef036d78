package scenarios

import (
	"sync/atomic"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	timedOut = "Quarantined/StepsFailed reboot=TimedOut"
	burnIn   = "{package: {image: example.com/burn-in, version: 1.0.0}}"
)

// bootsIn lets a reboot take a time, and every other task a minute.
func bootsIn(d time.Duration) func(int, stages.Task) time.Duration {
	return func(_ int, task stages.Task) time.Duration {
		if task.Stage == stages.Interrupt {
			return d
		}
		return time.Minute
	}
}

// only returns the only Maintenance of a node.
func (p *pool) only(node string) string {
	p.t.Helper()
	all, err := p.maintenancesOf(p.t.Context(), node)
	if err != nil || len(all) != 1 {
		p.t.Fatalf("node %s has %d Maintenances, want 1: %v", node, len(all), err)
	}
	return "maintenance/" + all[0].Name
}

func (p *pool) recovered(node string) check {
	return await.All(p.shows(p.only(node), "{.status.releaseReason}", "Recovered"), p.inService(node))
}

func TestLateNodeReturnsToService(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Takes: bootsIn(40 * time.Minute)}})
		node := p.Name(0)
		p.request(node, reboot)
		p.awaitState("the quarantine", p.history(node, timedOut), p.TakesPods(node, false))
		p.awaitState("the return", p.recovered(node), p.shows("hostwork/"+node, "{.spec.work[*].uid}", ""))
		p.assertBoots(1)
	}))
}

func TestLateNodeReturnsAfterAReleaseThatCameTooEarly(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, LeaseInterval: time.Minute, Work: &fleet.Work{Takes: bootsIn(40 * time.Minute)}})
		node := p.Name(0)
		p.request(node, "[{reboot: {}, timeout: 10m}]")
		p.awaitState("the quarantine", p.history(node, timedOut))
		request := p.only(node)
		p.patch(request, "{releaseRequests: 1}")
		p.awaitState("the release to fail", p.shows(request, "{.status.failedReleases}", "1"), p.TakesPods(node, false))
		p.awaitState("the return", p.recovered(node))
	}))
}

// The kubelet is Ready after 28 minutes, and the agent after 35. The step times out between them.
func TestNodeWhoseAgentReturnsLateReturnsToService(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, LeaseInterval: time.Minute, Work: &fleet.Work{Takes: bootsIn(35 * time.Minute)}})
		node := p.Name(0)
		p.request(node, "[{reboot: {}, timeout: 10m}]")
		time.Sleep(time.Minute)
		p.restart(21 * time.Minute)
		p.awaitState("the quarantine", p.history(node, timedOut), p.TakesPods(node, false))
		p.awaitState("the return", p.recovered(node))
	}))
}

func TestLateNodeIsTestedAndSoakedAcrossLeaders(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		var tests atomic.Int32
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Takes: bootsIn(40 * time.Minute), Cures: func(_ int, task stages.Task) []string {
			if task.Stage == stages.Apply {
				tests.Add(1)
			}
			return []string{gpuCheck}
		}}})
		node := p.Name(0)
		p.policy(rebootsGPUs, "verify: "+burnIn)
		p.breakCheck(0, gpuCheck)
		p.awaitState("the quarantine", p.history(node, timedOut))
		repair := p.only(node)
		unblock := p.blockDrain(node)
		waits := p.history(node, "Quarantined/AwaitsEmptyNode *")
		p.awaitState("the test to wait for the pod", waits)
		p.stays(waits)
		p.patch("repairpolicy/"+p.name, "{paused: true}")
		paused := p.history(node, "Quarantined/PolicyPaused *")
		p.awaitState("the test to wait for the policy", paused)
		unblock()
		p.stays(paused)
		p.patch("repairpolicy/"+p.name, "{paused: false}")
		p.awaitState("the test", p.shows(repair, "{.status.admission.drained}", "true"))
		p.restart(0)
		soaks := await.All(p.contains(repair, "{.status.waitingFor.message}", "must stay stable"), p.TakesPods(node, false), p.Says(node, fettlev1alpha1.ConditionQuarantined, "True", ""))
		p.awaitState("the soak", soaks)
		p.stays(soaks)
		p.awaitState("the return", p.recovered(node))
		p.assertBoots(1)
		if got := tests.Load(); got != 1 {
			p.t.Errorf("the active test ran %d times, want 1", got)
		}
	}))
}

func TestLateNodeThatFailsStaysInQuarantine(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, tc := range map[string]struct {
		cures     bool
		testFails bool
		harm      func(*pool)
		want      string
	}{
		"the fault remains": {want: "the fault is still there"},
		"the test fails":    {cures: true, testFails: true, want: "verifyPackage during the quarantine"},
		"a new fault":       {cures: true, harm: func(p *pool) { p.breakCheck(0, diskCheck) }, want: "check disks is fatal"},
		"a missing device": {cures: true, want: "7 of 8", harm: func(p *pool) {
			must.NoError(p.t, p.SetShortages(p.t.Context(), 0, fettlev1alpha1.DeviceShortage{Kind: "GPUs", Present: 7, Expected: 8}))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				work := &fleet.Work{Takes: bootsIn(35 * time.Minute), Fails: func(_ int, task stages.Task) bool { return tc.testFails && task.Stage == stages.Apply }}
				if tc.cures {
					work.Cures = curedByAnyStep
				}
				p.start(fleet.Options{Nodes: 1, Work: work})
				node := p.Name(0)
				p.policy(rebootsGPUs, "verify: "+burnIn)
				p.breakCheck(0, gpuCheck)
				p.awaitState("the quarantine", p.history(node, timedOut))
				if tc.harm != nil {
					tc.harm(p)
				}
				failed := await.All(p.contains(p.only(node), "{.status.message}", tc.want), p.history(node, timedOut), p.TakesPods(node, false))
				p.awaitState("the verification to fail", failed)
				must.NoError(p.t, p.ClearCheck(p.t.Context(), 0, gpuCheck))
				must.NoError(p.t, p.ClearCheck(p.t.Context(), 0, diskCheck))
				p.restart(0)
				p.stays(failed)
			}))
		})
	}
}

func TestLateNodeIsVerifiedAfterItsQuarantineWasRecreated(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{Takes: bootsIn(40 * time.Minute)}})
		p.liftBudget()
		healthy, harmed := p.Name(0), p.Name(1)
		for _, node := range []string{healthy, harmed} {
			p.request(node, reboot)
		}
		for _, node := range []string{healthy, harmed} {
			p.awaitState("the quarantine", p.history(node, timedOut))
			must.NoError(p.t, p.Client.Delete(p.t.Context(), named("maintenance/"+node)))
			time.Sleep(5 * time.Second)
			p.request(node, reboot)
		}
		p.breakCheck(1, diskCheck)
		p.awaitState("the results", p.recovered(healthy), p.shows("maintenance/"+harmed, "{.status.recheck.result}", "NotVerified"), p.TakesPods(harmed, false))
		p.assertBoots(1, 1)
	}))
}

func TestLateNodeOfARolloutReturnsToService(t *testing.T) {
	t.Parallel()
	for name, policy := range map[string]string{"by default": "", "although it has halted the rollout": "strict"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{Takes: bootsIn(70 * time.Minute)}})
				node := p.Name(0)
				p.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: DeploymentPolicy, metadata: {name: strict},
  spec: {default: {budget: {count: 1}, strategy: {fixed: {initialBatch: 1, batchThreshold: 100, failureThreshold: 1, safetyLimit: 100}}}}}`)
				p.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: gpus}, spec: {deploymentPolicy: %q,
  nodeSelectors: {matchLabels: {pool: gpus}}, packages: {kernel: {version: 1.0.0, image: example.com/kernel, interrupt: {type: reboot}}}}}`, policy)
				p.awaitState("the failure", p.shows("node/"+node, rolloutState, string(nodewrightv1alpha1.StatusErroring)), p.TakesPods(node, false))
				if policy != "" {
					p.f.awaitCondition(p.t, p.name, status.Halted, status.BatchesFailed)
				}
				p.awaitState("the return", p.shows("node/"+node, rolloutState, string(nodewrightv1alpha1.StatusComplete)), p.inService(node))
			}))
		})
	}
}
