package simulation

import (
	"time"

	"github.com/fettle-dev/fettle/test/simulation/promises"
)

const providerStep = "{provider: {label: " + promises.ProviderLabel + ", value: XID}, timeout: 25m}"

// runProvider answers each new label of a provider step.
func (w *world) runProvider() {
	for _, n := range w.nodes() {
		m := w.machines[n.Name]
		labeled := n.Labels[promises.ProviderLabel] != ""
		if labeled && !m.reported {
			w.answerReport(m)
		}
		m.reported = labeled
	}
}

// answerReport repairs a machine, replaces it, rejects the request or ignores it.
func (w *world) answerReport(m *machine) {
	removeLabel := func() { w.edit(w.node(m), "metadata: {labels: {%s: null}}", promises.ProviderLabel) }
	repair := func(downtime time.Duration) {
		m.addFault(promises.Dead, fault{cure: byPerson})
		w.endStuckPods(m)
		w.later(m, downtime, func() { m.treat(byPerson, promises.Source{}, "") })
	}
	switch answer := pick(m.dice, "repair", "repair", "repair", "delete", "reject", "ignore"); {
	case w.calm:
		removeLabel()
		repair(15 * time.Minute)
	case answer == "repair", w.recovering.Load():
		downtime := pick(m.dice, 2*time.Minute, 15*time.Minute, 30*time.Minute)
		w.later(m, pick(m.dice, 0, downtime), removeLabel)
		repair(downtime)
	case answer == "delete":
		w.later(m, time.Minute, func() { w.deleteNode(m.dice, m) })
	case answer == "reject":
		removeLabel()
	}
}

func (w *world) requestProvider(d dice) { w.request(d, w.anyMachine(d), providerStep) }

// reportTwoInTurn breaks a second node while the provider has the first.
func (w *world) reportTwoInTurn(dice) {
	w.breakGPUs(0)
	w.pass(2 * time.Minute)
	w.breakGPUs(1)
	w.pass(10 * time.Minute)
}
