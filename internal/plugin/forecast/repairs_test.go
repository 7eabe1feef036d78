package forecast

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

const ladder = "nodeSelector: {}, rules: [{name: r, urgency: Urgent, when: [{check: gpu}], steps: [{restartUnits: {units: [u]}}, {reboot: {}}]}]"

// faultyCluster returns ten nodes, of which the first have a failed check.
func faultyCluster(faulty int) *Cluster {
	c := newCluster(10)
	for i := range c.Hosts {
		if i < faulty {
			c.Hosts[i].Status.Health = &fettlev1alpha1.HostHealth{Checks: []fettlev1alpha1.HostCheck{{Check: "gpu", Status: "fatal", Reason: "GPULost", Since: metav1.NewTime(now.Add(-30 * time.Second))}}}
		}
	}
	return c
}

// addStarted adds a Maintenance of n0 whose first step has started.
func addStarted(c *Cluster, spec string) *fettlev1alpha1.Maintenance {
	m := parse[fettlev1alpha1.Maintenance]("m", "nodeName: n0, "+spec)
	m.Status = fettlev1alpha1.MaintenanceStatus{
		Phase: fettlev1alpha1.MaintenanceWorking, StartTime: new(metav1.NewTime(now.Add(-2 * time.Hour))), Admission: &fettlev1alpha1.Admission{},
		Attempts: []fettlev1alpha1.Attempt{{Action: m.Spec.Steps[0].Action()}},
	}
	c.Maintenances = append(c.Maintenances, *m)
	return &c.Maintenances[len(c.Maintenances)-1]
}

func setFleetPolicy(spec string) func(*Cluster) {
	return func(c *Cluster) { c.FleetPolicy = *parse[fettlev1alpha1.FleetPolicy]("default", spec) }
}

func runJob(c *Cluster) {
	c.Jobs = func(labels.Selector) view.Jobs { return view.Jobs{ByNode: map[string][]string{"n0": {"ns/job"}}} }
}

const afterJobs = "nodeSelector: {}, mode: Automatic, rules: [{name: r, finishJobs: true, when: [{check: gpu}], steps: [{reboot: {}}]}]"

func TestRolloutFollowsARepairThatWaitsForAJob(t *testing.T) {
	c := faultyCluster(1)
	runJob(c)
	c.RepairPolicies = append(c.RepairPolicies, *parse[fettlev1alpha1.RepairPolicy]("p", afterJobs))
	m := addStarted(c, "urgency: Urgent, steps: [{reboot: {}}], repair: {policy: p, rule: r, finishJobs: true, when: [{check: gpu}]}")
	m.Status = fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceWaiting, CloseTime: m.Status.StartTime}
	if r := forecastOf(t, c, changeTo(rebooting)); len(r.Blocked) > 0 || !strings.Contains(fmt.Sprint(r.Notes), "after an open Maintenance") {
		t.Errorf("blocked %v, notes %q", r.Blocked, r.Notes)
	}
}

const freeze = `freezes: [{name: f, from: "2029-01-01T00:00:00Z", until: "2030-02-01T00:00:00Z"}]`

