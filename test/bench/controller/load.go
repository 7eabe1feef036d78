package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"

	"github.com/fettle-dev/fettle/test/bench/ground"
)

const (
	poolLabel  = "bench.example.com/pool"
	controlled = "controlled" // nodes that the rules select
	bare       = "bare"       // nodes that the bare loop taints

	taintPrefix = "bench.example.com/rule-"
	// inFlight limits the number of concurrent changes in a steady load.
	inFlight = 64
)

func taintKey(rule int) string      { return fmt.Sprintf("%s%02d", taintPrefix, rule) }
func conditionType(rule int) string { return fmt.Sprintf("bench.example.com/Condition-%02d", rule) }

// node is a simulated node with the state of its conditions.
type node struct {
	name    string
	mu      sync.Mutex // held while the node is written
	healthy []bool     // indexed by rule; guarded by mu
}

// createRules creates one rule per condition type. Each selects all controlled nodes.
func (b *bench) createRules(ctx context.Context) error {
	for i := range b.rules {
		rule := &readinessv1alpha1.NodeReadinessRule{
			Name: fmt.Sprintf("rule-%03d", i),
			Spec: readinessv1alpha1.NodeReadinessRuleSpec{
				NodeSelector:    readinessv1alpha1.NodeSelector{MatchLabels: map[string]readinessv1alpha1.LabelValue{poolLabel: controlled}},
				Conditions:      []readinessv1alpha1.ConditionRequirement{{Type: conditionType(i), RequiredStatus: corev1.ConditionTrue}},
				EnforcementMode: readinessv1alpha1.EnforcementModeContinuous,
				Taint:           readinessv1alpha1.TaintSpec{Key: taintKey(i), Value: "pending", Effect: corev1.TaintEffectNoSchedule},
			},
		}
		if err := b.cluster.rules.Create(ctx, rule); err != nil {
			return err
		}
	}
	return nil
}

// waitRuleStatus waits until the node counts in every rule's status are correct. With many nodes, the status lags the
// taints by seconds.
func (b *bench) waitRuleStatus(ctx context.Context) error {
	return ground.Until(ctx, settleLimit, time.Second, func() string {
		var rules readinessv1alpha1.NodeReadinessRuleList
		if err := b.cluster.rules.List(ctx, &rules); err != nil {
			return err.Error()
		}
		for i, rule := range rules.Items { // sorted by name
			healthy := len(slices.DeleteFunc(slices.Clone(b.controllerLoop.nodes), func(n *node) bool { return !n.healthy[i] }))
			if is := rule.Status.Nodes; is == nil || int(is.Selected) != len(b.controllerLoop.nodes) || int(is.Ready) != healthy {
				return fmt.Sprintf("rule %s reports %+v, want %d ready nodes", rule.Name, is, healthy)
			}
		}
		return ""
	}, b.restartIfExited)
}

// loop is a set of nodes that are tainted either by the controller or by the bare loop. The bare loop is the baseline:
// it writes each taint directly after the condition.
type loop struct {
	*bench
	bare  bool
	nodes []*node
	// changes counts the condition writes.
	changes atomic.Int64
}

// toggleCondition flips one condition of a node. The bare loop also updates the taint.
func (l *loop) toggleCondition(ctx context.Context, n *node, rule int) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	healthy := !n.healthy[rule]
	if err := l.writeConditions(ctx, n.name, map[int]bool{rule: healthy}); err != nil {
		return err
	}
	n.healthy[rule] = healthy
	l.tracker.want(nodeRule{n.name, rule}, !healthy)
	l.changes.Add(1)
	if l.bare {
		return l.writeTaints(ctx, n)
	}
	return nil
}

// toggleTaint flips one taint of a node without changing the condition, as a rule edit does.
func (l *loop) toggleTaint(ctx context.Context, n *node, rule int) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.healthy[rule] = !n.healthy[rule]
	l.tracker.want(nodeRule{n.name, rule}, !n.healthy[rule])
	return l.writeTaints(ctx, n)
}

// setRequiredStatus edits a rule so that it taints nodes whose condition does not have the given status.
func (b *bench) setRequiredStatus(ctx context.Context, rule int, status corev1.ConditionStatus) error {
	patch := fmt.Sprintf(`[{"op":"replace","path":"/spec/conditions/0/requiredStatus","value":%q}]`, status)
	edited := &readinessv1alpha1.NodeReadinessRule{Name: fmt.Sprintf("rule-%03d", rule)}
	if err := b.cluster.rules.Patch(ctx, edited, client.RawPatch(types.JSONPatchType, []byte(patch))); err != nil {
		return err
	}
	for _, n := range b.controllerLoop.nodes {
		b.tracker.want(nodeRule{n.name, rule}, n.healthy[rule] != (status == corev1.ConditionTrue))
	}
	return nil
}

// joinBackoff is the backoff for writes that fail because the API server is overloaded while nodes join.
var joinBackoff = wait.Backoff{Duration: 200 * time.Millisecond, Factor: 2, Jitter: 0.5, Steps: 8}

// isOverloaded reports whether err means that the API server was too busy.
func isOverloaded(err error) bool {
	return apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err) || apierrors.IsTooManyRequests(err)
}

// reportHealthy sets all conditions of a new node to True.
func (l *loop) reportHealthy(ctx context.Context, n *node) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := map[int]bool{}
	for i := range n.healthy {
		all[i] = true
	}
	// When thousands of nodes join at once, some writes time out in the API server.
	if err := retry.OnError(joinBackoff, isOverloaded, func() error { return l.writeConditions(ctx, n.name, all) }); err != nil {
		return err
	}
	for i := range n.healthy {
		n.healthy[i] = true
		l.tracker.want(nodeRule{n.name, i}, false)
	}
	return nil
}

