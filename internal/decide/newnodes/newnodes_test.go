package newnodes

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

var runtimeTaint = corev1.Taint{Key: "nodewright.nvidia.com", Value: "runtime-required", Effect: corev1.TaintEffectNoSchedule}

func TestFirstServed(t *testing.T) {
	const never, served = "never:u", "2026-01-01T12:00:00Z"
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	type change = func(*Service)
	joined := func(s *Service) { s.Joined = true }
	ofKarpenter := func(s *Service) { s.Before.Labels = map[string]string{nodemeta.NodePoolLabel: "a"} }
	old := func(s *Service) { s.Before.CreationTimestamp.Time = now.Add(-time.Hour) }
	untainted := func(s *Service) { s.Before.Spec.Taints = nil }
	cordoned := func(s *Service) { s.Before.Spec.Unschedulable = true }
	has := func(key, value string) change {
		return func(s *Service) { s.Before.Annotations = map[string]string{key: value} }
	}
	recorded := has(nodemeta.FirstServedAnnotation, never)
	oldAgent := func(s *Service) {
		s.Host = &fettlev1alpha1.Host{}
		s.Host.Spec.NodeUID = "u"
		s.Host.Status.Agent = &fettlev1alpha1.HostAgent{}
		s.Host.Status.Agent.StartedAt.Time = now.Add(-time.Hour)
	}
	for name, c := range map[string]struct {
		changes []change
		want    string
	}{
		"joins with the taint":                 {[]change{joined}, never},
		"joins without a taint":                {[]change{joined, untainted, cordoned}, ""},
		"is there at an upgrade":               {nil, ""},
		"Karpenter's, during a leader change":  {[]change{ofKarpenter}, never},
		"Karpenter's, from before an upgrade":  {[]change{ofKarpenter, old}, ""},
		"has had an outage":                    {[]change{ofKarpenter, has(capacity.LogAnnotation, "{}")}, ""},
		"is restored from a backup":            {[]change{joined, has(nodemeta.FirstServedAnnotation, "never:other")}, ""},
		"registers again":                      {[]change{joined, oldAgent}, ""},
		"turns out to have registered again":   {[]change{recorded, oldAgent}, served},
		"stays tainted for long":               {[]change{recorded, old}, ""},
		"loses the taint while it is cordoned": {[]change{recorded, untainted, cordoned}, ""},
		"loses the taint":                      {[]change{recorded, untainted}, served},
	} {
		node := &corev1.Node{UID: "u", CreationTimestamp: metav1.NewTime(now)}
		node.Spec.Taints = []corev1.Taint{runtimeTaint}
		node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
		n := capacity.Node{Node: node, Rules: taints.NewRules()}
		s := Service{Before: n, After: n, Settings: nodemeta.Settings{Runtime: runtimeTaint}}
		for _, apply := range c.changes {
			apply(&s)
		}
		if got := s.FirstServed(now); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAdviceKeepsOtherStartupTaints(t *testing.T) {
	otherEffect := corev1.Taint{Key: runtimeTaint.Key, Effect: corev1.TaintEffectNoExecute}
	if got := MissingStartupTaint("a", []corev1.Taint{otherEffect}, runtimeTaint); !strings.Contains(got, `startupTaints/-","value":{"key"`) {
		t.Errorf("the advice does not append the taint: %q", got)
	}
}
