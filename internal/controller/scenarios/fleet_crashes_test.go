package scenarios

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// startOnGPU starts a Job, whose pod has the same name, on one GPU of node i.
func (g *gpuFleet) startOnGPU(name string, i, gpu int) {
	g.startPod(name, i, metav1.OwnerReference{APIVersion: "batch/v1", Kind: "Job", Name: name}, map[string]string{"batch.kubernetes.io/job-name": name})
	must.NoError(g.t, g.AssignGPU(g.t.Context(), i, fleet.GPUAddress(gpu), "default/"+name))
}

func (g *gpuFleet) podNamed(name string) *corev1.Pod {
	pod := &corev1.Pod{}
	must.NoError(g.t, g.Client.Get(g.t.Context(), client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: name}, pod))
	return pod
}

// crash makes the container of each pod fail now, and wait for its restart.
func (g *gpuFleet) crash(names ...string) {
	for _, name := range names {
		pod := g.podNamed(name)
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
			Name: "main", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
			LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, FinishedAt: metav1.Now()}},
		}}
		must.NoError(g.t, g.Client.Status().Update(g.t.Context(), pod))
	}
}

// podsAre checks the sorted names of the pods that are not terminating.
func (g *gpuFleet) podsAre(want ...string) check {
	return func(ctx context.Context) error {
		var list corev1.PodList
		must.NoError(g.t, g.Client.List(ctx, &list))
		var got []string
		for _, pod := range list.Items {
			if pod.DeletionTimestamp == nil {
				got = append(got, pod.Name)
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("the pods are %v, want %v", got, want)
		}
		return nil
	}
}

// jobHas checks the number of a Job's events that have a reason and some texts.
func (g *gpuFleet) jobHas(job string, want int, reason string, texts ...string) check {
	return func(context.Context) error {
		events := g.f.eventsAbout(g.t, &metav1.PartialObjectMetadata{UID: types.UID(job)}, reason)
		got := 0
		for _, e := range events {
			if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(e.Note, text) }) {
				got++
			}
		}
		if got != want {
			return fmt.Errorf("want %d events %s of %s with %q, got %v", want, reason, job, texts, events)
		}
		return nil
	}
}

func (g *gpuFleet) workloadsAre(i int, want ...string) check {
	return func(ctx context.Context) error {
		host := &fettlev1alpha1.Host{}
		must.NoError(g.t, g.Client.Get(ctx, client.ObjectKey{Name: g.Name(i)}, host))
		var got []string
		for _, w := range host.Status.Workloads {
			got = append(got, w.Workload.String())
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("the workloads of node %d are %v, want %v", i, got, want)
		}
		return nil
	}
}

func TestFleetEvictsOnlyThePodThatCrashesOnTheFaultyGPU(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	onFleets(t, []int{1, 4}, func(g *gpuFleet) {
		g.startOnGPU("hit", 0, 1)
		g.startOnGPU("sharing", 0, 1)
		g.startOnGPU("buggy", 0, 0)
		g.failUntilReboot(pendingRemap, 0)
		g.after(10*time.Minute, g.closed().are(0), g.evicted().none())
		g.leader.Stop()
		g.startLeader()

		g.crash("hit", "buggy")
		cause := []string{"node " + g.Name(0), "RowRemapPending on " + fleet.GPUAddress(1)}
		g.after(time.Minute, g.podsAre("buggy", "sharing"), g.jobHas("hit", 1, maintenance.EventPodEvicted, cause...))
		g.after(20*time.Minute, g.podsAre("buggy", "sharing"), g.rebooted().none(),
			g.jobHas("hit", 1, maintenance.EventPodHit, cause...), g.jobHas("buggy", 0, maintenance.EventPodHit),
			g.jobHas("buggy", 1, maintenance.EventPodAwaited, cause...))
		if evicted := g.allMaintenances()[0].Status.EvictedPods; evicted.Count != 1 || evicted.Names[0] != "default/hit" {
			g.t.Errorf("the repair has evicted %v", evicted)
		}

		for _, name := range []string{"buggy", "sharing"} {
			must.NoError(g.t, g.Client.Delete(g.t.Context(), g.podNamed(name), client.GracePeriodSeconds(0)))
		}
		g.after(repairTime, g.rebooted().are(0), g.closed().none(), g.workloadsAre(0, "Job default/hit", "Job default/sharing"))
	})
}

