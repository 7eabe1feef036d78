package scenarios

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/gitops"
	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/must"
)

const readyReason = `{.status.conditions[?(@.type=="Ready")].reason}`

// reads checks the result of an object in kstatus and in Argo CD.
func (p *pool) reads(name string, want gitops.Result) check {
	return func(ctx context.Context) error {
		object := named(name)
		if err := p.Client.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
			return err
		}
		return gitops.Check(object, want)
	}
}

// settlesAs checks that an object reaches a result and keeps it.
func (p *pool) settlesAs(name string, want gitops.Result, also ...check) {
	p.t.Helper()
	state := await.All(append(also, p.reads(name, want))...)
	p.awaitState("the result of "+name, state)
	p.stays(state)
}

// unobserved makes a change while no controller runs, and checks that the object is then in progress.
func (p *restorable) unobserved(name string, change func()) {
	p.t.Helper()
	p.leader.Stop()
	change()
	must.NoError(p.t, p.reads(name, gitops.InProgress)(p.t.Context()))
	p.leader = p.f.startController(p.t)
}

// assertResults checks the results of all versions of a generation, because a tool acts on the first that is not in progress.
func (s *statusRecorder) assertResults(t *testing.T, generation int64, want ...gitops.Result) {
	t.Helper()
	got := []gitops.Result{gitops.InProgress}
	for _, nw := range s.forGeneration(generation) {
		fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(nw)
		must.NoError(t, err)
		object := &unstructured.Unstructured{Object: fields}
		object.SetGroupVersionKind(kinds["nodewright"])
		result, err := gitops.Evaluate(object)
		must.NoError(t, err)
		if nw.Generation == generation {
			got = append(got, result)
		}
	}
	if got = slices.Compact(got); !slices.Equal(got, want) {
		t.Errorf("generation %d had the results %v, want %v", generation, got, want)
	}
}

func TestGitOpsResultOfFailedAndFixedRollout(t *testing.T) {
	t.Parallel()
	for cause, pace := range map[string]func(*nodewrightv1alpha1.NodeWrightSpec){status.Halted: withPolicy("careful"), status.NodesFailed: withBudget(1)} {
		t.Run(cause, func(t *testing.T) {
			simulateRestore(t, func(p *restorable) {
				const name = "nodewright/calm"
				p.f.createNodes(p.t, 3)
				p.f.agents.setBehavior("n0", failsVersion("1.0.0"))
				versions := p.f.recordStatuses(p.t)
				p.unobserved(name, func() { p.f.create(p.t, batchedPolicy("careful"), nodeWright("calm", pace)) })
				p.settlesAs(name, gitops.Failed, p.shows(name, `{.status.conditions[?(@.type=="Stalled")].reason}`, cause))
				p.f.setVersion(p.t, "calm", "1.0.1")
				p.settlesAs(name, gitops.Current)
				versions.assertResults(p.t, 1, gitops.InProgress, gitops.Failed)
				versions.assertResults(p.t, 2, gitops.InProgress, gitops.Current)
			})
		})
	}
}

