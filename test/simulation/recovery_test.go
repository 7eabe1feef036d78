package simulation

import (
	"maps"
	"slices"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// recoveryTime, and as much again per four nodes, is how long the remaining work may take once nothing is in its way.
// Each open request adds requestTime, because those of one node run in turn, and a provider can use all of its timeout.
const recoveryTime, requestTime = time.Hour, 30 * time.Minute

// recoverCluster removes every obstacle with the documented commands. All work must then end, and all nodes return to service.
func (w *world) recoverCluster() {
	w.checker.Note("", "people repair everything")
	w.recovering.Store(true)
	w.postpone(-time.Hour) // events end now
	w.edit(fleetPolicy, "spec: {windows: null, freezes: null}")
	for name := range w.cordoned {
		w.setCordon(w.machines[name], false)
	}
	for _, budget := range memapi.Stored[*policyv1.PodDisruptionBudget](w.API) { // the last node's pods have nowhere to go
		w.remove(budget)
	}
	limit := recoveryTime + recoveryTime*time.Duration(len(w.machines))/4
	for _, m := range memapi.Stored[*fettlev1alpha1.Maintenance](w.API) {
		if m.Spec.Repair == nil && !m.Finished() {
			limit += requestTime
		}
	}
	for passed := time.Duration(0); passed < limit; passed += time.Minute {
		for _, m := range w.machines {
			m.treat(byPerson, promises.Source{}, "")
		}
		w.releaseNodes(w.dice)
		if passed == time.Minute || passed == 30*time.Minute { // by then, an earlier timeout has shown
			w.fixRollouts()
		}
		w.pass(time.Minute)
		if w.checker.Unfinished() == "" {
			return
		}
	}
	w.checker.Observe(promises.End{})
}

// fixRollouts gives each rollout that has failed or may fail a good version with a containerSHA.
func (w *world) fixRollouts() {
	for _, r := range w.rollouts {
		nw := r.object()
		must.NoError(w.t, client.IgnoreNotFound(w.Get(w.t.Context(), client.ObjectKeyFromObject(nw), nw)))
		troubled := func(c metav1.Condition) bool {
			return c.Status == metav1.ConditionTrue && (c.Type == "Halted" || c.Type == "NodesFailed")
		}
		stale := slices.ContainsFunc(slices.Collect(maps.Values(w.machines)), func(m *machine) bool { return m.staleRegistry })
		if r.effect != goodPackage || stale && !r.pinned || slices.ContainsFunc(nw.Status.Conditions, troubled) {
			r.pinned = true
			w.publish(r, goodPackage)
		}
	}
}
