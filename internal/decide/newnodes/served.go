package newnodes

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// IsStarting reports whether Fettle or Karpenter still waits for a node to take its first pods. A node can also run pods without
// ever being initialized, so that counts only while it is young.
func IsStarting(node *corev1.Node, now time.Time) bool {
	keptEmpty := nodemeta.NeverServed(node) && len(node.Spec.Taints) > 0
	return keptEmpty || nodemeta.IsUninitialized(node) && now.Sub(node.CreationTimestamp.Time) < nodemeta.StartupTime
}

// Service is the input of FirstServed.
type Service struct {
	// Before is the stored node, and After the node with the pending change.
	Before, After capacity.Node
	// Host may be nil.
	Host *fettlev1alpha1.Host
	// Joined is true if this leader saw the node join.
	Joined   bool
	Settings nodemeta.Settings
}

// FirstServed returns the new value of nodemeta.FirstServedAnnotation, or "" if it needs no change. In doubt, a node has served.
func (s Service) FirstServed(now time.Time) string {
	node := s.Before.Node
	switch {
	case nodemeta.NeverServed(node):
		if s.Before.TakesPods() || s.After.TakesPods() || s.hasRejoined() {
			return now.UTC().Format(time.RFC3339)
		}
	case s.hasHistory(now):
	case s.Joined && s.Settings.RepellingTaint(s.After.Node) != "",
		nodemeta.IsUninitialized(node) && s.Settings.RepellingTaint(node) != "": // it joined while there was no leader
		return nodemeta.NeverServedValue(node)
	}
	return ""
}

// hasHistory reports whether a node may have taken pods.
func (s Service) hasHistory(now time.Time) bool {
	n := s.Before
	recorded := n.Annotations[nodemeta.FirstServedAnnotation] != "" || n.Annotations[capacity.LogAnnotation] != ""
	isOld := now.Sub(n.CreationTimestamp.Time) >= nodemeta.StartupTime || s.hasRejoined()
	return n.Served || recorded || isOld
}

// hasRejoined reports whether the agent is much older than the Node. A kubelet that registers again can still have its pods.
func (s Service) hasRejoined() bool {
	if !hoststatus.BelongsTo(s.Host, s.Before.Node) || s.Host.Status.Agent == nil {
		return false
	}
	started := s.Host.Status.Agent.StartedAt
	return !started.IsZero() && s.Before.CreationTimestamp.Sub(started.Time) > nodemeta.StartupTime
}
