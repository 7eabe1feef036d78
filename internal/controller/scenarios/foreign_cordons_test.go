package scenarios

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
)

// plannedWorks are the ways to reboot the first node that wait for a foreign cordon.
var plannedWorks = map[string]func(*pool){
	"rollout":      func(p *pool) { p.rollOut(p.Name(0)) },
	"bulk request": func(p *pool) { p.request(p.Name(0), reboot+", bulk: true") },
	"planned repair": func(p *pool) {
		p.policy("rules: [{name: gpu, urgency: Planned, when: [{check: " + gpuCheck + "}], steps: [{reboot: {}}]}]")
		p.breakCheck(0, gpuCheck)
	},
}

// promptWorks are those that pass it.
var promptWorks = map[string]func(*pool){
	"request for one node": func(p *pool) { p.request(p.Name(0), reboot) },
	"urgent bulk request":  func(p *pool) { p.request(p.Name(0), reboot+", bulk: true, urgency: Urgent") },
	"urgent repair":        repairFirstNode,
}

func repairFirstNode(p *pool) {
	p.policy(rebootsGPUs)
	p.breakCheck(0, gpuCheck)
}

func (p *pool) setCordon(i int, cordoned bool) {
	p.patch("node/"+p.Name(i), fmt.Sprintf("{unschedulable: %t}", cordoned))
}

// cordonAfterFault cordons the first node. For a repair it breaks the node first, because an older cordon would keep that off.
func (p *pool) cordonAfterFault(work string) {
	if strings.HasSuffix(work, "repair") {
		p.breakCheck(0, gpuCheck)
		time.Sleep(time.Minute)
	}
	p.setCordon(0, true)
}

// setOldCordon cordons a node as if that had happened some time ago in a cluster with kube-controller-manager.
func (p *pool) setOldCordon(i int, age time.Duration) {
	added := time.Now().Add(-age).UTC().Format(time.RFC3339)
	p.patch("node/"+p.Name(i), fmt.Sprintf("{unschedulable: true, taints: [{key: %s, effect: NoSchedule, timeAdded: %q}]}", corev1.TaintNodeUnschedulable, added))
}

// withOldCordon makes createNodes give one node a foreign cordon that no longer delays work.
func withOldCordon(index int) func(int, *corev1.Node) {
	return func(i int, n *corev1.Node) {
		if i == index {
			n.Spec.Unschedulable = true
			metav1.SetMetaDataAnnotation(&n.ObjectMeta, nodemeta.ForeignCordonRecord, time.Now().Add(-2*time.Hour).Format(time.RFC3339))
		}
	}
}

// cordonLongAgo gives a schedulable node such a cordon. It sets the taint too, which kube-controller-manager would date to now.
func (f *fixture) cordonLongAgo(t *testing.T, node string) {
	t.Helper()
	old := time.Now().Add(-2 * time.Hour).UTC().Format(time.RFC3339)
	f.patch(t, f.node(t, node), fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}},"spec":{"unschedulable":true,"taints":[{"key":%q,"effect":"NoSchedule","timeAdded":%[2]q}]}}`,
		nodemeta.ForeignCordonRecord, old, corev1.TaintNodeUnschedulable))
}

func TestPlannedWorkWaitsAnHourAfterAForeignCordon(t *testing.T) {
	t.Parallel()
	for name, start := range plannedWorks {
		t.Run(name, func(t *testing.T) {
			simulateRestore(t, func(p *restorable) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Cures: curedByAnyStep}})
				p.cordonAfterFault(name)
				time.Sleep(20 * time.Minute)
				start(p.pool)
				time.Sleep(20 * time.Minute)
				p.leader.Stop()
				p.leader = p.f.startController(p.t)
				p.assertAfter(19*time.Minute, p.hasBooted(0, 0))
				p.assertAfter(4*time.Minute, p.hasBooted(0, 1), p.hasCordon(p.Name(0)))
			})
		})
	}
}

func TestNewForeignCordonRestartsTheHour(t *testing.T) {
	t.Parallel()
	for name, cordonAgain := range map[string]func(*restorable){
		"under a leader": func(p *restorable) {
			p.patch("node/"+p.Name(0), "{unschedulable: false, taints: null}")
			time.Sleep(time.Second)
			p.setCordon(0, true)
		},
		"between leaders": func(p *restorable) {
			p.leader.Stop()
			p.setOldCordon(0, 0)
			p.leader = p.f.startController(p.t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulateRestore(t, func(p *restorable) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
				p.setOldCordon(0, 2*time.Hour)
				p.f.settle()
				cordonAgain(p)
				end := time.Now().Add(time.Hour).UTC().Format("2006-01-02T15:04")
				request := p.request(p.Name(0), reboot+", bulk: true")
				p.assertAfter(3*time.Minute, p.hasBooted(0, 0), p.contains(request, "{.status.waitingFor.message}", end))
			})
		})
	}
}

func TestForeignCordonAfterTheAdmission(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		node := p.Name(0)
		finishJob := p.runJob(node)
		p.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: %s}, spec: {%s, podNonInterruptConfig: {beforeCordon: true},
  packages: {kernel: {version: 1.0.0, image: example.com/kernel, interrupt: {type: reboot}}}}}`, p.name, protectsJobs)
		p.awaitState("the wait for the job", rebootingWorks["rollout"].waitsFor(p, node, "NonInterruptPodsRunning"))
		p.setCordon(0, true)
		finishJob()
		p.assertAfter(5*time.Minute, p.hasBooted(0, 0), p.hasCordon(node), rebootingWorks["rollout"].waitsFor(p, node, "OtherController"))
	}))
}

