// Package worktest has the objects and fakes that the unit tests of the work controller share. The tests of a running
// controller are in package scenarios.
package worktest

import (
	"context"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/decide/observed"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// Env implements env.Authority, env.Agents and env.Nodes. The zero value is a leader in a healthy fleet.
type Env struct {
	NotLeader atomic.Bool
	// Conflict is the result of Foreign, Stop that of FleetStopReason, and Node that of LatestNode.
	Conflict, Stop string
	Node           *corev1.Node
}

// IsLeader implements env.Authority.
func (e *Env) IsLeader() bool { return !e.NotLeader.Load() }

// Foreign implements env.Authority.
func (e *Env) Foreign() string { return e.Conflict }

// FleetStopReason implements env.Agents.
func (e *Env) FleetStopReason() string { return e.Stop }

// Unobserved implements env.Agents.
func (e *Env) Unobserved() observed.Gaps { return nil }

// IsAgentSilent implements env.Agents.
func (e *Env) IsAgentSilent(*corev1.Node) bool { return false }

// IsAgentAbsent implements env.Agents.
func (e *Env) IsAgentAbsent(*corev1.Node) bool { return false }

// LatestNode implements env.Nodes.
func (e *Env) LatestNode(context.Context, string) (*corev1.Node, error) { return e.Node, nil }

// Enqueue implements env.Nodes.
func (e *Env) Enqueue(string) {}

// Triggers returns Triggers that last until the end of the test.
func Triggers(t *testing.T) *env.Triggers {
	triggers := env.NewTriggers("")
	t.Cleanup(triggers.Queue.ShutDown)
	return triggers
}

// NodeWright returns a NodeWright with one package.
func NodeWright(name string, changes ...func(*nodewrightv1alpha1.NodeWrightSpec)) *nodewrightv1alpha1.NodeWright {
	nw := &nodewrightv1alpha1.NodeWright{Name: name}
	nw.Spec.NodeSelectors = metav1.LabelSelector{MatchLabels: map[string]string{"pool": "a"}}
	nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{"tuning": {Version: "1.0.0", Image: "example.com/tuning"}}
	for _, change := range changes {
		change(&nw.Spec)
	}
	return nw
}

// WithInterrupt makes the package restart a service.
func WithInterrupt(spec *nodewrightv1alpha1.NodeWrightSpec) {
	p := spec.Packages["tuning"]
	p.Interrupt = &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{"containerd"}}
	spec.Packages["tuning"] = p
}

// BasePlan returns the plan of a NodeWright without configs.
func BasePlan(nw *nodewrightv1alpha1.NodeWright) fettlev1alpha1.PlannedWork {
	return view.Compile(view.Source{Object: nw}, nil).Base
}
