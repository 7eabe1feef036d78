package scenarios

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

const gpuRule, gpuTaint = "gpu", "readiness.k8s.io/gpu"

// slowWork takes a minute for each task.
func slowWork() *fleet.Work {
	return &fleet.Work{Takes: func(int, stages.Task) time.Duration { return time.Minute }}
}

func ofKarpenter(n *corev1.Node) { n.Labels[nodemeta.NodePoolLabel] = "gpus" }

func withStartupTaint(n *corev1.Node) {
	n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: "nodewright.nvidia.com", Value: "runtime-required", Effect: corev1.TaintEffectNoSchedule})
}

// launch lets nodes join while the controller watches.
func (p *pool) launch(count int, work *fleet.Work, changes ...func(*corev1.Node)) {
	p.f.settle()
	p.start(fleet.Options{Nodes: count, GPUs: 8, Work: work, Customize: func(_ int, n *corev1.Node) {
		for _, change := range changes {
			change(n)
		}
	}})
}

// gateOn creates gpuRule for a condition.
func (p *pool) gateOn(condition string) {
	p.apply(`
apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata: {name: gpu}
spec:
  enforcementMode: continuous
  nodeSelector: {matchLabels: {pool: %s}}
  conditions: [{type: %s, requiredStatus: "True"}]
  taint: {key: %s, effect: NoSchedule}`, p.name, condition, gpuTaint)
}

// requireReboot creates a required NodeWright. more is a further line of its spec.
func (p *pool) requireReboot(more string) {
	p.apply(`
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: %[1]s}
spec:
  nodeSelectors: {matchLabels: {pool: %[1]s}}
  runtimeRequired: true
  packages: {tuning: {version: 1.0.0, image: example.com/tuning, interrupt: {type: reboot}}}
  %[2]s`, p.name, more)
}

// failAll makes a check fail on all nodes at once.
func (p *pool) failAll(check, reason string) {
	must.NoError(p.t, p.Each(func(i int) error { return p.SetCheck(p.t.Context(), i, fleet.Failure(check, reason)) }))
}

// spendBudget adds a node that has served and is cordoned.
func (p *pool) spendBudget() {
	old := p.f.sim.StartFleet(fleet.Options{Nodes: 1, Prefix: "old-"})
	p.f.settle()
	p.patch("node/"+old.Name(0), "{unschedulable: true}")
}

// nodesWhere checks the number of nodes that match.
func (p *pool) nodesWhere(matches func(*corev1.Node) bool, want int) check {
	return func(ctx context.Context) error {
		var list corev1.NodeList
		err := p.Client.List(ctx, &list)
		var got []string
		for i := range list.Items {
			if matches(&list.Items[i]) {
				got = append(got, list.Items[i].Name)
			}
		}
		if err == nil && len(got) != want {
			return fmt.Errorf("got the matching nodes %v, want %d", got, want)
		}
		return err
	}
}

func (p *pool) failedToStart(want int) check { return p.nodesWhere(newnodes.IsTainted, want) }

// forbid fails the test if more than limit nodes ever match at once.
func (p *pool) forbid(what string, limit int, matches func(*corev1.Node) bool) {
	changes, err := p.f.Watch(p.t.Context(), &corev1.NodeList{})
	must.NoError(p.t, err)
	go func() {
		matching := map[string]bool{}
		for e := range changes.ResultChan() {
			n, ok := e.Object.(*corev1.Node)
			if !ok {
				continue
			}
			if delete(matching, n.Name); matches(n) {
				matching[n.Name] = true
			}
			if len(matching) > limit {
				p.t.Errorf("%s: %v", what, matching)
			}
		}
	}()
}
