package repair

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// backUp returns a function that replaces the node's Maintenances with their present metadata and spec. It also removes the HostWork
// and the Node's records, so that only the backup and the host remain.
func (m machine) backUp() (restore func()) {
	name := m.node.Name
	saved, err := m.maintenancesOf(m.t.Context(), name)
	must.NoError(m.t, err)
	return func() {
		m.KillController()
		m.kubectl("annotate", "node", name, fettlev1alpha1.MaintenanceRecordsAnnotation+"-")
		m.kubectl("delete", "hostwork", name, "--ignore-not-found")
		for _, was := range saved {
			m.kubectl("patch", "maintenance", was.Name, "--type=merge", `--patch={"metadata":{"finalizers":null}}`)
			m.kubectl("delete", "maintenance", was.Name)
			meta := metav1.ObjectMeta{Name: was.Name, Annotations: was.Annotations, Finalizers: was.Finalizers}
			must.NoError(m.t, m.Client.Create(m.t.Context(), &fettlev1alpha1.Maintenance{ObjectMeta: meta, Spec: was.Spec}))
		}
		must.NoError(m.t, m.ReplaceController())
	}
}

func survivesRestores(m machine) {
	const request = `{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %[1]s}, spec: {nodeName: %[2]s, reason: test, steps: [{%[1]s: {}}]}}`
	const rebooted = "Succeeded/Verified reboot=Succeeded"
	name := m.node.Name
	unblock := m.blockDrain(name)
	m.apply("---\n"+request, "reboot", name)
	await.For(m.t, "the drain", m.evicting(name))
	restoreDraining := m.backUp()
	unblock()
	await.For(m.t, "the reboot", m.history(name, rebooted), m.inService(name))
	restoreDraining()
	await.For(m.t, "the second verification", m.history(name, rebooted), m.inService(name))

	m.apply("---\n"+request, "quarantine", name)
	quarantined := await.All(m.history(name, rebooted, "Quarantined/Requested"), m.TakesPods(name, false))
	await.For(m.t, "the quarantine", quarantined)
	m.backUp()()
	await.For(m.t, "the restored status", quarantined)
	must.NoError(m.t, stack.Holds(m.t.Context(), 2*time.Second, quarantined))
	m.patchOpen(name, "{released: true}")
	await.For(m.t, "the release", m.inService(name))
	m.assertBoots(1)
}
