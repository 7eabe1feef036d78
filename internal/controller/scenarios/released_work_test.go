package scenarios

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// The controller of 0.6.0 wrote this cluster with the shipped policies and rules. Each node is named after its state.
const (
	waitingCluster    = "c6275df4-waiting"
	waitingClusterAge = 257 * time.Minute
	busyQuarantine    = "fan-busy-49853f0b"
	drainedQuarantine = "fan-drained-a99884a3"
)

// upgradedCluster is the waitingCluster. Its Fleet lacks the harmed nodes, whose new simulated hosts would repeat their work.
type upgradedCluster struct{ *restorable }

// TestWaitingWorkContinuesAfterAnUpgrade upgrades a cluster with two silences, two quarantines for a fan, a halted rollout and a
// waiting request. The agents of 0.6.0 report one failed fan as FanFailed, and the new ones as FanRedundancyLost.
func TestWaitingWorkContinuesAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	for name, order := range map[string][]func(upgradedCluster){
		"controller first": {upgradedCluster.upgradeController, upgradedCluster.isUnchanged, upgradedCluster.upgradeAgents},
		"agents first":     {upgradedCluster.upgradeAgents, upgradedCluster.upgradeController},
	} {
		t.Run(name, func(t *testing.T) {
			simulateRestore(t, func(p *restorable) {
				u := upgradedCluster{p}
				u.load()
				for _, part := range order {
					part(u)
				}
				u.endQuarantines()
				u.runRequest()
				u.resumeRollout()
				u.awaitEndOfSilences()
				u.assertRebooted("requested", "untouched-1", "untouched-2")
			})
		})
	}
}

func (u upgradedCluster) load() {
	u.name = "driver"
	u.leader.Stop()
	time.Sleep(waitingClusterAge)
	var nodes corev1.NodeList
	readStored(u.t, waitingCluster+"/nodes.yaml", &nodes)
	readStored(u.t, waitingCluster+"/hosts.yaml", &fettlev1alpha1.HostList{})
	readStored(u.t, waitingCluster+"/maintenances.yaml", &fettlev1alpha1.MaintenanceList{})
	readStored(u.t, waitingCluster+"/nodewrights.yaml", &nodewrightv1alpha1.NodeWrightList{})
	r := releasedCluster{gpus: 2, faults: map[string]fettlev1alpha1.HostCheck{
		"silenced-fan": failedFan, "silenced-gpu": failedRemap, "fan-busy": failedFan, "fan-drained": failedFan,
		"harmed-1": fatalXid, "harmed-2": failedRemap, "harmed-3": wornDisk,
	}}
	isHarmed := func(n corev1.Node) bool { return strings.HasPrefix(n.Name, "harmed-") }
	u.startReleasedNodes(r, slices.DeleteFunc(slices.Clone(nodes.Items), func(n corev1.Node) bool { return !isHarmed(n) }), nil)
	u.Fleet = u.startReleasedNodes(r, slices.DeleteFunc(nodes.Items, isHarmed), &fleet.Work{})
	u.startJob("job-2", "fan-busy")
	u.startJob("job-4", "requested")
	u.remove("fleetpolicy/default")
	u.createStored(releasedObjects(u.t, waitingCluster, "nodes", "fleetpolicies", "nodewrights", "configmaps", "repairpolicies", "maintenances",
		"nodereadinessrules", "silences", "hosts", "hostworks"), true)
	u.f.settle()
}

func (u upgradedCluster) upgradeController() { u.leader = u.f.startController(u.t) }

func (u upgradedCluster) upgradeAgents() {
	for _, node := range []string{"silenced-fan", "fan-busy", "fan-drained"} {
		u.setFault(node, oneFan)
	}
}

func (u upgradedCluster) isUnchanged() {
	u.assertAfter(time.Hour, u.isSilenced(), u.isHalted(), u.requestWaits(), u.keepsQuarantine("fan-busy", busyQuarantine), u.keepsQuarantine("fan-drained", drainedQuarantine))
}

func (u upgradedCluster) isSilenced() check {
	return await.All(u.history("silenced-gpu"), u.inService("silenced-gpu"), u.history("silenced-fan"), u.inService("silenced-fan"),
		u.Tainted("silenced-gpu", hardwareTaint, false), u.shows("host/silenced-fan", "{.status.health.checks[*].class}", ""))
}

func (u upgradedCluster) isHalted() check {
	return await.All(u.rolloutIsHalted(true), u.inService("untouched-1"), u.inService("untouched-2"),
		u.shows("nodewright/driver", "{.status.completeNodes}", "3/5"))
}

func (u upgradedCluster) requestWaits() check { return u.history("requested", waitsForJobs) }

func (u upgradedCluster) keepsQuarantine(node, name string) check {
	return await.All(u.history(node, needsPart), u.hasCordon(node), u.hasEvidence(name))
}

func (u upgradedCluster) hasEvidence(name string) check {
	want := map[string]string{
		busyQuarantine:    "FanFailed Fan 3 2000-01-01T02:15:00Z fan-busy-part-5",
		drainedQuarantine: "FanFailed Fan 3 2000-01-01T02:26:00Z fan-drained-part-5",
	}[name]
	return u.shows("maintenance/"+name, "{..faults[*].reason} {..faults[*].subjects[*]} {..faults[*].since} {..system.serial}", want)
}

// endQuarantines checks that a node returns by itself, unless a technician may be about to switch it off.
func (u upgradedCluster) endQuarantines() {
	u.assertAfter(time.Hour, u.isSilenced(), u.isHalted(), u.requestWaits(),
		u.inService("fan-busy"), u.hasEvidence(busyQuarantine), u.shows("pod/default/job-2", "{.metadata.deletionTimestamp}", ""),
		u.keepsQuarantine("fan-drained", drainedQuarantine))
	must.NoError(u.t, u.ClearCheck(u.t.Context(), u.indexOf("fan-drained"), oneFan.Check))
	u.assertAfter(time.Hour, u.inService("fan-drained"), u.hasEvidence(drainedQuarantine))
}

func (u upgradedCluster) runRequest() {
	u.assertRebooted()
	must.NoError(u.t, u.Client.Delete(u.t.Context(), named("pod/default/job-4"), client.GracePeriodSeconds(0)))
	u.assertAfter(30*time.Minute, u.history("requested", rebooted), u.inService("requested"), u.isHalted())
	u.assertRebooted("requested")
}

// resumeRollout does what kubectl fettle retry does.
func (u upgradedCluster) resumeRollout() {
	u.f.runOperation(u.t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: u.name})
	u.assertAfter(time.Hour, u.rolloutIsHalted(false), u.rolloutIs(nodewrightv1alpha1.StatusComplete))
}

func (u upgradedCluster) awaitEndOfSilences() {
	var silences fettlev1alpha1.SilenceList
	readStored(u.t, waitingCluster+"/silences.yaml", &silences)
	u.assertAfter(time.Until(silences.Items[0].Spec.Expires.Time)-time.Minute, u.isSilenced())
	u.assertAfter(30*time.Minute, u.history("silenced-gpu", needsPart), u.Tainted("silenced-gpu", hardwareTaint, true),
		u.inService("silenced-fan"), u.shows("host/silenced-fan", "{.status.health.checks[*].class}", string(fettlev1alpha1.ClassNeedsVisit)))
}

// assertRebooted checks that exactly these nodes have rebooted, each once.
func (u upgradedCluster) assertRebooted(nodes ...string) {
	u.t.Helper()
	want := make([]int, u.Size())
	for _, node := range nodes {
		want[u.indexOf(node)] = 1
	}
	u.assertBoots(want...)
}
