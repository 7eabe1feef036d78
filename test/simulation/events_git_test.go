package simulation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// gitEvents create Fettle's objects again.
var gitEvents = []event{(*world).restore, (*world).restore, (*world).replaceObject, (*world).replaceObject, (*world).expireHistory}

// commit stores a manifest in Git and applies it.
func (w *world) commit(manifest string) {
	object := w.parse(manifest)
	if w.git[object.GetName()] != "" {
		w.patch(object, "%s", manifest)
	}
	w.git[object.GetName()] = manifest
	w.create(manifest)
}

// syncGit creates the objects in Git that the cluster lacks.
func (w *world) syncGit() {
	for _, name := range slices.Sorted(maps.Keys(w.git)) {
		w.create(w.git[name])
	}
}

// replaceObject does what kubectl replace --force does.
func (w *world) replaceObject(d dice) {
	names := []string{repairPolicy.Name, "careful"}
	for _, r := range w.rollouts {
		names = append(names, r.name, r.name, r.name)
	}
	for _, m := range w.maintenances() {
		if w.git[m.Name] != "" && m.Finished() && !m.Spec.Cancelled {
			names = append(names, m.Name)
		}
	}
	object := w.parse(w.git[pick(d, names...)])
	w.checker.Note("", "%s %s is replaced", object.GetKind(), object.GetName())
	w.remove(object)
	var recreate func()
	recreate = func() {
		if err := w.Get(w.t.Context(), client.ObjectKeyFromObject(object), object); err == nil && object.GetDeletionTimestamp() != nil {
			w.after(0, recreate)
			return
		}
		w.syncGit()
	}
	recreate()
}

// restore replaces Fettle's objects with copies that have neither status nor UID. The Nodes stay. The copies of the Maintenances
// in Git may be some minutes old, and Hosts and HostWorks are kept, restored or lost.
func (w *world) restore(d dice) {
	older := w.maintenances()
	hosts := pick(d, "kept", "restored", "lost")
	age := pick(d, 0, d.between(time.Minute, 8*time.Minute))
	w.after(age, func() {
		w.checker.Note("", "restore with requests that are %s old; Hosts and HostWorks are %s", age, hosts)
		w.withoutController(func() {
			for _, object := range memapi.Stored[client.Object](w.API) {
				switch o := object.(type) {
				case *fettlev1alpha1.Maintenance:
					w.restoreObject(olderCopy(o, older))
				case *fettlev1alpha1.FleetPolicy, *fettlev1alpha1.RepairPolicy, *fettlev1alpha1.Operation, *fettlev1alpha1.Silence,
					*nodewrightv1alpha1.DeploymentPolicy, *nodewrightv1alpha1.NodeWright:
					w.restoreObject(o)
				case *fettlev1alpha1.Host, *fettlev1alpha1.HostWork:
					switch hosts {
					case "restored":
						w.restoreObject(o)
					case "lost":
						w.erase(o)
					}
				}
			}
			time.Sleep(d.between(time.Second, time.Minute))
		})
	})
}

// olderCopy returns the copy of a request in a backup, unless a person has changed it since.
func olderCopy(m *fettlev1alpha1.Maintenance, backup []*fettlev1alpha1.Maintenance) *fettlev1alpha1.Maintenance {
	for _, old := range backup {
		if old.UID == m.UID && old.Generation == m.Generation && m.Spec.Repair == nil {
			return old
		}
	}
	return m
}

func (w *world) restoreObject(object client.Object) {
	w.erase(object)
	if object.GetDeletionTimestamp() == nil {
		restored := clone(object)
		restored.SetResourceVersion("")
		must.NoError(w.t, w.Create(w.t.Context(), restored))
	}
}

// expireHistory gives Fettle reasons to delete finished requests, and then syncs. It fills the history of a node, and lets a day
// pass. The controller is down for that day, which saves CPU time.
func (w *world) expireHistory(d dice) {
	if finished := slices.DeleteFunc(w.maintenances(), func(m *fettlev1alpha1.Maintenance) bool { return !m.Finished() }); len(finished) > 0 {
		node := pick(d, finished...).Spec.NodeName
		for range 20 {
			w.create(fmt.Sprintf(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {generateName: filler-},
  spec: {nodeName: %s, reason: simulated, cancelled: true, steps: [%s]}}`, node, rebootStep))
		}
	}
	w.after(2*time.Minute, w.syncGit)
	if len(memapi.Stored[*fettlev1alpha1.Operation](w.API)) == 0 {
		return
	}
	w.after(d.between(10*time.Minute, 20*time.Minute), func() {
		w.withoutController(func() {
			w.restHeartbeats(true)
			w.postpone(25 * time.Hour)
			time.Sleep(25 * time.Hour)
			w.restHeartbeats(false)
		})
		w.after(2*time.Minute, w.syncGit)
	})
}
