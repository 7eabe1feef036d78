package nodemeta

import (
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func conditionTypes(n *corev1.Node) []string {
	var all []string
	for _, c := range n.Status.Conditions {
		all = append(all, string(c.Type))
	}
	slices.Sort(all)
	return all
}

func TestMaintenanceCordonAndConditions(t *testing.T) {
	n, forM := node(nil), &Maintenance{Cordon: "m"}
	for _, tc := range []struct {
		name       string
		want       Desired
		cordoned   bool
		conditions []string
	}{
		{"admitted", Desired{Maintenance: forM, Disruption: &Disruption{Active: true}}, true, nil},
		{"draining", Desired{Maintenance: forM, Disruption: &Disruption{Active: true, Draining: true}}, true, []string{DrainInProgress, MaintenanceInProgress}},
		{"drained", Desired{Maintenance: forM, Disruption: &Disruption{Active: true, Drained: true}}, true, []string{Drained, MaintenanceInProgress}},
		{"the desired state is unknown", Desired{}, true, []string{Drained, MaintenanceInProgress}},
		{"quarantined", Desired{Maintenance: &Maintenance{Cordon: "m", Quarantine: "why"}, Disruption: &Disruption{}}, true, []string{fettlev1alpha1.ConditionQuarantined}},
		{"released", Desired{Maintenance: &Maintenance{}, Disruption: &Disruption{}}, false, nil},
	} {
		n, _ = decideAndApply(t, n, tc.want, settings)
		if got := conditionTypes(n); CordonedFor(n, "m") != tc.cordoned || !slices.Equal(got, tc.conditions) || hasSign(n) {
			t.Errorf("%s: cordoned %t, annotations %v, conditions %v", tc.name, n.Spec.Unschedulable, n.Annotations, got)
		}
	}
	if n.Spec.Unschedulable || len(n.Annotations) > 0 {
		t.Errorf("at the end: cordoned %t, annotations %v", n.Spec.Unschedulable, n.Annotations)
	}
}

func TestMaintenanceLeavesWhatOthersSet(t *testing.T) {
	n := cordoned(node(nil))
	n.Status.Conditions = []corev1.NodeCondition{{Type: MaintenanceInProgress, Status: corev1.ConditionTrue, Reason: "AdminRequested"}}
	n, _ = decideAndApply(t, n, Desired{Maintenance: &Maintenance{Cordon: "m"}, Disruption: &Disruption{Active: true, Drained: true}}, settings)
	n, _ = decideAndApply(t, n, Desired{Maintenance: &Maintenance{}, Disruption: &Disruption{}}, settings)
	if !n.Spec.Unschedulable || !hasSign(n) || len(n.Status.Conditions) != 1 {
		t.Errorf("cordoned %t, conditions %v", n.Spec.Unschedulable, n.Status.Conditions)
	}
}

func TestMaintenanceAndRolloutShareTheCordon(t *testing.T) {
	for name, between := range map[string]Desired{
		"the rollout ends first":     {NodeWrights: []NodeWright{complete("w")}, Maintenance: &Maintenance{Cordon: "m"}},
		"the Maintenance ends first": {NodeWrights: []NodeWright{failed("w")}, Maintenance: &Maintenance{}},
		"Maintenances are not known": {NodeWrights: []NodeWright{complete("w")}},
	} {
		n, _ := decideAndApply(t, node(nil), Desired{NodeWrights: []NodeWright{failed("w")}, Maintenance: &Maintenance{Cordon: "m"}}, settings)
		if n, _ = decideAndApply(t, n, between, settings); !n.Spec.Unschedulable {
			t.Errorf("%s: the node was uncordoned early", name)
		}
		if n, _ = decideAndApply(t, n, Desired{NodeWrights: []NodeWright{complete("w")}, Maintenance: &Maintenance{}}, settings); n.Spec.Unschedulable {
			t.Errorf("%s: the node stays cordoned", name)
		}
	}
}

func TestOptOutLabelsAreRestored(t *testing.T) {
	type labels = map[string]string
	for name, tc := range map[string]struct{ before, meanwhile, want labels }{
		"it was absent":             {},
		"it had another value":      {before: labels{"managed": "true"}, want: labels{"managed": "true"}},
		"it was empty":              {before: labels{"managed": ""}, want: labels{"managed": ""}},
		"it already had the value":  {before: labels{"managed": "false"}, want: labels{"managed": "false"}},
		"another client changed it": {before: labels{"managed": "true"}, meanwhile: labels{"managed": "mine"}, want: labels{"managed": "mine"}},
	} {
		n, optOut := node(nil), labels{"managed": "false"}
		n.Labels = tc.before
		active := Desired{Disruption: &Disruption{Active: true, Labels: optOut}}
		if n, _ = decideAndApply(t, n, active, settings); !maps.Equal(n.Labels, optOut) {
			t.Errorf("%s: the labels are %v during the work", name, n.Labels)
		}
		maps.Copy(n.Labels, tc.meanwhile)
		n, _ = decideAndApply(t, n, active, settings)
		if n, _ = decideAndApply(t, n, Desired{Disruption: &Disruption{Labels: optOut}}, settings); !maps.Equal(n.Labels, tc.want) || len(n.Annotations) > 0 {
			t.Errorf("%s: labels %v, want %v; annotations %v", name, n.Labels, tc.want, n.Annotations)
		}
	}
}

func TestMalformedOptOutRecordIsDropped(t *testing.T) {
	n := node(map[string]string{OptOutRecord: "["})
	n.Labels = map[string]string{"managed": "false"}
	if n, _ = decideAndApply(t, n, Desired{Disruption: &Disruption{}}, settings); len(n.Labels) != 1 || len(n.Annotations) > 0 {
		t.Errorf("labels %v, annotations %v", n.Labels, n.Annotations)
	}
}
