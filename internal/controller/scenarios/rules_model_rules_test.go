package scenarios

import (
	"cmp"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

func (m *model) randomSpec() readinessv1alpha1.NodeReadinessRuleSpec {
	spec := readinessv1alpha1.NodeReadinessRuleSpec{
		NodeSelector:    readinessv1alpha1.NodeSelector{MatchLabels: map[string]readinessv1alpha1.LabelValue{"pool": readinessv1alpha1.LabelValue(pick(m, modelPools))}},
		EnforcementMode: readinessv1alpha1.EnforcementModeContinuous,
		Taint:           m.randomTaint(),
		AllowEviction:   m.chance(50),
		DryRun:          m.chance(7),
		Suspend:         m.chance(7),
		TaintNewNodes:   m.chance(60),
	}
	if m.chance(30) {
		spec.NodeSelector = readinessv1alpha1.NodeSelector{MatchExpressions: []readinessv1alpha1.NodeSelectorRequirement{{Key: "pool", Operator: metav1.LabelSelectorOpExists}}}
	}
	if m.chance(25) {
		spec.EnforcementMode = readinessv1alpha1.EnforcementModeBootstrapOnly
		spec.RegateOnReboot = m.chance(60)
	}
	if m.chance(20) {
		spec.Objects = []readinessv1alpha1.ObjectRequirement{{
			Name: modelGate, Object: &readinessv1alpha1.ReadyObject{APIVersion: "v1", Kind: "ConfigMap", Namespace: metav1.NamespaceDefault, Name: modelGate},
		}}
	}
	if m.chance(25) {
		if more := m.randomTaint(); more.Key != spec.Taint.Key {
			spec.Taints = []readinessv1alpha1.TaintSpec{more}
		}
	}
	bootstrap := spec.EnforcementMode == readinessv1alpha1.EnforcementModeBootstrapOnly
	for _, i := range m.rand.Perm(len(modelTypes))[:1+m.rand.IntN(2)] {
		c := readinessv1alpha1.ConditionRequirement{Type: modelTypes[i], RequiredStatus: pick(m, statuses)}
		if !bootstrap && m.chance(20) {
			c.DefaultStatus = pick(m, statuses)
		}
		if m.chance(15) {
			c.MaxAge = &metav1.Duration{Duration: modelAge}
		}
		if m.chance(20) {
			c.For = &readinessv1alpha1.Hold{Adding: &metav1.Duration{Duration: modelHold}, Removing: &metav1.Duration{Duration: modelHold}}
		}
		spec.Conditions = append(spec.Conditions, c)
	}
	if !bootstrap && m.chance(30) {
		spec.ConditionPolicy = readinessv1alpha1.ConditionPolicyAnyOf
	}
	if m.chance(15) {
		limit := intstr.FromInt32(m.rand.Int32N(4))
		if m.chance(50) {
			limit = intstr.FromString("50%")
		}
		spec.MaxTainted = &limit
	}
	return spec
}

func (m *model) randomTaint() readinessv1alpha1.TaintSpec {
	return readinessv1alpha1.TaintSpec{Key: pick(m, modelKeys), Effect: pick(m, effects), Value: pick(m, []string{"", "x", "y"})}
}

func (m *model) addRule() bool {
	name := fmt.Sprintf("rule-%d", m.rand.IntN(modelRules))
	if slices.ContainsFunc(m.rules, func(r *rule) bool { return r.Name == name }) {
		return false
	}
	r := &rule{Name: name, Spec: m.randomSpec()}
	must.NoError(m.t, m.Create(m.t.Context(), r))
	m.names[string(r.UID)] = name
	m.setRules(append(slices.Clone(m.rules), r))
	return m.logStep("%s is created: %s", name, specJSON(r.Spec))
}

func (m *model) editRule() bool {
	if len(m.rules) == 0 {
		return false
	}
	was := pick(m, m.rules)
	spec := m.randomSpec()
	if m.chance(60) { // most edits change a single field
		only := *was.Spec.DeepCopy()
		switch m.rand.IntN(4) {
		case 0:
			only.DryRun = !only.DryRun
		case 1:
			only.Suspend = !only.Suspend
		case 2:
			only.Taint, only.Taints = spec.Taint, nil
		case 3:
			only.NodeSelector = spec.NodeSelector
		}
		spec = only
	}
	var stored *rule
	for {
		stored = m.getRule(m.t, was.Name)
		stored.Spec = spec
		err := m.Update(m.t.Context(), stored)
		if apierrors.IsConflict(err) { // the controller wrote its status in the meantime
			continue
		}
		must.NoError(m.t, err)
		break
	}
	next := slices.DeleteFunc(slices.Clone(m.rules), func(r *rule) bool { return r.Name == was.Name })
	m.setRules(append(next, stored))
	return m.logStep("%s is edited: %s", was.Name, specJSON(spec))
}

func (m *model) deleteRule() bool {
	if len(m.rules) == 0 {
		return false
	}
	gone := pick(m, m.rules)
	must.NoError(m.t, m.Delete(m.t.Context(), gone.DeepCopy()))
	await.That(m.t, gone.Name+" is gone", func() bool {
		err := m.Get(m.t.Context(), client.ObjectKeyFromObject(gone), &rule{})
		return apierrors.IsNotFound(err)
	})
	m.setRules(slices.DeleteFunc(slices.Clone(m.rules), func(r *rule) bool { return r.Name == gone.Name }))
	return m.logStep("%s is deleted", gone.Name)
}

// setRules records the current rule set.
func (m *model) setRules(rules ruleSet) {
	slices.SortFunc(rules, func(a, b *rule) int { return cmp.Compare(a.Name, b.Name) })
	m.rules, m.seen = rules, append(m.seen, rules)
}
