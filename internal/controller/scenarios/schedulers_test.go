package scenarios

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const schedulersGuide = "docs/guides/schedulers.md"

// setValues changes the default policies as these chart values do.
func (p *pool) setValues(values string) {
	var policies map[string]struct{ Spec json.RawMessage }
	must.NoError(p.t, yaml.UnmarshalStrict([]byte(values), &policies))
	for kind, policy := range policies {
		p.patch(strings.ToLower(kind)+"/default", string(policy.Spec))
	}
}

func (p *pool) protectCommonJobs() {
	values, err := os.ReadFile(repoRoot + "examples/jobs/values.yaml")
	must.NoError(p.t, err)
	p.setValues(string(values))
}

// runLabelled starts a pod on the first node. list has the form a=b,c=d.
func (p *pool) runLabelled(name, list string) *corev1.Pod {
	set, err := labels.ConvertSelectorToLabelsMap(list)
	must.NoError(p.t, err)
	return p.runOnFirstNode(name, func(pod *corev1.Pod) { pod.Labels = labels.Merge(pod.Labels, set) }) // only a selector protects it
}

func TestShippedSelectorsProtectJobs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const kubeflow = "training.kubeflow.org/job-name=a,training.kubeflow.org/operator-name="
	for name, jobLabels := range map[string]string{
		"Job":                   "batch.kubernetes.io/job-name=a",
		"PyTorchJob":            kubeflow + "pytorchjob-controller",
		"Volcano":               "volcano.sh/job-name=a",
		"Slinky":                slinkyBusy + "=true",
		"podNonInterruptLabels": "job=training",
	} {
		t.Run(name, func(t *testing.T) {
			forEachRebootingWork(t, func(p *pool, work rebootingWork) {
				p.rebootOrder(2)
				p.protectCommonJobs()
				job := p.runLabelled("job", jobLabels)
				p.startEverywhere(work)
				p.awaitState("the idle node to go first", p.hasBooted(1, 1), p.hasCordon(p.Name(0)))
				p.assertAfter(time.Minute, p.podRuns(job, true), work.waitsFor(p, p.Name(0), "NonInterruptPodsRunning"))
				must.NoError(p.t, p.Client.Delete(p.t.Context(), job))
				p.awaitState("the reboot", p.hasBooted(0, 1))
			})
		})
	}
}

func TestRepairsUseProtectedPods(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*server){
		"finishJobs": func(s *server) { s.begin(eccErrors) },
		"quarantine": func(s *server) { s.begin(failedFan) },
	} {
		t.Run(name, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.protectCommonJobs()
				job := s.runLabelled("job", "volcano.sh/job-name=a")
				s.runPod("web", "ReplicaSet")
				begin(s)
				s.after(10*time.Minute, s.hasCordon(s.node), s.runs("job", "web"))
				must.NoError(s.t, s.Client.Delete(s.t.Context(), job))
				s.awaitState("the drain", s.runs())
			})
		})
	}
}

func TestInvalidEntryProtectsEveryPod(t *testing.T) {
	t.Parallel()
	forEachRebootingWork(t, func(p *pool, work rebootingWork) {
		const warning = `{.status.conditions[?(@.reason=="InvalidSelector")].message}`
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		p.protectCommonJobs()
		job := p.runLabelled("job", "volcano.sh/job-name=a")
		work.start(p, p.Name(0))
		p.awaitState("the cordon", p.hasCordon(p.Name(0)))
		p.patch("fleetpolicy/default", "{protectedPods: [{matchLabels: {a: b}}, {matchExpressions: [{key: a, operator: exists}]}]}")
		p.assertAfter(5*time.Minute, p.podRuns(job, true), p.contains("fleetpolicy/default", warning, "spec.protectedPods[1]"))
		p.patch("fleetpolicy/default", "{protectedPods: [{matchLabels: {a: b}}]}")
		p.awaitState("the reboot", p.hasBooted(0, 1), p.shows("fleetpolicy/default", warning, ""))
	})
}

// Like Kueue in a full cluster, the test lets a node become idle only while it has a NoSchedule taint or a cordon.
func TestKueueRecipeReachesEveryNode(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, work := range map[string]rebootingWork{
		"whenIdle": {start: func(p *pool, node string) { p.request(node, reboot+", whenIdle: true") }},
		"rollout":  rebootingWorks["rollout"],
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.rebootOrder(4)
				p.apply("%s", manual.YAML(p.t, schedulersGuide, "Kueue"))
				jobs := map[string]func(){}
				for i := range p.Size() {
					p.label(p.Name(i), corev1.LabelOSStable, "linux")
					jobs[p.Name(i)] = p.runJob(p.Name(i))
				}
				p.f.settle()
				p.startEverywhere(work)
				for range p.Size() {
					time.Sleep(10 * time.Minute)
					tainted := 0
					var closed []string
					for node := range jobs {
						if p.Tainted(node, "readiness.k8s.io/maintenance-next", true)(p.t.Context()) == nil {
							tainted++
						} else if !p.f.node(p.t, node).Spec.Unschedulable {
							continue
						}
						closed = append(closed, node)
					}
					if tainted > 1 {
						p.t.Fatalf("%d nodes are tainted, want at most one", tainted)
					}
					for _, node := range closed {
						jobs[node]()
						delete(jobs, node)
					}
				}
				time.Sleep(10 * time.Minute)
				p.assertBoots(1, 1, 1, 1)
			}))
		})
	}
}

func TestSoperatorWorkerIsAJob(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, start := range map[string]func(*server){
		"rollout": func(s *server) { s.rollOut(s.node) },
		"request": func(s *server) { s.request(s.node, reboot) },
		"repair":  func(s *server) { s.begin(eccErrors) },
	} {
		t.Run(name, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.protectCommonJobs()
				worker := s.runOnFirstNode("worker", ownedBy("StatefulSet"), withOneGPU)
				s.f.settle()
				start(s)
				s.after(time.Hour, s.hasCordon(s.node), s.podRuns(worker, true))
				must.NoError(s.t, s.Client.Delete(s.t.Context(), worker))
				s.awaitState("the reboot", s.hasBooted(0, 1), s.inService(s.node))
			})
		})
	}
}
