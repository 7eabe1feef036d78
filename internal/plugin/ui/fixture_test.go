package ui

import (
	"context"
	"fmt"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/roles"
)

const (
	rackLabel = "example.com/rack"
	testToken = "SECRET"
)

var testHints = advice.Hints{Program: "kubectl fettle", Flags: []string{"--context=simulated"}, Lacks: func(need roles.Need) bool {
	return need.Role != roles.Technician && need.Role != roles.Viewer
}}

// simulation builds the objects of a cluster. Nodes are numbered from 0.
type simulation struct {
	fleet.Objects
	// omitted is what the reader may not read.
	omitted omissions
	// groupBy is the value of --group-by.
	groupBy string
}

func ago(d time.Duration) metav1.Time {
	return metav1.NewTime(time.Now().Add(-d).Truncate(time.Second))
}

func nodeName(i int) string { return fmt.Sprintf("gpu-%04d", i) }

// simulate returns healthy nodes in four zones, with 50 nodes per rack.
func simulate(nodes int) *simulation { return simulateNamed(nodes, nodeName) }

func simulateNamed(nodes int, nameOf func(int) string) *simulation {
	s := &simulation{Now: time.Now(), Policy: &fettlev1alpha1.FleetPolicy{
		Spec:   fettlev1alpha1.FleetPolicySpec{Disruption: &fettlev1alpha1.DisruptionPolicy{MaxUnavailable: intstr.FromString("2%")}},
		Status: fettlev1alpha1.FleetPolicyStatus{Verdict: "Normal", Message: "agents are reporting"},
	}}
	created := ago(30 * 24 * time.Hour)
	for i := range nodes {
		name := nameOf(i)
		s.Nodes = append(s.Nodes, corev1.Node{
			Name: name, UID: types.UID(name), CreationTimestamp: created, Labels: map[string]string{
				corev1.LabelHostname: name, corev1.LabelTopologyZone: fmt.Sprintf("zone-%c", 'a'+i*4/nodes), rackLabel: fmt.Sprintf("rack-%d", i/50),
			},
			Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, Reason: "KubeletReady", LastTransitionTime: created}}},
		})
		s.Hosts = append(s.Hosts, fettlev1alpha1.Host{
			Name: name, Spec: fettlev1alpha1.HostSpec{NodeUID: types.UID(name)},
			Status: fettlev1alpha1.HostStatus{
				Conditions: []metav1.Condition{{Type: fettlev1alpha1.HostReady, Status: metav1.ConditionTrue}},
				Agent:      &fettlev1alpha1.HostAgent{Version: "0.4.0", StartedAt: ago(50 * time.Hour)},
				Health:     &fettlev1alpha1.HostHealth{Status: "Healthy", Counts: fettlev1alpha1.CheckCounts{OK: 41, NotApplicable: 6}},
			},
		})
	}
	return s
}

// failCheck gives a node a check that does not pass. A fatal one also taints it.
func (s *simulation) failCheck(i int, check fettlev1alpha1.HostCheck) {
	check.Since = ago(14 * time.Minute)
	health := &fettlev1alpha1.HostHealth{
		Status: "Degraded", Reason: check.Reason, Since: check.Since, Checks: []fettlev1alpha1.HostCheck{check},
		Counts: fettlev1alpha1.CheckCounts{OK: 40, Degraded: 1, NotApplicable: 6},
	}
	if check.Status == "fatal" {
		health.Status, health.Counts.Degraded, health.Counts.Fatal = "Unhealthy", 0, 1
		s.taint(i)
		s.setCondition(i, corev1.NodeCondition{
			Type: fettlev1alpha1.ConditionHealthy, Status: corev1.ConditionFalse, Reason: check.Reason, Message: check.Message, LastTransitionTime: check.Since,
		})
	}
	s.Hosts[i].Status.Health = health
}

func (s *simulation) taint(i int) {
	s.Nodes[i].Spec.Taints = []corev1.Taint{{Key: "readiness.k8s.io/healthy", Effect: corev1.TaintEffectNoSchedule}}
}

