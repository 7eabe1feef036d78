package eviction

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/pods"
)

func TestPodsOfRealNodes(t *testing.T) {
	const job, service = true, false
	high := pods.Priority(pods.StoragePriority)
	for name, tc := range map[string]struct {
		shape pods.Change
		isJob bool
		round round
	}{
		"Longhorn's instance manager": {pods.Longhorn, service, lastRound},
		"the same without its class":  {pods.All(pods.Longhorn, pods.Priority(0)), service, lastRound},
		"WEKA's client":               {pods.WEKA, service, lastRound},
		"WEKA's backend":              {pods.All(pods.WEKA, pods.Label("weka.io/mode", "drive")), service, lastRound},
		"a mount pod of Mountpoint":   {pods.Mountpoint, service, lastRound},
		"a mount pod of JuiceFS":      {pods.JuiceFS, service, lastRound},
		"a server with a volume":      {pods.All(pods.Replica, high, pods.WithClaim), service, criticalRound},
		"CloudNativePG's replica":     {pods.PostgresReplica, service, firstRound},
		"KAI's reservation pod":       {pods.Reservation("a"), service, lastRound},
		"Run:ai's reservation pod":    {pods.All(pods.Reservation("a"), pods.In("runai-reservation")), service, lastRound},
		"one in a namespace of yours": {pods.All(pods.Reservation("a"), pods.In("scheduler")), service, lastRound},
		"an idle worker of Slinky":    {pods.SlinkyWorker, service, firstRound},

		"a Ray head":                     {pods.RayHead, job, firstRound},
		"a Ray head with a node":         {pods.All(pods.RayHead, pods.Placed), job, firstRound},
		"an Argo step":                   {pods.ArgoStep, job, firstRound},
		"a notebook":                     {pods.All(), job, firstRound},
		"a notebook with a node":         {pods.Placed, job, firstRound},
		"a KubeVirt machine":             {pods.VirtualMachine, job, firstRound},
		"a machine with a high priority": {pods.All(pods.VirtualMachine, high), job, firstRound},
		"Grove's server":                 {pods.GroveServer, job, firstRound},
		"a worker of Soperator":          {pods.SoperatorWorker, job, firstRound},
		"a Job that tolerates all":       {pods.All(pods.Job, pods.Tolerant, pods.Placed, high), job, firstRound},
		"a PyTorchJob's master":          {pods.All(pods.Of("kubeflow.org/v1", "PyTorchJob"), high), job, firstRound},
		"a GPU pod that tolerates all":   {pods.All(pods.WithGPU, pods.Tolerant, high), job, firstRound},
		"a notebook with a GPU's share":  {pods.All(pods.InGroup("a"), high), job, firstRound},
		"a StatefulSet with two shares":  {pods.All(pods.Of("apps/v1", "StatefulSet"), pods.Label("runai-gpu-group/a", "a")), job, firstRound},
		"another operator's Cluster":     {pods.Of("example.com/v1", "Cluster"), job, firstRound},
	} {
		pod := pods.New("a", "n", tc.shape)
		if isJob, round := IsJob(pod, UnnamedJobs(), BudgetsIn(nil)), roundOf(pod); isJob != tc.isJob || round != tc.round {
			t.Errorf("%s: it is a job: %t, and leaves in round %d", name, isJob, round)
		}
	}
}

func TestServicePodsAreNoJobsUnlessASelectorProtectsThem(t *testing.T) {
	selectors := func(key, value string) []metav1.LabelSelector {
		return []metav1.LabelSelector{{MatchLabels: map[string]string{key: value}}}
	}
	all := []corev1.Pod{
		*pods.New("vm", "n", pods.VirtualMachine), *pods.New("kept", "n", pods.VirtualMachine, pods.Label("keep", "me")),
		*pods.New("ray", "n", pods.RayHead), *pods.New("weka", "n", pods.WEKA, pods.Label("keep", "me")),
	}
	fleet := FleetJobs(&fettlev1alpha1.FleetPolicySpec{ServicePods: selectors("kubevirt.io", "virt-launcher"), ProtectedPods: selectors("keep", "me")})
	named, errs := fleet.Parse()
	var got []string
	for _, job := range Protected(all, BudgetsIn(nil), append(named, fleet.Unnamed())...) {
		got = append(got, job.Name)
	}
	if fmt.Sprint(got, errs) != "[kept ray weka] []" {
		t.Errorf("got the jobs %v and the errors %v", got, errs)
	}
	if Key(fleet.Unnamed()) == Key(UnnamedJobs()) {
		t.Error("a cache would keep the jobs from before servicePods")
	}
	fleet.ServicePods = selectors("not a key", "a")
	if _, errs := fleet.Parse(); len(errs) != 1 || errs[0].Field != "spec.servicePods[0]" {
		t.Errorf("an invalid entry has the errors %v", errs)
	}
}