func TestFleetEvictsACrashedPodBeforeItsRepairStarts(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, start := range map[string]func(*gpuFleet){
		"another node has the slot": func(g *gpuFleet) {
			g.fail(rebootXid, 1)
			g.after(time.Minute)
			g.fail(lostGPU, 0)
		},
		"the rule has a delay": func(g *gpuFleet) { g.fail(fleet.Failure("gpu-devices", "GPUUnknownError", fleet.GPUAddress(1)), 0) },
		"an incident":          func(g *gpuFleet) { g.fail(pendingRemap, 0, 1, 2) },
		"a quarantine waits for jobs": func(g *gpuFleet) {
			g.fail(overheating, 0)
			g.after(20*time.Minute, g.tickets().are(0))
		},
		"a rollout waits for jobs": func(g *gpuFleet) {
			g.rollOutDriver("1.0.0")
			g.after(2*time.Hour, g.cordons().are(0))
			g.fail(pendingRemap, 0)
		},
	} {
		fleetSetup{gpuNodes: 8}.runAs(t, name, func(g *gpuFleet) {
			g.startOnGPU("hit", 0, 1)
			g.startOnGPU("sound", 0, 0)
			start(g)
			g.within(time.Minute, g.closed().include(0))
			g.crash("hit")
			g.after(time.Minute, g.podsAre("sound"))
		})
	}
}

func TestFleetKeepsACrashedPodUntilItMayEvict(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	policy := func(first, then string) func(*gpuFleet) func() {
		return func(g *gpuFleet) func() {
			g.patch("repairpolicy/default", first)
			return func() { g.patch("repairpolicy/default", then) }
		}
	}
	for name, forbid := range map[string]func(*gpuFleet) (allow func()){
		"a dry run":       policy("{mode: DryRun}", "{mode: Automatic}"),
		"a paused policy": policy("{paused: true}", "{paused: false}"),
		"another pool":    policy("{nodeSelector: {matchLabels: {pool: other}}}", "{nodeSelector: {matchLabels: {pool: gpus}}}"),
		"no approval": func(g *gpuFleet) func() {
			g.patch("repairpolicy/default", "{mode: Approve}")
			return func() { g.patch("maintenance/"+g.allMaintenances()[0].Name, "{approved: true}") }
		},
		"a paused fleet": func(g *gpuFleet) func() {
			g.patch("fleetpolicy/default", "{pause: {reason: incident}}")
			return g.resumeFleet
		},
		"a PodDisruptionBudget": func(g *gpuFleet) func() {
			g.patch("repairpolicy/default", "{drainConfig: {disableEviction: true}}")
			allow := g.forbidEviction(g.podNamed("hit"))
			return func() {
				g.after(0, g.jobHas("hit", 1, maintenance.EventPodAwaited, "PodDisruptionBudget hit", "AlwaysAllow"),
					g.jobHas("hit", 1, maintenance.EventPodAwaited), g.whyHas(0, "delete pod -n default hit"))
				allow()
			}
		},
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, name, func(g *gpuFleet) {
			g.startOnGPU("hit", 0, 1)
			allow := forbid(g)
			g.after(time.Minute)
			g.fail(pendingRemap, 0)
			g.crash("hit")
			g.after(20*time.Minute, g.closed().are(0), g.podsAre("hit"), g.jobHas("hit", 1, maintenance.EventPodHit), g.workloadsAre(0, "Job default/hit"))
			allow()
			g.after(3*time.Minute, g.podsAre())
		})
	}
}