func (s *simulation) silence(i int) {
	s.Hosts[i].Status.Conditions = []metav1.Condition{{
		Type: fettlev1alpha1.HostReady, Status: metav1.ConditionUnknown, Reason: fettlev1alpha1.ReasonHostStatusUnknown,
		Message: "the agent stopped reporting", LastTransitionTime: ago(6 * time.Minute),
	}}
	s.taint(i)
}

// rollOut adds a NodeWright whose batches have the given sizes, and take the nodes from first on. The last batch is in progress.
func (s *simulation) rollOut(name string, first int, sizes ...int) *nodewrightv1alpha1.NodeWright {
	statuses, next, last := map[string]nodewrightv1alpha1.Status{}, first, sizes[len(sizes)-1]
	for batch, size := range sizes {
		for range size {
			admission := &fettlev1alpha1.Admission{ID: "a", Compartment: "training", Batch: int32(batch + 1), Picked: ago(9 * time.Minute), Drained: true}
			progress := fettlev1alpha1.WorkProgress{NodeWright: name, UID: types.UID(name), AdmissionID: "a", Status: nodewrightv1alpha1.StatusComplete}
			if batch == len(sizes)-1 {
				progress.Status, statuses[s.Nodes[next].Name], s.Nodes[next].Spec.Unschedulable = nodewrightv1alpha1.StatusInProgress, nodewrightv1alpha1.StatusInProgress, true
				progress.Packages = []fettlev1alpha1.PackageProgress{{Since: ago(3 * time.Minute),
					Name: "driver", Version: "2.1.0", Stage: "interrupt", State: "in_progress"}}
			} else {
				admission.Outcome = fettlev1alpha1.AdmissionSucceeded
			}
			s.HostWorks = append(s.HostWorks, fettlev1alpha1.HostWork{
				Name:   s.Nodes[next].Name,
				Spec:   fettlev1alpha1.HostWorkSpec{NodeUID: s.Nodes[next].UID, Work: []fettlev1alpha1.PlannedWork{{NodeWright: name, UID: types.UID(name), Admission: admission}}},
				Status: fettlev1alpha1.HostWorkStatus{Work: []fettlev1alpha1.WorkProgress{progress}},
			})
			next++
		}
	}
	complete, total := next-first-last, max(len(s.Nodes)/4, next-first)
	s.NodeWrights = append(s.NodeWrights, nodewrightv1alpha1.NodeWright{
		Name: name, UID: types.UID(name),
		Status: nodewrightv1alpha1.NodeWrightStatus{
			Status: nodewrightv1alpha1.StatusInProgress, NodeStatus: statuses, CompleteNodes: fmt.Sprintf("%d/%d", complete, total), PackageList: "driver:2.1.0",
			CompartmentStatuses: map[string]nodewrightv1alpha1.CompartmentStatus{"training": {
				Matched: int32(total), Completed: int32(complete), InProgress: int32(last), Ceiling: int32(slices.Max(sizes)), BatchState: &nodewrightv1alpha1.BatchState{},
			}},
		},
	})
	return &s.NodeWrights[len(s.NodeWrights)-1]
}

// haltRollout adds a NodeWright that has failed on a node.
func (s *simulation) haltRollout(name string, node int) {
	halted := s.rollOut(name, node, 1)
	halted.Status.Status, halted.Status.NodeStatus[s.Nodes[node].Name] = nodewrightv1alpha1.StatusErroring, nodewrightv1alpha1.StatusErroring
	halted.Status.Conditions = []metav1.Condition{{Type: "Halted", Status: metav1.ConditionTrue, Reason: "BatchesFailed", Message: "compartment training starts no further batch"}}
	work := &s.HostWorks[len(s.HostWorks)-1].Status.Work[0]
	work.Status, work.Message, work.Packages[0].State = nodewrightv1alpha1.StatusErroring, "apply.sh exited with status 100", "erroring"
}

