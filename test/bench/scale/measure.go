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
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/bench/figures"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/fleet"
)

const (
	// changesPerSecond is a rate of node changes that does not saturate the host.
	changesPerSecond = 30
	// heartbeatInterval is the agent's default.
	heartbeatInterval = 10 * time.Second
	// networkTaint is that of the shipped rule network-ready.
	networkTaint = "readiness.k8s.io/network"
)

// compareTainting returns the median times in which a new rule and the bare loop taint all nodes, and the median of their ratios.
// The bare loop runs first in every other pair, and always while the controller is stopped.
func (c *cluster) compareTainting(ctx context.Context, pairs int) (ours, theirs, ratio float64, _ error) {
	var times [2][]float64
	var ratios []float64
	for pair := range pairs {
		for turn := range 2 {
			who := (pair + turn) % 2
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
	name := fmt.Sprint("new-", c.taints)
	prepare, taint := c.stopController, func() error { return c.bareLoop(ctx, name) }
	if byController {
		prepare, taint = func() error { return c.startController(ctx) }, func() error { return c.createRule(ctx, name, "example.com/Missing") }
	}
	if err := prepare(); err != nil {
		return 0, err
	}
	start := time.Now()
	if err := taint(); err != nil {
		return 0, err
	}
	err := c.awaitTainted(ctx, name, c.size)
	return time.Since(start), err
}

// bareLoop writes a taint and a record of its owner to every node, as the controller does, without reading anything. Each
// node must already have a taint.
func (c *cluster) bareLoop(ctx context.Context, name string) error {
	taint := fmt.Sprintf(`{"key":%q,"effect":"NoSchedule"}`, taintPrefix+name)
	record := fmt.Sprintf(`[{"key":%q,"effect":"NoSchedule","rules":["00000000-0000-0000-0000-000000000000"]}]`, taintPrefix+name)
	var writing errgroup.Group
	writing.SetLimit(ground.Workers)
	for i := range c.size {
		patch := fmt.Sprintf(`[{"op":"add","path":"/spec/taints/-","value":%s},{"op":"add","path":"/metadata/annotations/record","value":%q}]`, taint, record)
		writing.Go(func() error {
			_, err := c.env.Clients.CoreV1().Nodes().Patch(ctx, nodeName(i), types.JSONPatchType, []byte(patch), metav1.PatchOptions{FieldManager: "bench"})
			return err
		})
	}
	return writing.Wait()
}

// idle returns the controller's CPU seconds and requests per second while no node changes.
func (c *cluster) idle(ctx context.Context, heartbeats bool) (cpu, requests float64, _ error) {
	mark, err := c.env.Mark(ctx)
	if err != nil {
		return 0, 0, err
	}
	c.controller.TakeCPUSeconds()
	start := time.Now()
	for err == nil && time.Since(start) < c.span/3 {
		if heartbeats {
			err = c.renewLeases(ctx, heartbeatInterval)
		} else {
			err = ground.Wait(ctx, c.span/3)
		}
	}
	if err != nil {
		return 0, 0, err
	}
	cpu = c.controller.TakeCPUSeconds()
	took := time.Since(start).Seconds()
	all, err := c.env.RequestsSince(ctx, mark)
	return cpu / took, float64(len(all.By(ground.User))) / took, err
}

// cpuPerChange lets agents report a fault or its end at a steady rate, and returns the controller's CPU seconds per report. Few nodes
// are faulty at once, because the shipped rule stops tainting in a storm.
func (c *cluster) cpuPerChange(ctx context.Context) (cpu, perSecond float64, _ error) {
	start := time.Now()
	c.controller.TakeCPUSeconds()
	tick := time.NewTicker(2 * time.Second / changesPerSecond)
	defer tick.Stop()
	var reporting errgroup.Group
	reporting.SetLimit(min(c.size/10, 2*changesPerSecond))
	changes := 0
	for i := 0; i < c.size && changes < int(c.span.Seconds())*changesPerSecond; i++ {
		if isQuarantined(i) {
			continue
		}
		<-tick.C
		changes += 2
		reporting.Go(func() error { return c.failBriefly(ctx, i) })
	}
	err := errors.Join(reporting.Wait(), c.awaitTainted(ctx, networkTaint, 0))
	return c.controller.TakeCPUSeconds() / float64(changes), float64(changes) / time.Since(start).Seconds(), err
}

// failBriefly lets the network of node i fail until a second after it is tainted.
func (c *cluster) failBriefly(ctx context.Context, i int) error {
	report := func(status corev1.ConditionStatus, reason string) error {
		return c.agents.SetCondition(ctx, i, fleet.Condition{Type: fettlev1alpha1.ConditionNetworkReady, Status: status, Reason: reason})
	}
	if err := report(corev1.ConditionFalse, "CNIConfigMissing"); err != nil {
		return err
	}
	return errors.Join(c.awaitTaint(ctx, nodeName(i), networkTaint), ground.Wait(ctx, time.Second), report(corev1.ConditionTrue, ""))
}

// rollOut lets a rollout to all nodes run for a while, and returns the completed nodes from its status.
func (c *cluster) rollOut(ctx context.Context) (string, error) {
	nw := &nodewrightv1alpha1.NodeWright{
		Name: "tuning",
		Spec: nodewrightv1alpha1.NodeWrightSpec{
			AdditionalTolerations: []nodewrightv1alpha1.Toleration{{Operator: "Exists"}},
			Packages: map[string]nodewrightv1alpha1.Package{"tuning": {
				Version: "1.0.0", Image: "registry.example.com/packages/tuning",
				Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{"tuned.service"}},
			}},
		},
	}
	if err := errors.Join(c.startController(ctx), c.api.Create(ctx, nw), ground.Wait(ctx, c.span)); err != nil {
		return "", err
	}
	err := c.api.Get(ctx, client.ObjectKeyFromObject(nw), nw) // a list of the Nodes can time out on the busy API server
	return nw.Status.CompleteNodes, err
}