func (l *loop) writeConditions(ctx context.Context, name string, healthy map[int]bool) error {
	type condition struct {
		Type               string                 `json:"type"`
		Status             corev1.ConditionStatus `json:"status"`
		Reason             string                 `json:"reason"`
		Message            string                 `json:"message"`
		LastTransitionTime metav1.Time            `json:"lastTransitionTime"`
	}
	var conditions []condition
	for rule, yes := range healthy {
		c := condition{Type: conditionType(rule), Status: corev1.ConditionFalse, Reason: "Bench", Message: "set by the benchmark", LastTransitionTime: metav1.Now()}
		if yes {
			c.Status = corev1.ConditionTrue
		}
		conditions = append(conditions, c)
	}
	patch, err := json.Marshal(map[string]any{"status": map[string]any{"conditions": conditions}})
	if err != nil {
		return err
	}
	_, err = l.cluster.Clients.CoreV1().Nodes().Patch(ctx, name, types.StrategicMergePatchType, patch, metav1.PatchOptions{FieldManager: "bench"}, "status")
	return err
}

// writeTaints patches the node's taints. This is the only work that the bare loop does.
func (l *loop) writeTaints(ctx context.Context, n *node) error {
	taints := []corev1.Taint{}
	for rule, healthy := range n.healthy {
		if !healthy {
			taints = append(taints, corev1.Taint{Key: taintKey(rule), Value: "pending", Effect: corev1.TaintEffectNoSchedule})
		}
	}
	patch, err := json.Marshal([]map[string]any{{"op": "add", "path": "/spec/taints", "value": taints}})
	if err != nil {
		return err
	}
	_, err = l.cluster.Clients.CoreV1().Nodes().Patch(ctx, n.name, types.JSONPatchType, patch, metav1.PatchOptions{FieldManager: "bench"})
	return err
}

// forEachNode calls do for every node, with as many workers as the controller uses.
func forEachNode(nodes []*node, do func(*node) error) error {
	errs := make([]error, ground.Workers)
	var next atomic.Int64
	var wg sync.WaitGroup
	for w := range ground.Workers {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(nodes)); i = next.Add(1) - 1 {
				errs[w] = errors.Join(errs[w], do(nodes[i]))
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// runAtMaxRate changes conditions as fast as the workers can, and returns the changes per second.
func (l *loop) runAtMaxRate(ctx context.Context, span time.Duration) (float64, error) {
	start := time.Now()
	before := l.changes.Load()
	for time.Since(start) < span {
		some := l.nodes
		if len(some) > 10*ground.Workers {
			first := rand.IntN(len(some) - 10*ground.Workers)
			some = some[first : first+10*ground.Workers]
		}
		if err := forEachNode(some, func(n *node) error { return l.toggleCondition(ctx, n, rand.IntN(l.rules)) }); err != nil {
			return 0, err
		}
	}
	return float64(l.changes.Load()-before) / time.Since(start).Seconds(), nil
}

// runAtRate makes rate condition changes per second, regardless of how long each takes. It cycles through the nodes in
// a random order, so that a node settles before its next change. It returns the number of changes that the inFlight
// limit delayed. If retry is set, each change is retried until it succeeds.
func (l *loop) runAtRate(ctx context.Context, rate float64, span time.Duration, retry bool) (late int, err error) {
	var wg sync.WaitGroup
	slots := make(chan struct{}, inFlight)
	errs := make(chan error, inFlight)
	order := rand.Perm(len(l.nodes))
	tick := time.NewTicker(time.Duration(float64(time.Second) / rate))
	defer tick.Stop()
	for i, end := 0, time.Now().Add(span); time.Now().Before(end); i++ {
		select {
		case <-ctx.Done():
			return late, ctx.Err()
		case <-tick.C:
		}
		select {
		case slots <- struct{}{}:
		default:
			late++
			slots <- struct{}{}
		}
		n, rule := l.nodes[order[i%len(order)]], rand.IntN(l.rules)
		wg.Go(func() {
			defer func() { <-slots }()
			err := l.toggleCondition(ctx, n, rule)
			for retry && err != nil && ground.Wait(ctx, 200*time.Millisecond) == nil {
				err = l.toggleCondition(ctx, n, rule)
			}
			if err != nil {
				select {
				case errs <- err:
				default:
				}
			}
		})
	}
	wg.Wait()
	close(errs)
	return late, <-errs
}

// verifyTaints lists the controlled nodes without a cache and checks that their taints match their conditions.
func (b *bench) verifyTaints(ctx context.Context) error {
	list, err := b.cluster.Clients.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: poolLabel + "=" + controlled})
	if err != nil {
		return err
	}
	have := map[string][]string{}
	for _, n := range list.Items {
		keys := []string{}
		for _, taint := range n.Spec.Taints {
			if strings.HasPrefix(taint.Key, taintPrefix) {
				keys = append(keys, taint.Key)
			}
		}
		slices.Sort(keys)
		have[n.Name] = keys
	}
	var errs []error
	for _, n := range b.controllerLoop.nodes {
		want := []string{}
		for rule, healthy := range n.healthy {
			if !healthy {
				want = append(want, taintKey(rule))
			}
		}
		if !slices.Equal(have[n.name], want) {
			errs = append(errs, fmt.Errorf("node %s has taints %v, want %v", n.name, have[n.name], want))
		}
	}
	if len(errs) > 5 {
		errs = append(errs[:5], fmt.Errorf("and %d more", len(errs)-5))
	}
	return errors.Join(errs...)
}
