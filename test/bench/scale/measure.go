package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/bench/figures"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/fleet"
)

// changesPerSecond is a rate of node changes that does not saturate the host.
const changesPerSecond = 30

// compareTainting returns the median times in which a new rule and the bare loop taint all nodes, and the median of their ratios.
// The bare loop runs first in every other pair, and always while the controller is stopped.
func (c *cluster) compareTainting(ctx context.Context, pairs int) (ours, theirs, ratio float64, _ error) {
	var times [2][]float64
	var ratios []float64
	for pair := range pairs {
		for turn := range 2 {
			who := (pair + turn + 1) % 2
			took, err := c.timeTainting(ctx, who == 0)
			if err != nil {
				return 0, 0, 0, err
			}
			times[who] = append(times[who], took.Seconds())
		}
		ratios = append(ratios, times[0][pair]/times[1][pair])
	}
	return figures.Median(times[0]), figures.Median(times[1]), figures.Median(ratios), nil
}

// timeTainting adds another taint to all nodes, and returns the time until a watch has seen that.
func (c *cluster) timeTainting(ctx context.Context, byController bool) (time.Duration, error) {
	c.taints++
	name := fmt.Sprintf("new-%d-%d", len(c.nodes), c.taints)
	prepare, taint := c.stopController, func() error { return c.bareLoop(ctx, name) }
	if err := c.startController(ctx); err != nil { // also waits for the events of the last run
		return 0, err
	}
	if byController {
		prepare, taint = func() error { return nil }, func() error { return c.createRule(ctx, name, "example.com/Missing") }
	}
	if err := prepare(); err != nil {
		return 0, err
	}
	start := time.Now()
	if err := taint(); err != nil {
		return 0, err
	}
	err := c.awaitTainted(ctx, name, len(c.nodes))
	return time.Since(start), err
}

// bareLoop writes a taint and a record of its owner to every node, as the controller does, without reading anything.
func (c *cluster) bareLoop(ctx context.Context, name string) error {
	taint := fmt.Sprintf(`{"key":%q,"effect":"NoSchedule"}`, taintPrefix+name)
	record := fmt.Sprintf(`[{"key":%q,"effect":"NoSchedule","rules":["00000000-0000-0000-0000-000000000000"]}]`, taintPrefix+name)
	var writing errgroup.Group
	writing.SetLimit(ground.Workers)
	for i, node := range c.nodes {
		patch := fmt.Sprintf(`[{"op":"add","path":"/spec/taints/-","value":%s},{"op":"add","path":"/metadata/annotations/record","value":%q}]`, taint, record)
		if isNew := c.taints == 1 && i >= len(c.nodes)-c.fleets[len(c.fleets)-1].Size(); isNew {
			patch = fmt.Sprintf(`[{"op":"add","path":"/spec/taints","value":[%s]},{"op":"add","path":"/metadata/annotations","value":{"record":%q}}]`, taint, record)
		}
		writing.Go(func() error {
			_, err := c.env.Clients.CoreV1().Nodes().Patch(ctx, node, types.JSONPatchType, []byte(patch), metav1.PatchOptions{FieldManager: "bench"})
			return err
		})
	}
	return writing.Wait()
}

// cpuPerChange lets agents report a fault or its end at a steady rate, and returns the controller's CPU seconds per report.
func (c *cluster) cpuPerChange(ctx context.Context) (float64, error) {
	if err := c.startController(ctx); err != nil {
		return 0, err
	}
	c.controller.TakeCPUSeconds()
	f, nodes := c.fleets[0], min(c.small, int(c.span.Seconds())*changesPerSecond/2)
	tick := time.NewTicker(time.Second / changesPerSecond)
	defer tick.Stop()
	for _, step := range []struct {
		status  corev1.ConditionStatus
		tainted int
	}{{corev1.ConditionFalse, nodes}, {corev1.ConditionTrue, 0}} {
		var reporting errgroup.Group
		for i := range nodes {
			<-tick.C
			reporting.Go(func() error {
				return f.SetCondition(ctx, i, fleet.Condition{Type: fettlev1alpha1.ConditionNetworkReady, Status: step.status})
			})
		}
		if err := errors.Join(reporting.Wait(), c.awaitTainted(ctx, "standing-0", step.tainted)); err != nil {
			return 0, err
		}
	}
	return c.controller.TakeCPUSeconds() / float64(2*nodes), nil
}

// rollOut lets a rollout to all nodes run for a while, and returns the number of nodes that it has completed.
func (c *cluster) rollOut(ctx context.Context) (int, error) {
	nw := &nodewrightv1alpha1.NodeWright{
		ObjectMeta: metav1.ObjectMeta{Name: "tuning"},
		Spec: nodewrightv1alpha1.NodeWrightSpec{
			AdditionalTolerations: []nodewrightv1alpha1.Toleration{{Operator: "Exists"}},
			Packages: map[string]nodewrightv1alpha1.Package{"tuning": {
				Version: "1.0.0", Image: "registry.example.com/packages/tuning",
				Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{"tuned.service"}},
			}},
		},
	}
	if err := errors.Join(c.api.Create(ctx, nw), ground.Wait(ctx, c.span), c.controller.Failure()); err != nil {
		return 0, err
	}
	nodes, err := c.env.Clients.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodewrightv1alpha1.StatusKey(nw.Name) + "=complete"})
	if err != nil {
		return 0, err
	}
	return len(nodes.Items), nil
}
