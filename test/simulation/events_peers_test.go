package simulation

import (
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// peerEvents are the work of other controllers.
var peerEvents = []event{(*world).scaleDown, (*world).upgradeDriver, (*world).changeMIG, (*world).takePeerLease, (*world).upgradeKubelet}

// scaleDown plays an autoscaler. It sometimes ignores the opt-out, as it does for a spot interruption, and sometimes gives up.
func (w *world) scaleDown(d dice) {
	w.aim(d, func(m *machine) {
		taint := pick(d, promises.ScaleDownTaint, promises.KarpenterTaint)
		if d.oneIn(2) && w.node(m).Annotations[promises.OptOutAnnotations[taint]] == "true" {
			return
		}
		w.taint(m, taint, true)
		w.later(m, d.between(time.Minute, 10*time.Minute), func() {
			if d.oneIn(4) {
				w.taint(m, taint, false)
			} else {
				w.deleteNode(d, m)
			}
		})
	})
}

func (w *world) upgradeDriver(d dice) {
	w.showState(d, promises.DriverUpgradeLabel, "pod-restart-required", "upgrade-done")
}

func (w *world) changeMIG(d dice) { w.showState(d, promises.MIGStateLabel, "pending", "success") }

// showState plays a controller that shows its work in a label.
func (w *world) showState(d dice, key, working, done string) {
	w.aim(d, func(m *machine) {
		w.label(m, key, working)
		w.later(m, d.between(2*time.Minute, 20*time.Minute), func() { w.label(m, key, done) })
	})
}

// takePeerLease takes a node's medik8s Lease, unless it exists.
func (w *world) takePeerLease(d dice) {
	m := w.anyMachine(d)
	lease := &coordinationv1.Lease{
		Namespace: promises.PeerLeaseNamespace, Name: "node-" + m.name,
		Spec: coordinationv1.LeaseSpec{HolderIdentity: new("medik8s"), RenewTime: new(metav1.NowMicro()), LeaseDurationSeconds: new(int32(1e7))},
	}
	if w.Create(w.t.Context(), lease) != nil {
		return
	}
	w.checker.Note(m.name, "medik8s takes the Lease")
	w.after(d.between(2*time.Minute, 20*time.Minute), func() {
		w.checker.Note(m.name, "medik8s returns the Lease")
		w.remove(lease)
	})
}

// upgradeKubelet plays a tool that shows its work only by a cordon, and sometimes takes more than an hour.
func (w *world) upgradeKubelet(d dice) {
	m := w.anyMachine(d)
	if w.cordon(m) {
		w.later(m, d.between(5*time.Minute, 90*time.Minute), func() {
			if w.cordoned.Has(m.name) && !w.recovering.Load() {
				w.setCordon(m, false)
				w.cordoned.Delete(m.name)
			}
		})
	}
}