func TestRepairPolicies(t *testing.T) {
	const both, first = "n0 [restartUnits reboot] ;n1 [restartUnits reboot] ", "n0 [restartUnits reboot] ;"
	for _, tc := range []struct {
		name, spec string
		faulty     int
		edit       func(*Cluster)
		want, note string
	}{
		{"dry run is shown as it would run", ladder, 2, nil, both + "MaxActive;", "DryRun"},
		{"a label that is not allowed", strings.Replace(ladder, "reboot: {}", "provider: {label: a, value: b}", 1), 1, nil, "n0 [restartUnits provider] ;", "controller.providerKeys"},
		{"approval and a pause", ladder + ", mode: Approve, paused: true, limits: {maxActive: 2}", 2, nil, both + ";", "paused"},
		{"a paused fleet", ladder, 2, setFleetPolicy("pause: {reason: incident}"), strings.Replace(both, ";", "FleetPaused;", 1) + "FleetPaused;", ""},
		{"more than the budget", ladder + ", limits: {maxActive: 2}", 2, setFleetPolicy("disruption: {maxUnavailable: 1}"), both + ";", ""},
		{"jobs without a selector", strings.Replace(ladder, "when:", "finishJobs: true, when:", 1), 1, nil, first, "wait for all pods"},
		{"jobs with an empty selector", strings.Replace(ladder, "when:", "finishJobs: true, when:", 1) + ", podNonInterruptLabels: {}", 1, nil, first, "evict jobs"},
		{"a drain without a selector", ladder + ", quarantine: {drain: true}", 1, nil, first, "evicts its jobs"},
		{"a possible job", afterJobs, 1, runJob, "n0 [reboot] NonInterruptPodsRunning;", ""},
		{"a storm", ladder, 8, nil, both + "SharedCause;n2 [restartUnits reboot] SharedCause;", "closes at most 3 of 10"},
		{"a shared cause", ladder + ", limits: {maxActive: 9, maxPerHour: 9}", 3, nil, both + "SharedCause;n2 [restartUnits reboot] SharedCause;", "began on 3 nodes at once"},
		{"a recent fault", strings.Replace(ladder, "gpu", "gpu, for: 1m", 1), 1, nil, "", "not lasted long enough"},
		{"an urgent rule in a freeze", ladder, 1, setFleetPolicy(freeze), first, ""},
		{"a planned rule in a freeze", strings.Replace(ladder, "Urgent", "Planned", 1), 1, setFleetPolicy(freeze), "n0 [restartUnits reboot] WindowClosed;", ""},
		{"a relapse", ladder, 1, func(c *Cluster) {
			s := &addStarted(c, "steps: [{restartUnits: {units: [u]}}], repair: {policy: p, rule: r}").Status
			s.Phase, s.Reason, s.EndTime = fettlev1alpha1.MaintenanceSucceeded, "Verified", s.StartTime
		}, "n0 [reboot] ;", ""},
		{"a repair in progress", ladder, 2, func(c *Cluster) { addStarted(c, "steps: [{reboot: {}}], repair: {policy: p, rule: r}") },
			"n1 [restartUnits reboot] MaxActive;", "1 repair that the policy has already requested"},
		{"a repair with earlier settings", ladder, 1, func(c *Cluster) {
			m := addStarted(c, "steps: [{reboot: {}}], repair: {policy: p, rule: r}")
			m.Annotations, m.Status = map[string]string{fettlev1alpha1.RepairSettingsAnnotation: "earlier"}, fettlev1alpha1.MaintenanceStatus{}
		}, first, "the change cancels 1 requested repair"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := faultyCluster(tc.faulty)
			if tc.edit != nil {
				tc.edit(c)
			}
			policies, _ := Repairs(c, Change{RepairPolicies: []*fettlev1alpha1.RepairPolicy{parse[fettlev1alpha1.RepairPolicy]("p", tc.spec)}}, now)
			got := ""
			for _, r := range policies[0].Repairs {
				got += fmt.Sprintf("%s %v %s;", r.Node, r.Steps, r.WaitingFor)
			}
			if p := policies[0]; got != tc.want || p.Selected != 10 || p.Matching != tc.faulty || !strings.Contains(fmt.Sprint(p.Notes), tc.note) {
				t.Errorf("got %q, want %q and the note %q, in %+v", got, tc.want, tc.note, p)
			}
		})
	}
}

func TestRepairNamesTheSoundJobsThatItWaitsFor(t *testing.T) {
	c := faultyCluster(1)
	c.Hosts[0].Status.Health.Checks[0].Subjects = []string{"gpu0"}
	c.Hosts[0].Status.Faults = []fettlev1alpha1.HostFault{{Check: "gpu", Reason: "GPULost", Part: "gpu0", Pods: []string{"ns/hit"}, PodList: fettlev1alpha1.PodsComplete}}
	c.Jobs = func(labels.Selector) view.Jobs {
		return view.Jobs{ByNode: map[string][]string{"n0": {"ns/hit", "ns/sound"}}}
	}
	policy := parse[fettlev1alpha1.RepairPolicy]("p", strings.Replace(afterJobs, "finishJobs: true, ", "urgency: Urgent, ", 1))
	policies, _ := Repairs(c, Change{RepairPolicies: []*fettlev1alpha1.RepairPolicy{policy}}, now)
	if r := policies[0].Repairs[0]; fmt.Sprintf("%s %v", r.WaitingFor, r.Jobs) != "NonInterruptPodsRunning [ns/sound]" {
		t.Errorf("got %+v", r)
	}
}

