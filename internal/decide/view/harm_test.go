package view

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
)

// lateFaultCase is a fleet whose nodes have returned from requested reboots. A tenth of them may have lost a GPU since.
type lateFaultCase struct {
	name  string
	fails bool
	// untouched is the number of further nodes that have the fault without a reboot.
	untouched int
	// reasons is the number of different reasons of the requests.
	reasons int
}

// rebootedFleet has the objects of a lateFaultCase.
type rebootedFleet struct {
	cluster   Cluster
	hosts     map[string]*fettlev1alpha1.Host
	history   map[string][]*fettlev1alpha1.Maintenance
	hostReads int
}

func (tc lateFaultCase) build(rebooted int) *rebootedFleet {
	now := time.Date(2026, time.March, 2, 12, 0, 0, 0, time.UTC)
	ago := func(d time.Duration) *metav1.Time { return new(metav1.NewTime(now.Add(-d))) }
	f := &rebootedFleet{
		cluster: Cluster{Now: now, Snapshot: &Snapshot{}, ForeignLease: func(string, time.Time) (string, time.Time) { return "", time.Time{} }},
		hosts:   map[string]*fettlev1alpha1.Host{},
		history: map[string][]*fettlev1alpha1.Maintenance{},
	}
	for i := range rebooted + tc.untouched {
		name := fmt.Sprintf("gpu-%04d", i)
		node := &corev1.Node{Name: name, UID: types.UID(name), Labels: map[string]string{corev1.LabelOSStable: "linux"}}
		node.Status.Allocatable = corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("8")} // under DRA, the Host is read instead
		node.Status.Conditions = []corev1.NodeCondition{
			{Type: fettlev1alpha1.ConditionGPUHardwareHealthy, Status: corev1.ConditionTrue},
			{Type: corev1.NodeReady, Status: corev1.ConditionTrue},
		}
		host := &fettlev1alpha1.Host{Spec: fettlev1alpha1.HostSpec{NodeUID: node.UID}}
		host.Status.Conditions = []metav1.Condition{{Type: fettlev1alpha1.HostReady, Status: metav1.ConditionTrue}}
		host.Status.Agent = &fettlev1alpha1.HostAgent{}
		if i >= rebooted || tc.fails && i < rebooted/10 {
			node.Status.Conditions[0].Status = corev1.ConditionFalse
			host.Status.Health = &fettlev1alpha1.HostHealth{Checks: []fettlev1alpha1.HostCheck{
				{Check: "gpu-devices", Status: "fatal", Reason: "GPULost", Condition: fettlev1alpha1.ConditionGPUReady, Since: *ago(time.Minute)},
			}}
		}
		f.cluster.Nodes = append(f.cluster.Nodes, node)
		f.hosts[name] = host
		if i < rebooted {
			f.history[name] = []*fettlev1alpha1.Maintenance{{
				Name: name,
				Spec: fettlev1alpha1.MaintenanceSpec{NodeName: name, Reason: fmt.Sprint("firmware-", i%tc.reasons)},
				Status: fettlev1alpha1.MaintenanceStatus{
					Phase: fettlev1alpha1.MaintenanceSucceeded, NodeUID: node.UID, StartTime: ago(time.Hour), EndTime: ago(30 * time.Minute),
					Attempts: []fettlev1alpha1.Attempt{{Action: fettlev1alpha1.StepReboot, ActionTime: ago(time.Hour)}},
				},
			}}
		}
	}
	return f
}

// observe runs the search for late faults of one pass.
func (f *rebootedFleet) observe() []repair.Annotation {
	host := func(node string) *fettlev1alpha1.Host {
		f.hostReads++
		return f.hosts[node]
	}
	plans := func(string) []fettlev1alpha1.PlannedWork { return nil }
	history := func(node string) []*fettlev1alpha1.Maintenance { return slices.Clone(f.history[node]) }
	return repair.Fleet{Now: f.cluster.Now, History: f.history}.ObserveLateFaults(f.cluster.HarmFleet(host, plans, history))
}