func TestForeignCordonBetweenTheStepsOfAPlannedRepair(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Takes: func(int, stages.Task) time.Duration { return time.Minute }}})
		p.policy("rules: [{name: gpu, urgency: Planned, when: [{check: " + gpuCheck + "}], steps: [{restartUnits: {units: [dcgm]}}, {reboot: {}}]}]")
		p.breakCheck(0, gpuCheck)
		p.awaitState("the restart", p.history(p.Name(0), "Working/* restartUnits="))
		p.setCordon(0, true)
		p.assertAfter(59*time.Minute, p.hasBooted(0, 0))
		p.awaitState("the next step", p.hasBooted(0, 1))
	}))
}

func TestWorkThatPassesAForeignCordon(t *testing.T) {
	t.Parallel()
	for name, start := range promptWorks {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Cures: curedByAnyStep}})
				p.cordonAfterFault(name)
				start(p)
				p.assertAfter(10*time.Minute, p.hasBooted(0, 1), p.hasCordon(p.Name(0)))
			}))
		})
	}
}

func TestFreshlyCordonedControlPlaneMemberCountsAsDisrupted(t *testing.T) {
	t.Parallel()
	works := map[string]func(*pool){"rollout": plannedWorks["rollout"], "request": promptWorks["request for one node"], "urgent request": promptWorks["urgent bulk request"]}
	for name, start := range works {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.liftBudget()
				p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
				p.label(p.Name(0), "node-role.kubernetes.io/control-plane", "")
				p.label(p.Name(1), "node-role.kubernetes.io/control-plane", "")
				p.setOldCordon(1, 55*time.Minute)
				start(p)
				p.assertAfter(4*time.Minute, p.hasBooted(0, 0))
				p.assertAfter(4*time.Minute, p.hasBooted(0, 1))
			}))
		})
	}
}

func TestEveryControlPlaneRoleHasTheQuorumGuard(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"etcd", "master"} {
		t.Run(role, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.liftBudget()
				p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{}})
				for i := range 3 {
					p.label(p.Name(i), "node-role.kubernetes.io/"+role, "true")
					p.request(p.Name(i), reboot)
				}
				p.assertAfter(10*time.Minute, p.hasBooted(0, 1), p.hasBooted(1, 1), p.hasBooted(2, 1))
				p.assertAtMostCordoned(1)
				repairFirstNode(p)
				p.assertAfter(10*time.Minute, p.hasBooted(0, 1))
			}))
		})
	}
}

func TestSignsOfOtherToolsStopUrgentRepairs(t *testing.T) {
	t.Parallel()
	condition := func(name string) func(*pool) {
		return func(p *pool) { p.f.setCondition(p.t, p.Name(0), name, corev1.ConditionTrue) }
	}
	annotation := func(key, value string) func(*pool) {
		return func(p *pool) {
			p.f.patch(p.t, p.f.node(p.t, p.Name(0)), fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, key, value))
		}
	}
	for name, sign := range map[string]func(*pool){
		"OpenShift": annotation("machineconfiguration.openshift.io/state", "Working"),
		"kured":     annotation("weave.works/kured-reboot-in-progress", "2000-01-01T00:00:00Z"),
		"a drain":   condition("DrainInProgress"),
		"Soperator": condition("SlurmNodeReboot"),
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
				sign(p)
				repairFirstNode(p)
				p.assertAfter(10*time.Minute, p.hasBooted(0, 0), p.history(p.Name(0), "Waiting/*"))
			}))
		})
	}
}

func TestRebalanceRecommendationDelaysOnlyPlannedWork(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		p.patch("node/"+p.Name(0), "{taints: [{key: aws-node-termination-handler/rebalance-recommendation, effect: NoSchedule}]}")
		request := p.request(p.Name(0), reboot)
		p.assertAfter(3*time.Minute, p.hasBooted(0, 0), p.shows(request, "{.status.waitingFor.reason}", "OtherController"))
		p.patch(request, "{urgency: Urgent}")
		p.assertAfter(3*time.Minute, p.hasBooted(0, 1), p.inService(p.Name(0)))
	}))
}
