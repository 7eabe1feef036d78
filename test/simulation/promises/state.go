package promises

import (
	"cmp"
	"maps"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// Machine is the truth about a node's host. It must not be modified after SetMachine.
type Machine struct {
	// Faults has the time at which each present fault began. A fault is the name of a fatal check, MissingGPU or Dead.
	Faults map[string]time.Time
	// Silences has the faults that a person has silenced on the node. Faults has none of them.
	Silences sets.Set[string]
	// FailedStep is true once a task or a remediation has failed on the machine.
	FailedStep bool
	// Silent is true while the agent does not renew its Lease, although the machine runs.
	Silent bool
	// SlowBoot is true during a reboot that takes longer than its timeout may be.
	SlowBoot bool
	// PartReplaced is when the faulty GPU was last replaced, or zero.
	PartReplaced time.Time
	// Versions has the version of each package that last ran a task.
	Versions map[string]string
	// TaskEnded is when the last task succeeded, or zero if another has started since. The checks have new results CheckTime later.
	TaskEnded time.Time
	CheckTime time.Duration
}

// The faults that no fatal check reports.
const (
	MissingGPU = "missing-gpu"
	Dead       = "dead"
	// UpdateDue is only degraded, and its repair is Planned.
	UpdateDue = "reboot-required"
)

// QuarantineFault is the fatal check whose rule only quarantines the node.
const QuarantineFault = "gpu-broken"

func isFatal(fault string) bool { return fault != MissingGPU && fault != UpdateDue }

// ConditionOf returns the node condition that a check feeds.
func ConditionOf(check string) string {
	switch {
	case strings.HasPrefix(check, "gpu-"):
		return fettlev1alpha1.ConditionGPUReady
	case strings.HasPrefix(check, "cni-"):
		return fettlev1alpha1.ConditionNetworkReady
	}
	return "example.com/" + check
}

// Has reports whether a fault is present.
func (m Machine) Has(fault string) bool { return !m.Faults[fault].IsZero() }

// faultFor returns a fault after which a rule is named, or which is among its first reasons. It returns "" if there is none.
func (m Machine) faultFor(rule fettlev1alpha1.RepairRule) string {
	for _, fault := range append([]string{rule.Name}, rule.When[0].Reasons...) {
		if m.Has(fault) {
			return fault
		}
	}
	return ""
}

// Conditions are what limits the controller.
type Conditions struct {
	// Outage is true while no controller runs, or it cannot reach the API.
	Outage bool
	// Lossy is true while the controller loses responses, so that it may count the time as not observed.
	Lossy bool
	// AgentsSilent is true while any machine is Silent.
	AgentsSilent bool
	// GateUnreadable is true while the controller may not read the objects of the health gate.
	GateUnreadable bool
	// LeasesForbidden is true while the controller may not use the namespace of the agents' Leases.
	LeasesForbidden bool
}

// state is the cluster at one moment. It is immutable, and shares its maps with earlier states. Their keys are names.
type state struct {
	Conditions
	at             time.Time
	machines       map[string]Machine
	nodes          map[string]*corev1.Node
	pods           map[string]*corev1.Pod
	deployments    map[string]*appsv1.Deployment
	peerLeases     map[string]*coordinationv1.Lease
	hostWorks      map[string]*fettlev1alpha1.HostWork
	maintenances   map[string]*fettlev1alpha1.Maintenance
	repairPolicies map[string]*fettlev1alpha1.RepairPolicy
	nodeWrights    map[string]*nodewrightv1alpha1.NodeWright
	operationNames map[string]bool // includes deleted Operations
	fleetPolicy    fettlev1alpha1.FleetPolicy
	work           map[workKey]work
}

// with returns the state after a write, or nil if no promise depends on the object.
func (s *state) with(old, object client.Object) *state {
	next := *s
	exists := object != nil
	switch o := cmp.Or(object, old).(type) {
	case *corev1.Node:
		next.nodes = withEntry(s.nodes, o.Name, o, exists)
	case *corev1.Pod:
		next.pods = withEntry(s.pods, o.Name, o, exists)
	case *appsv1.Deployment:
		next.deployments = withEntry(s.deployments, o.Name, o, exists)
	case *coordinationv1.Lease:
		if o.Namespace != PeerLeaseNamespace {
			return nil
		}
		next.peerLeases = withEntry(s.peerLeases, o.Name, o, exists)
	case *fettlev1alpha1.HostWork:
		next.hostWorks = withEntry(s.hostWorks, o.Name, o, exists)
	case *fettlev1alpha1.Maintenance:
		next.maintenances = withEntry(s.maintenances, o.Name, o, exists)
	case *fettlev1alpha1.RepairPolicy:
		next.repairPolicies = withEntry(s.repairPolicies, o.Name, o, exists)
	case *nodewrightv1alpha1.NodeWright:
		next.nodeWrights = withEntry(s.nodeWrights, o.Name, o, exists)
	case *fettlev1alpha1.Operation:
		next.operationNames = withEntry(s.operationNames, o.Name, true, true)
	case *fettlev1alpha1.FleetPolicy:
		next.fleetPolicy = *o // only a restore deletes it
	default:
		return nil
	}
	next.work = next.findWork()
	return &next
}

// withEntry returns a copy of a map in which one entry is set or deleted.
func withEntry[T any](m map[string]T, key string, value T, exists bool) map[string]T {
	next := make(map[string]T, len(m)+1)
	maps.Copy(next, m)
	next[key] = value
	if !exists {
		delete(next, key)
	}
	return next
}

// anyOf reports whether a value of a map matches.
func anyOf[K comparable, T any](m map[K]T, matches func(T) bool) bool {
	for _, value := range m {
		if matches(value) {
			return true
		}
	}
	return false
}
