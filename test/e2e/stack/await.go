package stack

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Holds polls check for the given duration and returns its first error.
func Holds(ctx context.Context, during time.Duration, check func(context.Context) error) error {
	end := time.NewTimer(during)
	defer end.Stop()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		if err := check(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-end.C:
			return nil
		case <-tick.C:
		}
	}
}

// GetNode reads a Node from the API server.
func (s *Stack) GetNode(ctx context.Context, name string) (*corev1.Node, error) {
	var node corev1.Node
	if err := s.Client.Get(ctx, client.ObjectKey{Name: name}, &node); err != nil {
		return nil, err
	}
	return &node, nil
}

// ByAge returns the nodes oldest first, which is the order of a rollout.
func (s *Stack) ByAge(ctx context.Context) ([]*Node, error) {
	var list corev1.NodeList
	if err := s.Client.List(ctx, &list); err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	slices.SortFunc(list.Items, func(a, b corev1.Node) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	var nodes []*Node
	for i := range list.Items {
		nodes = append(nodes, s.Node(list.Items[i].Name))
	}
	return nodes, nil
}

// TakesPods returns a check that the node is schedulable, or that it is cordoned if want is false.
func (s *Stack) TakesPods(node string, want bool) func(context.Context) error {
	return func(ctx context.Context) error {
		n, err := s.GetNode(ctx, node)
		if err != nil {
			return err
		}
		if n.Spec.Unschedulable == want {
			return fmt.Errorf("node %s is schedulable: %t, want %t", node, !n.Spec.Unschedulable, want)
		}
		return nil
	}
}

// GetHost reads a Host from the API server.
func (s *Stack) GetHost(ctx context.Context, name string) (*fettlev1alpha1.Host, error) {
	var host fettlev1alpha1.Host
	if err := s.Client.Get(ctx, client.ObjectKey{Name: name}, &host); err != nil {
		return nil, err
	}
	return &host, nil
}

// Says returns a check that the node's condition has the status and, if one is given, the reason.
func (s *Stack) Says(node, condition string, status corev1.ConditionStatus, reason string) func(context.Context) error {
	return func(ctx context.Context) error {
		n, err := s.GetNode(ctx, node)
		if err != nil {
			return err
		}
		got := FindCondition(n, condition)
		if got == nil {
			return fmt.Errorf("node %s has no condition %s", node, condition)
		}
		if got.Status != status || (reason != "" && got.Reason != reason) {
			return fmt.Errorf("node %s: %s is %s %s (%s), want %s %s", node, condition, got.Status, got.Reason, got.Message, status, reason)
		}
		return nil
	}
}

// Tainted returns a check that the node has the taint, or that it does not if want is false.
func (s *Stack) Tainted(node, key string, want bool) func(context.Context) error {
	return func(ctx context.Context) error {
		n, err := s.GetNode(ctx, node)
		if err != nil {
			return err
		}
		has := slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == key })
		if has != want {
			return fmt.Errorf("node %s has taint %s: %t, want %t (%v)", node, key, has, want, n.Spec.Taints)
		}
		return nil
	}
}

// HostReady returns a check that the Host's Ready condition has the status and the reason.
func (s *Stack) HostReady(name string, status metav1.ConditionStatus, reason string) func(context.Context) error {
	return func(ctx context.Context) error {
		host, err := s.GetHost(ctx, name)
		if err != nil {
			return err
		}
		for _, c := range host.Status.Conditions {
			if c.Type == fettlev1alpha1.HostReady {
				if c.Status == status && c.Reason == reason {
					return nil
				}
				return fmt.Errorf("host %s: Ready is %s %s, want %s %s", name, c.Status, c.Reason, status, reason)
			}
		}
		return fmt.Errorf("host %s has no condition Ready", name)
	}
}

// FindCondition returns the node's condition of that type, or nil.
func FindCondition(node *corev1.Node, name string) *corev1.NodeCondition {
	for i := range node.Status.Conditions {
		if string(node.Status.Conditions[i].Type) == name {
			return &node.Status.Conditions[i]
		}
	}
	return nil
}