var (
	noFailures     = lateFaultCase{name: "no failures", reasons: 1}
	oneReason      = lateFaultCase{name: "a tenth fails", fails: true, reasons: 1}
	severalReasons = lateFaultCase{name: "after requests with ten reasons", fails: true, reasons: 10}
	oneUntouched   = lateFaultCase{name: "with one untouched node", fails: true, reasons: 1, untouched: 1}
	twoUntouched   = lateFaultCase{name: "with two untouched nodes", fails: true, reasons: 1, untouched: 2}
)

func TestManyLateFaultsNeedFewReadsOfHosts(t *testing.T) {
	const failed, readsPerFault = 50, 5
	for tc, wantExcused := range map[lateFaultCase]int{oneReason: 0, severalReasons: 0, oneUntouched: harm.Limit, twoUntouched: failed} {
		t.Run(tc.name, func(t *testing.T) {
			f := tc.build(10 * failed)
			records := f.observe()
			excused := 0
			for _, r := range records {
				excused += strings.Count(r.Value, `"excused":true`)
			}
			if len(records) != failed || excused != wantExcused {
				t.Errorf("%d of %d late faults are excused, want %d of %d", excused, len(records), wantExcused, failed)
			}
			if f.hostReads > readsPerFault*failed {
				t.Errorf("the pass read %d Hosts, want at most %d", f.hostReads, readsPerFault*failed)
			}
			if changes := f.observe(); len(changes) > 0 {
				t.Errorf("the next pass changed %d records", len(changes))
			}
		})
	}
}

func TestSearchForLateFaultsAllocatesNothingPerHealthyNode(t *testing.T) {
	const nodes = 500
	f := noFailures.build(nodes)
	if got := testing.AllocsPerRun(5, func() { f.observe() }); got > nodes/10 {
		t.Errorf("got %.0f allocations for %d nodes", got, nodes)
	}
}

// decide makes all decisions of one pass, and creates the repairs.
func (f *rebootedFleet) decide(policy *fettlev1alpha1.RepairPolicy) {
	c := &f.cluster
	host := func(node string) *fettlev1alpha1.Host { return f.hosts[node] }
	fleet := c.Fleet(func(*corev1.Node) bool { return false })
	c.NarrowBudget(&fleet, host, func(node string) []*fettlev1alpha1.Maintenance { return slices.Clone(f.history[node]) })
	state := c.repairFleet(&fleet, Maintenances{History: f.history, Host: host})
	f.observe()
	result := repair.Evaluate(policy, state)
	results := map[string]*repair.Result{policy.Name: result}
	requests := state.AddRequests(&fleet, results)
	c.orderRequests(&fleet, state, requests, 0)
	state.Quarantines(results)
	state.Outdated(requests, results)
	planner.Admit(fleet)
	policy.Status = result.Status
	for _, m := range result.Repairs {
		f.history[m.Spec.NodeName] = append(f.history[m.Spec.NodeName], m)
	}
}

func BenchmarkLateFaultsOn5000Nodes(b *testing.B) {
	var policy fettlev1alpha1.RepairPolicy
	var fleetPolicy fettlev1alpha1.FleetPolicy
	for path, object := range map[string]any{"repair/repairpolicy.yaml": &policy, "rollouts/fleetpolicy.yaml": &fleetPolicy} {
		text, err := os.ReadFile("../../../deploy/" + path)
		if err := errors.Join(err, yaml.Unmarshal(text, object)); err != nil {
			b.Fatal(err)
		}
	}
	policy.Spec.Mode = fettlev1alpha1.RepairAutomatic
	for _, tc := range []lateFaultCase{noFailures, oneReason, severalReasons, oneUntouched} {
		b.Run(tc.name, func(b *testing.B) {
			f := tc.build(5000)
			f.cluster.Snapshot = NewSnapshot(&fleetPolicy.Spec, nil)
			policy := policy.DeepCopy()
			f.decide(policy) // writes the records
			for b.Loop() {
				f.decide(policy)
			}
			b.ReportMetric(float64(policy.Status.Matching), "faulty")
		})
	}
}
