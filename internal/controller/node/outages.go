package node

import (
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/hosts"
	"github.com/fettle-dev/fettle/internal/controller/metrics"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// unknownMaintenanceDelay is the time between two searches for the Maintenance that has cordoned a node.
const unknownMaintenanceDelay = 30 * time.Second

// Outages records when nodes are out of service, on the Nodes and in the counters. It is safe for concurrent use.
type Outages struct {
	// Maintenances returns the Maintenances of a node name.
	Maintenances func(node string) []*fettlev1alpha1.Maintenance
	Meter        *metrics.CapacityMeter

	mu sync.Mutex
	// nodes and deletedUntil are guarded by mu.
	nodes        map[string]serviceState
	deletedUntil time.Time
}

// serviceState is what this leader has observed of one Node.
type serviceState struct {
	uid    types.UID
	gpus   int
	served bool
	// joined is true if this leader saw the node join.
	joined bool
	// last is the node's latest outage, if any.
	last *capacity.Entry
}

// outageInput is what the decision needs besides the Node.
type outageInput struct {
	host     *fettlev1alpha1.Host
	rules    *taints.Rules
	settings nodemeta.Settings
	work     []nodemeta.NodeWright
	// isNew is true if the node has just joined, so that the absence of taints means nothing yet.
	isNew bool
	now   time.Time
}

// addToChange adds the node's log and its first service to a change, if the node will have another state after it.
func (o *Outages) addToChange(change nodewriter.Change, node *corev1.Node, in outageInput) nodewriter.Change {
	n, gpus := o.read(node, in)
	n.Served = n.Served || !in.isNew && n.TakesPods()
	before := n
	n.Node = change.Preview(node)
	service := newnodes.Service{Before: before, After: n, Host: in.host, Joined: in.isNew || o.stateOf(node).joined, Settings: in.settings}
	if value := service.FirstServed(in.now); value != "" {
		change = change.WithAnnotation(nodemeta.FirstServedAnnotation, &value)
	}
	if value := n.Log.Record(n.Why(in.now), capacity.FailedWork(in.work), gpus, in.now); value != "" {
		change = change.WithAnnotation(capacity.LogAnnotation, &value)
	}
	return change
}

// observe counts a node as it is stored, whether or not its write has succeeded. It returns the requeue delay, or 0 for none.
func (o *Outages) observe(node *corev1.Node, in outageInput) time.Duration {
	n, gpus := o.read(node, in)
	why := n.Why(in.now)
	state := serviceState{uid: node.UID, gpus: gpus, served: n.Served || why == capacity.Why{}}
	state.joined = in.isNew || o.stateOf(node).joined
	if entries := n.Log.Entries; len(entries) > 0 {
		state.last = new(entries[len(entries)-1])
	}
	o.store(node.Name, state, in.now)
	o.Meter.Set(node.Name, why, gpus)
	switch {
	case why.Cause == capacity.Startup:
		return node.CreationTimestamp.Add(nodemeta.StartupTime).Sub(in.now)
	case node.Annotations[fettlev1alpha1.MaintenanceAnnotation] != "" && len(n.Maintenances) == 0: // a new leader reads them later
		return unknownMaintenanceDelay
	}
	return 0
}

func (o *Outages) stateOf(node *corev1.Node) serviceState {
	o.mu.Lock()
	defer o.mu.Unlock()
	if state := o.nodes[node.Name]; state.uid == node.UID {
		return state
	}
	return serviceState{}
}

func (o *Outages) read(node *corev1.Node, in outageInput) (_ capacity.Node, gpus int) {
	state := o.stateOf(node)
	if hoststatus.BelongsTo(in.host, node) {
		gpus = hosts.GPUs(in.host)
	}
	n := capacity.Node{Node: node, Rules: in.rules, Maintenances: o.Maintenances(node.Name), Log: capacity.ReadLog(node, in.now), Served: state.served}
	return n, n.GPUs(gpus, state.gpus)
}

// forget stops counting a deleted node.
func (o *Outages) forget(name string, now time.Time) {
	o.store(name, serviceState{}, now)
	o.Meter.Set(name, capacity.Why{}, 0)
}

// store sets the state of a node name, or removes it if the state is zero. It notes the loss of an earlier Node's log.
func (o *Outages) store(name string, state serviceState, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if was := o.nodes[name]; was.uid != state.uid && was.last != nil {
		end := now
		if was.last.To != 0 {
			end = time.Unix(min(was.last.To, now.Unix()), 0)
		}
		if end.After(o.deletedUntil) {
			o.deletedUntil = end
		}
	}
	switch {
	case state == serviceState{}:
		delete(o.nodes, name)
	case o.nodes == nil:
		o.nodes = map[string]serviceState{name: state}
	default:
		o.nodes[name] = state
	}
}

// StoreCoverage updates the annotations of the watchdog Lease before its renewal.
func (o *Outages) StoreCoverage(annotations map[string]string, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	annotations[capacity.CoverageAnnotation] = capacity.ReadCoverage(annotations).Extend(o.deletedUntil, now)
}
