package scenarios

import (
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/test/must"
)

// anyNode returns the name of a random existing node, or "" if there is none.
func (m *model) anyNode() string {
	if len(m.nodes) == 0 {
		return ""
	}
	return pick(m, slices.Sorted(maps.Keys(m.nodes)))
}

func (m *model) createNode() bool {
	name := fmt.Sprintf("n%d", m.rand.IntN(modelNodes))
	if m.nodes[name] != nil {
		return false
	}
	pool := pick(m, modelPools)
	n := &corev1.Node{Name: name, Labels: map[string]string{"pool": pool}}
	initial := newNodeState()
	if m.chance(30) { // a taint that the kubelet registers with
		taint := corev1.Taint{Key: pick(m, modelKeys), Effect: pick(m, effects[:3]), Value: "registered"}
		n.Spec.Taints = []corev1.Taint{taint}
		initial.taints[taint.Key+":"+string(taint.Effect)] = taint.Value
	}
	m.admit(n)
	must.NoError(m.t, m.Create(m.t.Context(), n))
	m.nodes[name] = newNodeOracle(nodeView{pool: pool}, initialStates(initial, pool, m.seen))
	return m.logStep("node %s joins pool %s with taints %v", name, pool, n.Spec.Taints)
}

// admit taints a new node as the webhook does.
func (m *model) admit(n *corev1.Node) {
	var compiled []*taints.Rule
	for _, r := range m.rules {
		one, err := taints.Compile(r)
		must.NoError(m.t, err)
		compiled = append(compiled, one)
	}
	if decision := taints.ForNewNode(n, taints.NewRules(compiled...)); decision.TaintsChanged {
		n.Spec.Taints = decision.Taints
		n.Annotations = map[string]string{taints.RecordAnnotation: *decision.Annotations[taints.RecordAnnotation]}
		m.covered.taintedAtCreation++
	}
}

func (m *model) deleteNode() bool {
	name := m.anyNode()
	if name == "" {
		return false
	}
	must.NoError(m.t, m.Delete(m.t.Context(), &corev1.Node{Name: name}))
	delete(m.nodes, name)
	return m.logStep("node %s is deleted", name)
}

func (m *model) relabel() bool {
	name := m.anyNode()
	if name == "" {
		return false
	}
	b, pool := m.nodes[name], pick(m, modelPools)
	m.patch(m.t, &corev1.Node{Name: name}, fmt.Sprintf(`{"metadata":{"labels":{"pool":%q}}}`, pool))
	b.update(pool, b.now.statuses)
	return m.logStep("node %s moves to pool %s", name, pool)
}

// reboot gives a node a new boot ID. Its conditions stay valid, because they have no heartbeats that could show them to
// be from the previous boot.
func (m *model) reboot() bool {
	name := m.anyNode()
	if name == "" {
		return false
	}
	m.boots++
	boot := fmt.Sprintf("boot-%d", m.boots)
	m.reportBoot(m.t, m.node(m.t, name), boot)
	m.nodes[name].reboot(boot)
	return m.logStep("node %s boots: %s", name, boot)
}

// toggleGate creates or deletes the object that rules require.
func (m *model) toggleGate() bool {
	gate := &corev1.ConfigMap{Namespace: metav1.NamespaceDefault, Name: modelGate}
	if m.gate = !m.gate; m.gate {
		must.NoError(m.t, m.Create(m.t.Context(), gate))
	} else {
		must.NoError(m.t, m.Delete(m.t.Context(), gate))
	}
	m.gates[m.gate] = true
	return m.logStep("object %s exists: %v", modelGate, m.gate)
}

func (m *model) changeCondition() bool {
	name := m.anyNode()
	return name != "" && m.setConditionOf(name)
}

func (m *model) setConditionOf(name string) bool {
	b, conditionType, status := m.nodes[name], pick(m, modelTypes), pick(m, statuses)
	m.setCondition(m.t, name, conditionType, status)
	next := maps.Clone(b.now.statuses)
	if next == nil {
		next = map[string]corev1.ConditionStatus{}
	}
	next[conditionType] = status
	b.update(b.now.pool, next)
	return m.logStep("node %s reports %s=%s", name, conditionType, status)
}

func (m *model) dropCondition() bool {
	name := m.anyNode()
	if name == "" || len(m.nodes[name].now.statuses) == 0 {
		return false
	}
	b := m.nodes[name]
	conditionType := pick(m, slices.Sorted(maps.Keys(b.now.statuses)))
	patch := fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"$patch":"delete"}]}}`, conditionType)
	m.patch(m.t, &corev1.Node{Name: name}, patch, "status")
	next := maps.Clone(b.now.statuses)
	delete(next, conditionType)
	b.update(b.now.pool, next)
	return m.logStep("node %s no longer has %s", name, conditionType)
}

// raceTaintEdit changes a condition, and edits the taints of the same node while the controller reacts.
func (m *model) raceTaintEdit() bool {
	name := m.anyNode()
	if name == "" {
		return false
	}
	m.setConditionOf(name)
	time.Sleep(time.Duration(m.rand.IntN(20)) * time.Millisecond)
	if m.chance(50) {
		return m.addTaintTo(name)
	}
	return m.dropTaintOf(name)
}

func (m *model) addTaint() bool {
	name := m.anyNode()
	return name != "" && m.addTaintTo(name)
}

func (m *model) addTaintTo(name string) bool {
	taint := corev1.Taint{Key: pick(m, append([]string{"foreign.example.com/x"}, modelKeys...)), Effect: pick(m, effects[:3]), Value: "by-hand"}
	id := taint.Key + ":" + string(taint.Effect)
	return m.editTaints(name, "adds", id, func(n *corev1.Node) {
		if !slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.MatchTaint(&taint) }) {
			n.Spec.Taints = append(n.Spec.Taints, taint)
		}
	}, func(taints map[string]string) {
		if _, there := taints[id]; !there {
			taints[id] = taint.Value
		}
	})
}

func (m *model) dropTaint() bool {
	name := m.anyNode()
	return name != "" && m.dropTaintOf(name)
}

func (m *model) dropTaintOf(name string) bool {
	taint := corev1.Taint{Key: pick(m, append([]string{"foreign.example.com/x"}, modelKeys...)), Effect: pick(m, effects)}
	id := taint.Key + ":" + string(taint.Effect)
	return m.editTaints(name, "removes", id, func(n *corev1.Node) {
		n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.MatchTaint(&taint) })
	}, func(taints map[string]string) { delete(taints, id) })
}

// editTaints changes the taints of a node, as a user would.
func (m *model) editTaints(name, what, id string, edit func(*corev1.Node), expect func(map[string]string)) bool {
	for {
		n := m.node(m.t, name)
		edit(n)
		err := m.Update(m.t.Context(), n)
		if apierrors.IsConflict(err) {
			continue
		}
		must.NoError(m.t, err)
		break
	}
	b := m.nodes[name]
	b.expandStates(m.seen, m.gates)
	b.applyEdit(expect)
	return m.logStep("a user %s taint %s of node %s", what, id, name)
}