// repair adds a repair of a node by the policy gpu-nodes, which has started unless it is Waiting.
func (s *simulation) repair(i int, phase fettlev1alpha1.MaintenancePhase) *fettlev1alpha1.Maintenance {
	if len(s.RepairPolicies) == 0 {
		s.RepairPolicies = []fettlev1alpha1.RepairPolicy{{Name: "gpu-nodes", Status: fettlev1alpha1.RepairPolicyStatus{
			Nodes: int32(len(s.Nodes)), Conditions: []metav1.Condition{{Type: fettlev1alpha1.RepairPolicyReady, Reason: string(fettlev1alpha1.RepairApprove)}},
		}}}
	}
	m := fettlev1alpha1.Maintenance{
		Name: s.Nodes[i].Name + "-5f2c", CreationTimestamp: ago(13 * time.Minute),
		Spec: fettlev1alpha1.MaintenanceSpec{
			NodeName: s.Nodes[i].Name, Reason: "interfaces reports InterfaceDown", Steps: []fettlev1alpha1.MaintenanceStep{{Reboot: &fettlev1alpha1.EmptyStep{}}},
			Repair: &fettlev1alpha1.Repair{Policy: "gpu-nodes", Rule: "link"},
		},
		Status: fettlev1alpha1.MaintenanceStatus{Phase: phase, NodeUID: s.Nodes[i].UID},
	}
	if phase == fettlev1alpha1.MaintenanceWaiting {
		m.Status.WaitingFor = &fettlev1alpha1.WaitingFor{Reason: "Approval"}
	} else {
		m.Status.StartTime, m.Status.Attempts = new(ago(12*time.Minute)), []fettlev1alpha1.Attempt{{Action: fettlev1alpha1.StepReboot, StartTime: ago(12 * time.Minute)}}
	}
	if phase == fettlev1alpha1.MaintenanceQuarantined {
		m.Status.EndTime, m.Status.Reason = new(ago(time.Minute)), "StepsFailed"
		m.Status.Attempts[0].EndTime, m.Status.Attempts[0].Result = m.Status.EndTime, fettlev1alpha1.AttemptNotVerified
		m.Status.Attempts[0].ActionTime = &m.Status.Attempts[0].StartTime
	}
	s.Maintenances = append(s.Maintenances, m)
	return &s.Maintenances[len(s.Maintenances)-1]
}

var (
	linkDown = fettlev1alpha1.HostCheck{Check: "interfaces", Status: "fatal", Reason: "InterfaceDown", Message: "ib0 has no carrier", Subjects: []string{"ib0"}}
	badClock = fettlev1alpha1.HostCheck{Check: "clock", Status: "degraded", Reason: "ClockUnsynchronised", Message: "the clock is not synchronised by a time service"}
)

// busyDay returns 5,000 nodes with a broken switch, some other faults and a rollout.
func busyDay() *simulation {
	s := simulate(5000)
	for i := 1650; i < 1687; i++ {
		s.failCheck(i, linkDown)
	}
	for _, i := range []int{212, 871, 2020, 2955, 3307, 4118, 4119, 4760} {
		s.failCheck(i, badClock)
	}
	for _, i := range []int{540, 4402} {
		s.silence(i)
	}
	s.Nodes[4871].Spec.Unschedulable = true
	s.rollOut("gpu-driver", 2500, 1, 2, 4, 8, 16, 32, 48, 48, 48, 48)
	return s
}

// site is the page's server, with objects that the test supplies.
type site struct {
	*httptest.Server
	snapshots feed[*snapshot]
	own       feed[nodeObjects]
}

func serve(t *testing.T, s *simulation) *site {
	t.Helper()
	web := &site{}
	web.show(s)
	web.Server = httptest.NewServer((&server{
		token: testToken, cluster: "simulated", groupBy: s.groupBy, snapshots: &web.snapshots,
		watchNode: func(context.Context, string) *feed[nodeObjects] { return &web.own },
	}).handler())
	t.Cleanup(web.stop)
	return web
}

// show publishes a copy of the objects, so that the test can continue to change them.
func (web *site) show(s *simulation) {
	o := s.Objects
	o.Nodes, o.Hosts = slices.Clone(o.Nodes), slices.Clone(o.Hosts)
	web.snapshots.publish(newSnapshot(&o, testHints, "", s.omitted...))
}

func (web *site) stop() {
	_ = web.Config.Close() // ends the streams, which Close would wait for
	web.Close()
}

func (web *site) link() string { return web.URL + "/#token=" + testToken }