func TestMaintenances(t *testing.T) {
	const reboot = "steps: [{reboot: {}}]"
	for _, tc := range []struct {
		name, object, spec string
		edit               func(*Cluster)
		want               string
	}{
		{"starts", "new", "nodeName: n0, " + reboot, func(*Cluster) {}, "create  "},
		{"freeze", "new", "nodeName: n0, " + reboot, setFleetPolicy(freeze), "create WindowClosed "},
		{"urgent in a freeze", "new", "nodeName: n0, urgency: Urgent, " + reboot, setFleetPolicy(freeze), "create  "},
		{"node on hold", "new", "nodeName: n0, " + reboot, func(c *Cluster) { addStarted(c, "steps: [{hold: {}}]") }, "create MaintenanceOpen "},
		{"a later date", "new", `nodeName: n0, notBefore: "2031-01-01T00:00:00Z", ` + reboot, func(*Cluster) {}, "create Scheduled "},
		{"unknown node", "new", "nodeName: typo, " + reboot, func(*Cluster) {}, "create  node typo does not exist"},
		{"expired", "new", `nodeName: n0, expires: "2029-01-01T00:00:00Z", ` + reboot, func(*Cluster) {}, "create  it has already expired"},
		{"exists", "m", "nodeName: n0, " + reboot, func(c *Cluster) { addStarted(c, reboot) }, "unchanged  "},
		{"other steps", "m", "nodeName: n0, steps: [{hold: {}}]", func(c *Cluster) { addStarted(c, reboot) }, "update  steps cannot be changed; give the Maintenance a new name"},
	} {
		c := faultyCluster(0)
		tc.edit(c)
		_, all := Repairs(c, Change{Maintenances: []*fettlev1alpha1.Maintenance{parse[fettlev1alpha1.Maintenance](tc.object, tc.spec)}}, now)
		if got := all[0].Action + " " + all[0].WaitingFor + " " + all[0].Rejected; got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestRolloutsMentionWindowsAndMaintenances(t *testing.T) {
	for _, tc := range []struct {
		name          string
		edit          func(*Cluster)
		blocked, note string
	}{
		{"a freeze", setFleetPolicy(freeze), "", "the work on 2 nodes does not start now: the freeze f lasts until 2030-02-01T00:00:00Z"},
		{"an open window", setFleetPolicy(`windows: [{name: w, start: "23:00", duration: 2h}]`), "", "at least until 2030-01-01T01:00:00Z"},
		{"a window that never opens", setFleetPolicy(`windows: [{name: w, start: "23:00", timeZone: No/Where}]`), "WindowClosed [n0 n1]", ""},
		{"a hold", func(c *Cluster) { addStarted(c, "steps: [{hold: {}}]") }, "MaintenanceOpen [n0]", ""},
		{"a reboot returns its slot", func(c *Cluster) {
			setFleetPolicy("disruption: {maxUnavailable: 1}")(c)
			addStarted(c, "steps: [{reboot: {}}]")
			c.Nodes[0].Spec.Unschedulable, c.Nodes[0].Annotations = true, map[string]string{"fettle.dev/cordoned": "true", fettlev1alpha1.MaintenanceAnnotation: "m"}
		}, "", "1 node starts only after an open Maintenance"},
	} {
		c := newCluster(2)
		tc.edit(c)
		r, blocked := forecastOf(t, c, changeTo(rebooting)), ""
		for _, b := range r.Blocked {
			blocked += fmt.Sprint(b.Reason, " ", b.Nodes)
		}
		if blocked != tc.blocked || !strings.Contains(fmt.Sprint(r.Notes), tc.note) {
			t.Errorf("%s: blocked %q, notes %q", tc.name, blocked, r.Notes)
		}
	}
}

func TestFleetPolicyNotesLimitsWithoutEffect(t *testing.T) {
	c := newCluster(2)
	c.FleetPolicy = *parse[fettlev1alpha1.FleetPolicy]("default", "disruption: {maxUnavailable: 1}")
	got := FleetPolicyOf(c, parse[fettlev1alpha1.FleetPolicy]("default",
		`windows: [{name: all, start: "23:00", duration: 2h}, {name: typo, start: "23:00", duration: 2h, nodeSelector: {matchLabels: {pool: none}}}]`))
	if got.Action != Update || len(got.Notes) != 2 || !strings.Contains(got.Notes[0], "remove the cluster-wide limit") || !strings.Contains(got.Notes[1], "window typo matches no node") {
		t.Errorf("got %+v", got)
	}
}

func TestRolloutWaitsForAStormOnItsUpdatedNodes(t *testing.T) {
	c := faultyCluster(4)
	change := changeTo(rebooting)
	install(c, change.NodeWrights[0])
	c.HostWorks = c.HostWorks[:4]
	for i := range c.HostWorks {
		c.HostWorks[i].Spec.Work[0].Admission.Picked = metav1.NewTime(now.Add(-3 * time.Hour))
		c.Nodes[i].Status.Conditions = append(c.Nodes[i].Status.Conditions, corev1.NodeCondition{Type: fettlev1alpha1.ConditionHealthy, Status: corev1.ConditionFalse})
	}
	if r := forecastOf(t, c, change); len(r.Batches) > 0 || len(r.Blocked) != 1 || r.Blocked[0].Reason != "Storm" {
		t.Errorf("got the batches %v, and blocked %v", r.Batches, r.Blocked)
	}
}