func TestGitOpsResultOfWaitingRolloutAndOperations(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		const name = "nodewright/calm"
		rerun := func(pkg string) {
			p.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Operation, metadata: {name: %[1]s}, spec: {action: Rerun, nodeWright: calm, package: %[1]s, stage: apply}}`, pkg)
		}
		pause := func(value string) {
			p.f.edit(p.t, "calm", func(nw *nodewrightv1alpha1.NodeWright) {
				nw.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: value}
			})
		}
		p.f.createNodes(p.t, 2)
		p.f.create(p.t, nodeWright("calm", withPolicy("late")))
		p.settlesAs(name, gitops.InProgress)
		p.f.create(p.t, batchedPolicy("late"))
		p.settlesAs(name, gitops.Current)

		pause("true")
		p.settlesAs(name, gitops.Suspended)
		p.unobserved("operation/tuning", func() { rerun("tuning") })
		p.settlesAs("operation/tuning", gitops.InProgress, p.shows("operation/tuning", "{.status.phase}", "Waiting"))
		pause("false")
		rerun("missing")
		p.settlesAs("operation/tuning", gitops.Current, p.reads("operation/missing", gitops.Failed))
		p.restore(p.backUp("Operation"))
		p.settlesAs("operation/tuning", gitops.Current, p.reads("operation/missing", gitops.Failed))

		p.unobserved(name, func() { p.patch(name, "{packages: {tuning: {dependsOn: {missing: 1.0.0}}}}") })
		p.settlesAs(name, gitops.Failed)
	})
}

func TestGitOpsResultOfMaintenances(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 4, Work: &fleet.Work{Fails: func(i int, _ stages.Task) bool { return i == 1 }}})
		p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 1}}")
		hold := "maintenance/" + p.Name(0)
		unblock := p.blockDrain(p.Name(0))
		p.unobserved(hold, func() { p.request(p.Name(0), "[{hold: {}}]") })
		p.settlesAs(hold, gitops.InProgress, p.history(p.Name(0), "Draining/*"))
		unblock()
		p.settlesAs(hold, gitops.Current, p.history(p.Name(0), "OnHold/*"))

		failing := p.request(p.Name(1), reboot)
		cancelled := p.request(p.Name(2), reboot)
		p.settlesAs(failing, gitops.InProgress, p.history(p.Name(1), "Waiting/*"))
		p.patch(cancelled, "{cancelled: true}")
		p.settlesAs(cancelled, gitops.Current)

		p.unobserved(hold, func() { p.patch(hold, "{released: true}") })
		p.awaitState("the release", p.reads(hold, gitops.Current))
		must.NoError(p.t, p.history(p.Name(0), "Succeeded/*")(p.t.Context()))
		p.settlesAs(failing, gitops.Failed)
		p.patch(hold, "{urgency: Urgent}") // an edit after the end
		p.settlesAs(hold, gitops.Current)

		p.liftBudget()
		p.settlesAs(p.request(p.Name(3), "[{quarantine: {}}]"), gitops.Current)
		typo := p.request("typo", reboot)
		p.settlesAs(typo, gitops.Failed)
		p.patch(typo, "{urgency: Urgent}")
		p.settlesAs(typo, gitops.Failed)
		p.restore(p.backUp("Maintenance"))
		p.settlesAs(hold, gitops.Current, p.reads(failing, gitops.Failed), p.reads(cancelled, gitops.Current))
		p.leader.Stop()
		must.NoError(p.t, p.Client.Delete(p.t.Context(), named(failing)))
		must.NoError(p.t, p.reads(failing, gitops.Terminating)(p.t.Context()))
	})
}

func TestGitOpsResultOfReleasedRequests(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{}})
		p.leader.Stop()
		var maintenances fettlev1alpha1.MaintenanceList
		readStored(p.t, "05541c18/maintenances.yaml", &maintenances)
		for _, m := range maintenances.Items {
			m.Status.NodeUID = p.f.node(p.t, m.Spec.NodeName).UID
			p.createWithStatus(&m)
		}
		var operations fettlev1alpha1.OperationList
		readStored(p.t, "05541c18/operations.yaml", &operations)
		operations.Items[1].Status.ObservedGeneration = -1 // the patch of a released controller keeps the default
		for _, op := range operations.Items {
			p.createWithStatus(&op)
		}
		p.leader = p.f.startController(p.t)
		for i, want := range []gitops.Result{gitops.Current, gitops.Failed, gitops.Current} {
			p.settlesAs("maintenance/"+maintenances.Items[i].Name, want)
		}
		p.settlesAs("operation/rerun", gitops.Current, p.reads("operation/resume", gitops.Current))
		for _, unwritten := range []string{"operation/rerun", "maintenance/" + p.Name(0)} {
			must.NoError(p.t, p.shows(unwritten, "{.status.observedGeneration}", "")(p.t.Context()))
		}
	})
}

func TestGitOpsResultOfRepairPolicy(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		name := "repairpolicy/" + p.name
		p.unobserved(name, func() { p.policy(rebootsGPUs) })
		p.settlesAs(name, gitops.Current, p.reads("fleetpolicy/default", gitops.Current)) // without any node
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		p.unobserved(name, func() { p.patch(name, "{paused: true}") })
		p.settlesAs(name, gitops.Current, p.shows(name, readyReason, "Paused"))
		p.patch(name, "{paused: false}")
		p.patch(name, "{nodeSelector: {matchExpressions: [{key: pool, operator: In}]}}")
		p.settlesAs(name, gitops.Failed)
		p.patch(name, "{nodeSelector: {matchExpressions: null}}")
		p.settlesAs(name, gitops.Current)

		// A policy that is stored as halted must not fail the upgrade that waits for it.
		p.leader.Stop()
		policy := &fettlev1alpha1.RepairPolicy{}
		must.NoError(p.t, p.Client.Get(p.t.Context(), client.ObjectKey{Name: p.name}, policy))
		for conditionType, reason := range map[string]string{"Halted": "TooManyFailures", "Stalled": "Halted"} {
			meta.SetStatusCondition(&policy.Status.Conditions, metav1.Condition{Type: conditionType, Status: metav1.ConditionTrue, Reason: reason, Message: "failed repairs in a row: 3"})
		}
		must.NoError(p.t, p.Client.Status().Update(p.t.Context(), policy))
		must.NoError(p.t, p.reads(name, gitops.Failed)(p.t.Context()))
		p.leader = p.f.startController(p.t)
		p.settlesAs(name, gitops.Current, p.shows(name, readyReason, "Paused"))
	})
}

func TestGitOpsResultIgnoresTaintedAndSilentNodes(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		const name = "rule/net"
		agents := p.f.createNodes(p.t, 10)
		p.f.setCondition(p.t, "n0", "example.com/Network", corev1.ConditionFalse)
		p.unobserved(name, func() { p.f.createRule(p.t, "net", "a") })
		p.settlesAs(name, gitops.Current, p.Tainted("n0", "r.example.com/net", true), p.reads("host/n0", gitops.Current))
		p.unobserved(name, func() { p.patch(name, `{conditions: [{type: fettle.dev/Healthy, requiredStatus: "True"}]}`) })
		p.settlesAs(name, gitops.Current)
		for _, a := range agents {
			a.kill()
		}
		p.settlesAs(name, gitops.Current, p.shows(name, readyReason, "AgentsSilent"), p.reads("host/n0", gitops.InProgress))
		p.unobserved("fleetpolicy/default", func() { p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 2}}") })
		p.settlesAs("fleetpolicy/default", gitops.Current, p.reads(name, gitops.Current))
		p.patch(name, "{nodeSelector: {matchExpressions: [{key: pool, operator: In}]}}")
		p.settlesAs(name, gitops.Failed)
	})
}

func TestGitOpsResultOfHostWork(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{
			Takes: func(int, stages.Task) time.Duration { return time.Minute },
			Fails: func(i int, _ stages.Task) bool { return i == 1 },
		}})
		for i, want := range []gitops.Result{gitops.Current, gitops.Failed} {
			p.rollOut(p.Name(i))
			p.settlesAs("hostwork/"+p.Name(i), gitops.InProgress)
			p.settlesAs("hostwork/"+p.Name(i), want)
		}
	})
}

func TestGitOpsResultOfHostWorkCostsNoWrite(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		node := p.Name(0)
		versions, err := p.f.Watch(p.t.Context(), &fettlev1alpha1.HostWorkList{})
		must.NoError(p.t, err)
		go func() {
			var last fettlev1alpha1.HostWorkStatus
			for e := range versions.ResultChan() {
				work, ok := e.Object.(*fettlev1alpha1.HostWork)
				if !ok || work.Status.ObservedGeneration < 0 || plan.SameStatus(last, work.Status) {
					continue
				}
				last.ObservedGeneration = work.Status.ObservedGeneration
				last.Conditions = work.Status.Conditions
				if plan.SameStatus(last, work.Status) {
					p.t.Errorf("a write changed only the generation or the conditions: %+v", work.Status)
				}
				last = work.Status
			}
		}()
		p.rollOut(node)
		p.settlesAs("hostwork/"+node, gitops.Current)
		for _, edit := range []string{"{packages: {kernel: {version: 1.0.1}}}", "{interruptionBudget: {count: 2}}"} {
			p.patch("nodewright/"+p.name, edit)
			p.awaitState("the rollout", p.reads("nodewright/"+p.name, gitops.Current))
			p.settlesAs("hostwork/"+node, gitops.Current)
		}
		p.awaitState("the reboot", p.reads(p.request(node, reboot), gitops.Current))
		p.settlesAs("hostwork/"+node, gitops.Current)
	})
}

// helmWaitsForRollout needs a real API server.
func helmWaitsForRollout(t *testing.T, f *fixture) {
	chart := t.TempDir()
	must.NoError(t, os.Mkdir(filepath.Join(chart, "templates"), 0o700))
	must.NoError(t, os.WriteFile(filepath.Join(chart, "Chart.yaml"), []byte("{apiVersion: v2, name: calm, version: 1.0.0}"), 0o600))
	must.NoError(t, os.WriteFile(filepath.Join(chart, "templates", "calm.yaml"), []byte(`apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: calm}
