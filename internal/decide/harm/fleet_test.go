package harm

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

// The work on each node starts and ends at these times.
var (
	returned = time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)
	started  = returned.Add(-5 * time.Minute)
)

// at returns a time relative to the return.
func at(d time.Duration) *metav1.Time { return new(metav1.NewTime(returned.Add(d))) }

func failing(check, status, reason string) func(since time.Duration) fettlev1alpha1.HostCheck {
	return func(since time.Duration) fettlev1alpha1.HostCheck {
		return fettlev1alpha1.HostCheck{Check: check, Status: status, Reason: reason, Condition: fettlev1alpha1.ConditionGPUReady, Since: *at(since)}
	}
}

var (
	lostGPU   = failing("gpu-devices", "fatal", "GPULost")
	noResult  = failing("gpu-devices", "unknown", "Pending")
	noDriver  = failing("gpu-driver", "fatal", "DriverNotLoaded")
	failedFan = failing("bmc", "degraded", "FanFailed")
	hotGPU    = failing("gpu-temperature", "degraded", "GPUTooHot")
)

// testNode is what a Fleet knows about one node.
type testNode struct {
	checks []fettlev1alpha1.HostCheck
	// notReadySince is nil for a Ready node, and created for one that is older than the work.
	notReadySince, created *metav1.Time
	silent                 bool
	worker                 Worker
	history                []*fettlev1alpha1.Maintenance
	plans                  []fettlev1alpha1.PlannedWork
}

func with(checks ...fettlev1alpha1.HostCheck) testNode { return testNode{checks: checks} }

func (n testNode) object(name string) *corev1.Node {
	node := &corev1.Node{Name: name}
	if n.created != nil {
		node.CreationTimestamp = *n.created
	}
	ready := corev1.NodeCondition{Type: corev1.NodeReady, Status: corev1.ConditionTrue}
	if n.notReadySince != nil {
		ready.Status = corev1.ConditionUnknown
		ready.LastTransitionTime = *n.notReadySince
	}
	node.Status.Conditions = []corev1.NodeCondition{ready}
	if len(n.checks) > 0 {
		node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: fettlev1alpha1.ConditionHealthy, Status: corev1.ConditionFalse})
	}
	return node
}

// fleetAt returns the nodes at a time after the return.
func fleetAt(now time.Duration, nodes map[string]testNode) *Fleet {
	objects := map[string]*corev1.Node{}
	for name, n := range nodes {
		objects[name] = n.object(name)
	}
	return &Fleet{
		Now:   returned.Add(now),
		Nodes: slices.Collect(maps.Values(objects)),
		Health: func(n *corev1.Node) faults.Health {
			return faults.Health{Node: n, Checks: nodes[n.Name].checks, Reporting: !nodes[n.Name].silent}
		},
		History: func(name string) []*fettlev1alpha1.Maintenance { return nodes[name].history },
		Plans:   func(name string) []fettlev1alpha1.PlannedWork { return nodes[name].plans },
		Worker:  func(n *corev1.Node) Worker { return nodes[n.Name].worker },
	}
}

// rebooted returns the history of a node that was rebooted in the five minutes before a time.
func rebooted(urgency fettlev1alpha1.Urgency, ended time.Duration) []*fettlev1alpha1.Maintenance {
	start := at(ended - 5*time.Minute)
	return []*fettlev1alpha1.Maintenance{{
		Spec: fettlev1alpha1.MaintenanceSpec{Urgency: urgency},
		Status: fettlev1alpha1.MaintenanceStatus{
			Phase: fettlev1alpha1.MaintenanceSucceeded, StartTime: start, EndTime: at(ended),
			Attempts: []fettlev1alpha1.Attempt{{Action: fettlev1alpha1.StepReboot, ActionTime: start}},
		},
	}}
}

// findLate returns the late fault of the node "n".
func findLate(f *Fleet, known ...fettlev1alpha1.KnownFault) Record {
	r, _ := f.FindLate(f.Node("n"), started, returned, known)
	return r
}

// touching is work that has changed only the node "n", and has excused some of its faults.
func touching(excused int) Cause {
	return Cause{Touched: func(node string, _ time.Time) bool { return node == "n" }, Excused: func(faults.Fault) int { return excused }}
}
