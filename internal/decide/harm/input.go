package harm

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Spec is what a NodeWright rolls out now.
type Spec struct {
	Object *nodewrightv1alpha1.NodeWright
	Layout planner.Layout
	// Packages identifies the packages and their versions, and Revision also their settings.
	Packages, Revision string
	// Content has the active configuration, and Desired that of the spec.
	Content, Desired Content
	// WantsHalted is true if the spec has what has halted before, and RolledBack if a rollback has written it.
	WantsHalted, RolledBack bool
	ResetsBatches, Deleting bool
}

// Worker is who works on a node.
type Worker uint8

const (
	// NoWorker means that the node is in service.
	NoWorker Worker = iota
	// Others are people and other controllers. Their work explains every fault except those of GPU hardware, which they may have
	// noticed before the agent.
	Others
	// Fettle has a health gate for the faults during its own work.
	Fettle
)

// Fleet is the present state of the nodes. It serves one pass, in one goroutine.
type Fleet struct {
	Now time.Time
	// Gate is the health gate, or nil for the default. What it ignores is no harm.
	Gate    *fettlev1alpha1.HealthGate
	Nodes   []*corev1.Node
	Health  func(*corev1.Node) faults.Health
	History func(node string) []*fettlev1alpha1.Maintenance
	// Plans returns the entries of a node's HostWork.
	Plans func(node string) []fettlev1alpha1.PlannedWork
	// Worker returns who works on a node.
	Worker func(*corev1.Node) Worker
	// DueAt gets each time at which a result changes without an event. It ignores the zero time.
	DueAt func(time.Time)

	// byName is nil until the first call of Node.
	byName map[string]*corev1.Node
	// byFault is nil until the first call of nodesWith.
	byFault map[faults.Fault][]faultyNode
}

// Node returns the node with a name, or nil.
func (f *Fleet) Node(name string) *corev1.Node {
	if f.byName == nil {
		f.byName = make(map[string]*corev1.Node, len(f.Nodes))
		for _, n := range f.Nodes {
			f.byName[n.Name] = n
		}
	}
	return f.byName[name]
}

// before reports whether t is in the future, and then makes it due.
func (f *Fleet) before(t time.Time) bool {
	if !f.Now.Before(t) {
		return false
	}
	f.DueAt(t)
	return true
}