spec:
  deploymentPolicy: careful
  packages: {tuning: {image: example.com/tuning, version: "{{ .Values.version }}"}}
`), 0o600))
	h, err := helm.New(f.plane)
	must.NoError(t, err)
	install := func(version, timeout string) (string, error) {
		return h.Run(t.Context(), "upgrade", "--install", "calm", chart, "--wait", "--timeout="+timeout, "--set=version="+version)
	}
	f.createNodes(t, 2)
	f.agents.setBehavior("n0", failsVersion("1.0.1"))
	f.create(t, batchedPolicy("careful"))
	if out, err := install("1.0.0", "3s"); err == nil || !strings.Contains(out, "deadline exceeded") {
		t.Fatalf("without a controller, want a timeout, got: %s", out)
	}
	f.startController(t)
	if out, err := install("1.0.1", "2m"); err == nil || !strings.Contains(out, "status: Failed") {
		t.Fatalf("with a failing package, want Failed, got: %s", out)
	}
	_, err = install("1.0.2", "2m")
	must.NoError(t, err)
	if s := f.get(t, "calm").Status; s.CompleteNodes != "2/2" || s.PackageList != "tuning:1.0.2" {
		t.Errorf("helm succeeded with %s nodes at %s", s.CompleteNodes, s.PackageList)
	}
}