func TestDrainGoesInRounds(t *testing.T) {
	now := time.Unix(10_000, 0)
	ending := func(in time.Duration) pods.Change {
		return func(p *corev1.Pod) { p.DeletionTimestamp = new(metav1.NewTime(now.Add(in))) }
	}
	late := func(p *corev1.Pod) { p.CreationTimestamp = metav1.NewTime(now) }
	daemon := pods.Of("apps/v1", "DaemonSet")
	forHold := State{Now: now, Started: now.Add(-time.Hour), OtherNodes: []*corev1.Node{{}}}
	forReboot := forHold
	forReboot.StuckBefore = now.Add(-5 * time.Minute)
	type node map[string]pods.Change
	for name, tc := range map[string]struct {
		state    State
		notReady bool
		pods     node
		want     string
	}{
		"a replica before its mount pod": {forHold, false, node{"web": pods.Replica, "mount": pods.Mountpoint}, "mount:AfterOthers web:evict"},
		"until it has gone":              {forHold, false, node{"web": ending(time.Second), "mount": pods.Mountpoint}, "mount:AfterOthers web:Terminating"},
		"then the storage pods":          {forHold, false, node{"mount": pods.JuiceFS, "daemon": pods.Longhorn}, "daemon:evict mount:evict"},
		"a critical pod with a volume":   {forHold, false, node{"db": pods.All(critical, pods.WithClaim), "daemon": pods.WEKA}, "daemon:AfterOthers db:evict"},
		"a new mount pod of a DaemonSet": {forHold, false, node{"logs": daemon, "mount": pods.All(pods.JuiceFS, late)}, ""},
		"a stuck pod keeps its volume":   {forHold, false, node{"job": ending(-time.Hour), "daemon": pods.WEKA}, "daemon:AfterOthers job:StuckTerminating"},
		"for five minutes of a reboot":   {forReboot, false, node{"job": ending(-time.Minute), "daemon": pods.WEKA}, "daemon:AfterOthers job:StuckTerminating"},
		"and no longer":                  {forReboot, false, node{"job": ending(-time.Hour), "daemon": pods.WEKA}, "daemon:evict"},
		"nor on a node that ends no pod": {forReboot, true, node{"job": ending(-time.Minute), "daemon": pods.WEKA}, "daemon:evict job:Terminating"},
		"a group before its reservation": {forHold, false, node{"job": pods.InGroup("a"), "gpu": pods.Reservation("a")}, "gpu:AfterOthers job:evict"},
		"a group that stays keeps it":    {forHold, false, node{"job": pods.All(daemon, pods.InGroup("a")), "gpu": pods.Reservation("a"), "other": pods.Reservation("b")}, "other:evict"},
	} {
		var all []corev1.Pod
		for name, shape := range tc.pods {
			all = append(all, *pods.New(name, "n", shape))
		}
		c := DefaultConfig()
		c.State = tc.state
		c.NodeNotReady = tc.notReady
		plan := c.Plan(all)
		var got []string
		for _, pod := range plan.Evict {
			got = append(got, pod.Name+":evict")
		}
		for _, pod := range plan.Remaining {
			got = append(got, pod.Name+":"+string(pod.Reason))
		}
		if slices.Sort(got); strings.Join(got, " ") != tc.want {
			t.Errorf("%s: got %v, want %s", name, got, tc.want)
		}
	}
}

func TestBudgetThatCannotBeEvaluatedNeverAllowsAnEviction(t *testing.T) {
	const cause = "rayclusters.ray.io does not implement the scale subresource"
	budget := policyv1.PodDisruptionBudget{Name: "serve", Generation: 1, Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{}}}
	budget.Status.Conditions = []metav1.Condition{{Type: policyv1.DisruptionAllowedCondition, Status: metav1.ConditionFalse, Reason: policyv1.SyncFailedReason, Message: cause}}
	got, refused := Refusal(pods.New("a", "n", pods.RayHead), []policyv1.PodDisruptionBudget{budget})
	if !refused || got.Reason != PodDisruptionBudgetDeadlock || !strings.Contains(got.Message, cause) {
		t.Errorf("got %+v", got)
	}
}

func TestBudgetOfAStorageOperatorIsNoDeadlock(t *testing.T) {
	budget := &policyv1.PodDisruptionBudget{Status: policyv1.PodDisruptionBudgetStatus{ExpectedPods: 1, DesiredHealthy: 1}}
	for want, shape := range map[Reason]pods.Change{PodDisruptionBudget: pods.Longhorn, PodDisruptionBudgetDeadlock: pods.All(pods.Replica, critical)} {
		if got := BlockedBy(pods.New("a", "n", shape), []*policyv1.PodDisruptionBudget{budget}); got.Reason != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}