func TestFleetKeepsACrashedPod(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, start := range map[string]func(*gpuFleet){
		"in a storm": func(g *gpuFleet) {
			g.fail(pendingRemap, 0)
			g.after(time.Minute)
			g.fail(pendingRemap, 1, 2)
		},
		"of a silenced fault": func(g *gpuFleet) {
			g.silence(pendingRemap, time.Hour, 0)
			g.fail(failedFan, 0)
			g.fail(pendingRemap, 0)
		},
		"that another node names": func(g *gpuFleet) {
			must.NoError(g.t, g.AssignGPU(g.t.Context(), 1, fleet.GPUAddress(1), "default/hit"))
			g.fail(failedFan, 0)
			g.fail(pendingRemap, 1)
			g.after(time.Minute, g.workloadsAre(1), g.jobHas("hit", 0, maintenance.EventPodHit))
		},
		"of a quarantine without a drain": func(g *gpuFleet) {
			g.patch("repairpolicy/default", "{quarantine: {drain: false}}")
			g.fail(fatalXid, 0)
		},
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, name, func(g *gpuFleet) {
			g.startOnGPU("hit", 0, 1)
			start(g)
			g.after(time.Minute)
			g.crash("hit")
			g.after(20*time.Minute, g.closed().include(0), g.podsAre("hit"))
		})
	}
}

func TestFleetKeepsACrashedPodWhileItsReplacementCouldReturn(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startOnGPU("hit", 0, 1)
		g.patch("pod/default/hit", "{tolerations: [{key: "+serviceTaint+", operator: Exists}]}")
		g.fail(fleet.Failure("gpu-nvlink", "NVLinkReduced", fleet.GPUAddress(1)), 0)
		g.crash("hit")
		g.after(9*time.Minute, g.tainted().are(0), g.cordons().none(), g.podsAre("hit"))
		g.after(2*time.Minute, g.cordons().are(0), g.podsAre())
	})
}

func TestFleetReportsEachAwaitedPodOnce(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for cause, start := range map[string]func(*gpuFleet){
		"RowRemapPending": func(g *gpuFleet) { g.fail(pendingRemap, 0) },
		"FanFailed":       func(g *gpuFleet) { g.fail(failedFan, 0) },
		"firmware":        (*gpuFleet).requestBulkReboot,
		"NodeWright gpus": func(g *gpuFleet) { g.rollOutDriver("1.0.0") },
		"PodDisruptionBudget job-0": func(g *gpuFleet) {
			g.forbidEviction(g.podNamed("job-0"))
			g.fail(lostGPU, 0)
		},
	} {
		fleetSetup{gpuNodes: 2}.runAs(t, cause, func(g *gpuFleet) {
			g.startJobs(0)
			g.startReplicas(0)
			start(g)
			g.after(time.Hour, g.jobHas("training-0", 1, maintenance.EventPodAwaited),
				g.jobHas("training-0", 1, maintenance.EventPodAwaited, "job-0", "node "+g.Name(0), cause), g.jobHas("web-5d8f", 0, maintenance.EventPodAwaited))
		})
	}
}

func TestFleetTellsTheOwnerOfAPodThatFailedWithAGPU(t *testing.T) {
	t.Parallel()
	for _, fault := range []fettlev1alpha1.HostCheck{lostGPU, fleet.Failure("gpu-xid", "XidApplicationFault", fleet.GPUAddress(1)), fleet.Failure("gpu-xid", "XidContactSupport", fleet.GPUAddress(1))} {
		fleetSetup{gpuNodes: 2}.runAs(t, fault.Reason, func(g *gpuFleet) {
			g.startJobs(0)
			pod := g.podNamed("job-0")
			pod.Spec.Containers[0].Resources.Limits = corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("1")}
			must.NoError(g.t, g.Client.Update(g.t.Context(), pod))
			pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, ContainerStatuses: []corev1.ContainerStatus{{
				Name: "main", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, FinishedAt: metav1.Now()}},
			}}}
			must.NoError(g.t, g.Client.Status().Update(g.t.Context(), pod))
			g.after(30 * time.Second)
			g.fail(fault, 0)
			g.after(time.Minute, g.jobHas("training-0", 1, maintenance.EventPodHit, fault.Reason), g.whyHas(0, "Job default/training-0 (possibly)"), g.evicted().none())
		})
	}
}
