package scenarios

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/observed"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/unconfirmed"
	plugin "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/stored"
)

// releasedCluster describes the objects that the controller of a commit wrote in a simulated cluster. Each node is named after its state.
type releasedCluster struct {
	commit string
	// age is how long the cluster had run.
	age time.Duration
	// gpus is the number of GPUs of each node.
	gpus int
	// faults has the failing check of each faulty node.
	faults map[string]fettlev1alpha1.HostCheck
	// draining is the node with a pod that does not stop, and inRollout the one that the rollout has cordoned.
	draining, inRollout string
	// rollout is the NodeWright of inRollout. The default is tuning.
	rollout string
	// requests are the Maintenances that have manifests.
	requests []string
	// jobs are the nodes with a protected pod.
	jobs []string
	// workEnded are nodes whose work has ended. Their agents ignore their HostWorks, because a new simulated host would repeat that work.
	workEnded []string
	// hasRules is true if the cluster has NodeReadinessRules and Silences.
	hasRules    bool
	assertState func(*restorable)
	// assertUpgraded checks what needs the HostWorks, which a restore loses. It may be nil.
	assertUpgraded func(*restorable)
}

// releasedProviderKeys are the keys of the provider step in the cluster of 44fdc58c.
var releasedProviderKeys = []string{"cloud.google.com/fault-behavior", "cloud.google.com/fault-description"}

func forEachRelease(t *testing.T, test func(*testing.T, releasedCluster)) {
	broken := fettlev1alpha1.HostCheck{Check: gpuCheck, Reason: "Simulated"}
	for _, r := range []releasedCluster{{
		commit: "85d8112f", age: 22 * time.Minute, draining: "draining", inRollout: "harmed", requests: []string{"finished", "hold", "working"},
		faults: map[string]fettlev1alpha1.HostCheck{
			"harmed": {Check: "gpu-pci", Status: "degraded", Reason: "GPUCountLow"}, "halted": broken, "resumed": broken, "over-budget": broken,
		},
		assertState: (*restorable).assertStateOf85d8112f,
	}, {
		commit: "704b3b14", age: 35 * time.Minute, gpus: 2, draining: "rolling", inRollout: "rolling", requests: []string{"finished", "working"},
		faults: map[string]fettlev1alpha1.HostCheck{
			"harmed": {Check: diskCheck, Reason: "Simulated"}, "failed-fan": failedFan, "fatal-xid": fatalXid, "lost-gpu": lostGPU,
		},
		assertState: (*restorable).assertStateOf704b3b14,
	}, {
		commit: "44fdc58c", age: 158 * time.Minute, gpus: 2, draining: "rolling", inRollout: "rolling", requests: []string{"finished", "working"},
		faults: map[string]fettlev1alpha1.HostCheck{
			"awaits-job": pendingRemap, "fatal-xid": fatalXid, "with-provider": failedRemap,
			"incident-1": failedFan, "incident-2": failedFan, "incident-3": failedFan, "incident-4": failedFan,
		},
		jobs: []string{"awaits-job"}, workEnded: []string{"rolled"}, hasRules: true,
		assertState: (*restorable).assertStateOf44fdc58c, assertUpgraded: (*restorable).assertRackOf44fdc58c,
	}, {
		commit: "c6275df4", age: 207 * time.Minute, gpus: 2, draining: "rolling", inRollout: "rolling", requests: []string{"finished"},
		faults: map[string]fettlev1alpha1.HostCheck{
			"awaits-job": pendingRemap, "failed-disk": fleet.Failure("node-storage", "DataDiskFailed", "0000:c1:00.0"),
			"fatal-xid": withCodes(fatalXid, "Xid54"), "rebooting": lostGPU,
		},
		jobs: []string{"awaits-job"}, workEnded: []string{"harmed", "rolled"}, hasRules: true,
		assertState: (*restorable).assertStateOfc6275df4, assertUpgraded: (*restorable).assertRolloutsOfc6275df4,
	}, {
		commit: "d2062c16", age: 206 * time.Minute, gpus: 2, draining: "rolling", inRollout: "harmed-1", rollout: "driver",
		requests: []string{"finished", "scheduled"},
		faults: map[string]fettlev1alpha1.HostCheck{
			"awaits-job": pendingRemap, "failed-remap": failedRemap, "no-work": lostGPU, "one-fan": oneFan, "silenced": oneFan,
		},
		jobs: []string{"awaits-job", "scheduled"}, workEnded: []string{"harmed-1", "harmed-2", "harmed-3", "rolled"}, hasRules: true,
		assertState: (*restorable).assertStateOfd2062c16, assertUpgraded: (*restorable).assertRolloutsOfd2062c16,
	}} {
		t.Run(r.commit, func(t *testing.T) { test(t, r) })
	}
}

func TestReleasedObjectsOpenWhole(t *testing.T) {
	t.Parallel()
	forEachRelease(t, objectsOpenWhole)
}

func objectsOpenWhole(t *testing.T, r releasedCluster) {
	for file, list := range map[string]client.ObjectList{
		"configmaps":         &corev1.ConfigMapList{},
		"deploymentpolicies": &nodewrightv1alpha1.DeploymentPolicyList{},
		"fleetpolicies":      &fettlev1alpha1.FleetPolicyList{},
		"hosts":              &fettlev1alpha1.HostList{},
		"hostworks":          &fettlev1alpha1.HostWorkList{},
		"maintenances":       &fettlev1alpha1.MaintenanceList{},
		"nodes":              &corev1.NodeList{},
		"nodewrights":        &nodewrightv1alpha1.NodeWrightList{},
		"operations":         &fettlev1alpha1.OperationList{},
		"repairpolicies":     &fettlev1alpha1.RepairPolicyList{},
	} {
		readStored(t, r.commit+"/"+file+".yaml", list)
	}
	if r.hasRules {
		readStored(t, r.commit+"/nodereadinessrules.yaml", &readinessv1alpha1.NodeReadinessRuleList{})
		readStored(t, r.commit+"/silences.yaml", &fettlev1alpha1.SilenceList{})
	}
}

func TestReleasedRecordsOpenWhole(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, r releasedCluster) {
		for _, m := range releasedObjects(t, r.commit, "maintenances") {
			assertRecordOpens[fettlev1alpha1.MaintenanceStatus](t, &m)
		}
		assertRecordOpens[fettlev1alpha1.OperationStatus](t, &releasedObjects(t, r.commit, "operations")[0])
		node := releasedNode(t, r.commit, r.inRollout)
		stored.Equal(t, []byte(node.Annotations[nodemeta.BaselineAnnotation]), nodemeta.Baselines(node))
		if !nodemeta.Cordoned(node, cmp.Or(r.rollout, "tuning")) {
			t.Error("the cordon is not recognized as that of the rollout")
		}
	})
}

func TestReleasedOutagesOpenWhole(t *testing.T) {
	t.Parallel()
	for commit, nodes := range map[string][]string{
		"704b3b14": {"finished", "lost-gpu", "rolling"},
		"44fdc58c": {"awaits-job", "finished", "released", "rolled", "with-provider"},
		"c6275df4": {"awaits-job", "finished", "harmed", "rebooting", "released", "rolled"},
		"d2062c16": {"awaits-job", "failed-remap", "finished", "harmed-1", "no-work", "rolled"},
	} {
		for _, name := range nodes {
			node := releasedNode(t, commit, name)
			stored.Equal(t, []byte(node.Annotations[capacity.LogAnnotation]), capacity.ReadLog(node, node.CreationTimestamp.Add(4*time.Hour)))
		}
		watchdog := releasedObjects(t, commit, "leases")[0].GetAnnotations()
		assertOpens[capacity.Coverage](t, watchdog[capacity.CoverageAnnotation])
	}
}

func TestReleasedOutageKeepsItsRollout(t *testing.T) {
	t.Parallel()
	node := releasedNode(t, "c6275df4", "harmed")
	entries := capacity.ReadLog(node, node.CreationTimestamp.Add(4*time.Hour)).Entries
	if last := entries[len(entries)-1]; last.Why != capacity.RolloutFailed || last.Work != "driver 2.0.0" {
		t.Errorf("got %+v, want the failure of the rollout", last)
	}
}

func TestReleasedReleasesKeepTheirUser(t *testing.T) {
	t.Parallel()
	var maintenances fettlev1alpha1.MaintenanceList
	readStored(t, "c6275df4/maintenances.yaml", &maintenances)
	m := find(maintenances.Items, func(m fettlev1alpha1.Maintenance) bool { return m.Spec.NodeName == "released" })
	if user := m.Annotations[plugin.ReleaseKey(&m.Spec)]; user != "technician" {
		t.Errorf("the quarantine was released by %q", user)
	}
	var hosts fettlev1alpha1.HostList
	readStored(t, "c6275df4/hosts.yaml", &hosts)
	host := find(hosts.Items, func(h fettlev1alpha1.Host) bool { return h.Name == "finished" })
	if changes := plugin.FaultReleaseNames(host, "another"); len(changes) > 0 {
		t.Errorf("the name is not recognized as that of the released fault: %v", changes)
	}
}

// The node may be switched off, so that no agent has reported since.
func TestReleasedHostWithoutARecordKeepsItsFault(t *testing.T) {
	t.Parallel()
	var hosts fettlev1alpha1.HostList
	readStored(t, "704b3b14/hosts.yaml", &hosts)
	host := find(hosts.Items, func(h fettlev1alpha1.Host) bool { return h.Name == "fatal-xid" })
	if open := hoststatus.OpenFaults(host); len(open) != 1 || open[0].Reason != fatalXid.Reason || open[0].Class != fettlev1alpha1.ClassBroken {
		t.Errorf("got %+v, want XidFatal of the class Broken", open)
	}
}

func TestReleasedGapsAndHarmOpenWhole(t *testing.T) {
	t.Parallel()
	const commit = "704b3b14"
	assertOpens[observed.Gaps](t, releasedObjects(t, commit, "leases")[0].GetAnnotations()["fettle.dev/unobserved"])
	var configMaps corev1.ConfigMapList
	readStored(t, commit+"/configmaps.yaml", &configMaps)
	assertOpens[harm.Failures](t, configMaps.Items[0].Data["failures.json"])
}

func TestReleasedHaltOfAnEditedRolloutOpensWhole(t *testing.T) {
	t.Parallel()
	var configMaps corev1.ConfigMapList
	readStored(t, "d2062c16/configmaps.yaml", &configMaps)
	driver := find(configMaps.Items, func(c corev1.ConfigMap) bool { return c.Name == "driver-rollout-failures" })
	assertOpens[harm.Failures](t, driver.Data["failures.json"])
}

func TestReleasedLeaseKeepsItsUnconfirmedMaintenances(t *testing.T) {
	t.Parallel()
	if annotations := releasedObjects(t, "d2062c16", "leases")[0].GetAnnotations(); !unconfirmed.Has(annotations, "any") {
		t.Errorf("got %v, want every Maintenance to be unconfirmed", annotations)
	}
}

func TestReleasedTaintKeepsItsOwner(t *testing.T) {
	t.Parallel()
	tainted := releasedNode(t, "85d8112f", "halted")
	if owners := taints.ReadRecord(tainted); len(owners[taints.ID{Key: "r.example.com/network", Effect: corev1.TaintEffectNoSchedule}]) != 1 {
		t.Errorf("got the taint owners %v, want one rule", owners)
	}
}

func TestReleasedFaultsOfATaintOpenWhole(t *testing.T) {
	t.Parallel()
	node := releasedNode(t, "44fdc58c", "fatal-xid")
	assertOpens[map[string][]taints.Fault](t, node.Annotations[taints.TaintedForAnnotation])
	if taints.TaintedOnlyForOthers(node, fatalXid.Check, fatalXid.Reason) || !taints.TaintedOnlyForOthers(node, failedFan.Check, failedFan.Reason) {
		t.Error("the taint is not recognized as one for XidFatal")
	}
}

func TestReleasedProviderRequestOpensWhole(t *testing.T) {
	t.Parallel()
	node := releasedNode(t, "44fdc58c", "with-provider")
	stored.Equal(t, []byte(node.Annotations[nodemeta.ProviderRecord]), nodemeta.ProviderRequestOf(node))
	if !nodemeta.HasOwnRequest(node, releasedProviderKeys[0]) {
		t.Error("the label is not recognized as that of the provider step")
	}
}

func TestReleasedRepairsKeepTheirIncident(t *testing.T) {
	t.Parallel()
	var list fettlev1alpha1.MaintenanceList
	readStored(t, "44fdc58c/maintenances.yaml", &list)
	for _, m := range list.Items {
		if got := maintenance.HasSharedCause(&m); got != strings.HasPrefix(m.Name, "incident-") {
			t.Errorf("HasSharedCause is %t for %s", got, m.Name)
		}
		if onset := m.Annotations[fettlev1alpha1.SharedCauseAnnotation]; onset != "" {
			assertOpens[faults.Onset](t, onset)
		}
	}
}

func TestReleasedNodeKeepsItsRack(t *testing.T) {
	t.Parallel()
	node := releasedNode(t, "44fdc58c", "rolled")
	delete(node.Labels, cliqueLabel)
	if rack, reason := racks.ByKey(node, cliqueLabel), racks.ReasonOf(node); rack != rackName(0) || reason != racks.InProgress {
		t.Errorf("got the rack %q and the cordon %q", rack, reason)
	}
}

func assertRecordOpens[S any](t *testing.T, o client.Object) {
	t.Helper()
	assertOpens[record.Record[S]](t, o.GetAnnotations()[fettlev1alpha1.RecordAnnotation])
}

func assertOpens[T any](t *testing.T, text string) {
	t.Helper()
	var opened T
	must.NoError(t, yaml.Unmarshal([]byte(text), &opened))
	stored.Equal(t, withoutRemovedFields(t, []byte(text)), opened)
}

func TestReleasedClusterKeepsItsState(t *testing.T) {
	t.Parallel()
	forEachRelease(t, clusterKeepsItsState)
}

func clusterKeepsItsState(t *testing.T, r releasedCluster) {
	for name, load := range map[string]func(*restorable){
		"upgraded": func(p *restorable) { p.loadReleased(r, true) },
		"restored": func(p *restorable) { p.loadReleased(r, false) },
		"requests recreated from their manifests": func(p *restorable) {
			p.loadReleased(r, false, r.requests...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulateRestore(t, func(p *restorable) {
				p.leader.Stop()
				time.Sleep(r.age)
				load(p)
				p.f.startController(p.t, func(o *controller.Options) { o.ProviderKeys = releasedProviderKeys })
				time.Sleep(2 * time.Minute)
				r.assertState(p)
				if name == "upgraded" && r.assertUpgraded != nil {
					r.assertUpgraded(p)
				}
				p.f.assertNotAdmitted(p.t, "untouched", "tuning")
				for i := range p.Size() {
					if p.Boots(i) > 1 {
						p.t.Errorf("node %s rebooted again", p.Name(i))
					}
				}
			})
		})
	}
}

func (p *restorable) assertStateOf85d8112f() {
	const failed, halted = "Quarantined/StepsFailed reboot=Failed", `{.status.conditions[?(@.type=="RuleHalted")].status}`
	p.stays(await.All(
		p.history("finished", rebooted), p.inService("finished"),
		p.history("self-healed", "SelfHealed/*"), p.history("untouched", "Cancelled/*"),
		p.history("hold", "OnHold/*"), p.history("draining", "Draining/*"), p.history("working", rebooted),
		p.history("halted", failed), p.history("resumed", failed),
		p.history("over-budget", "Verifying/*"),
		p.hasCordon("hold"), p.hasCordon("halted"), p.hasCordon("harmed"),
		p.shows("repairpolicy/halted", halted, "True"), p.shows("repairpolicy/resumed", halted, ""),
		p.shows("operation/resume", "{.status.phase}", "Done"),
	))
	p.f.awaitCondition(p.t, "tuning", status.Halted, status.BatchesFailed)
	p.f.awaitReport(p.t, "tuning", "deleted after a stage had started: lost")
}

func (p *restorable) assertStateOf704b3b14() {
	p.stays(await.All(
		p.history("finished", rebooted), p.inService("finished"), p.history("working", rebooted),
		p.history("failed-fan", "Quarantined/Requested"), p.history("fatal-xid", "Quarantined/Requested"), p.history("lost-gpu", rebootFailed),
		p.hasCordon("failed-fan"), p.hasCordon("fatal-xid"), p.hasCordon("lost-gpu"), p.hasCordon("rolling"),
		p.contains("maintenance/lost-gpu-4e0da246", "{..faultyParts[*].serial} {..faults[*].kernelLog[*]}", "lost-gpu"+faultySerial+" NVRM: Xid"),
		p.contains("node/lost-gpu", `{.metadata.annotations.fettle\.dev/outages}`, `"from":946684803`),
		p.shows("nodewright/tuning", "{.status.nodeStatus.rolling}", "in_progress"),
	))
}

func (p *restorable) assertStateOf44fdc58c() {
	p.setFault("silenced", fatalXid)
	p.setFault("silenced", failedSupply)
	p.stays(await.All(
		p.history("finished", rebooted), p.inService("finished"), p.history("working", rebooted), p.inService("released"),
		p.history("fatal-xid", needsPart), p.hasCordon("fatal-xid"), p.Tainted("fatal-xid", hardwareTaint, true),
		p.history("awaits-job", waitsForJobs), p.hasCordon("awaits-job"), p.Tainted("awaits-job", serviceTaint, true),
		p.history("with-provider", withProvider), p.shows("node/with-provider", `{.metadata.labels.cloud\.google\.com/fault-behavior}`, "XID"),
		p.history("incident-1", needsPart), p.history("incident-2", needsPart), p.history("incident-3", needsPart),
		p.Tainted("incident-3", serviceTaint, true), p.Tainted("incident-4", serviceTaint, false), p.inService("incident-4"),
		p.shows("repairpolicy/default", "{.status.storms[*].reason} {.status.storms[*].nodes}", "FanFailed 4"),
		p.contains("maintenance/fatal-xid-3249ae59", "{..faultyParts[*].serial} {..faults[*].kernelLog[*]}", "fatal-xid"+faultySerial+" NVRM: Xid"),
		p.history("silenced"), p.Tainted("silenced", hardwareTaint, false), p.Tainted("silenced", serviceTaint, false),
		p.hasCordon("rolling"),
	))
	p.setFault("silenced", fleet.Failure(fatalXid.Check, fatalXid.Reason, fleet.GPUAddress(0), fleet.GPUAddress(1)))
	p.awaitState("the taint for the other GPU", p.Tainted("silenced", hardwareTaint, true))
}

func (p *restorable) assertRackOf44fdc58c() {
	p.stays(await.All(p.shows("nodewright/tuning", "{.status.nodeStatus.rolled} {.status.nodeStatus.rolling}", "complete in_progress"), p.hasCordon("rolled")))
}

func (p *restorable) assertStateOfc6275df4() {
	p.setFault("silenced", withCodes(fatalXid, "Xid54"))
	p.setFault("silenced", failedRemap)
	p.awaitState("the end of the repair", p.history("rebooting", rebootFailed), p.hasCordon("rebooting"))
	p.stays(await.All(
		p.history("finished", rebooted), p.inService("finished"), p.inService("released"),
		p.history("fatal-xid", needsPart), p.hasCordon("fatal-xid"), p.Tainted("fatal-xid", hardwareTaint, true),
		p.contains("maintenance/fatal-xid-074c5b0f", "{.status.trigger.codes}", "Xid54"),
		p.history("failed-disk", needsPart), p.hasCordon("failed-disk"),
		p.shows("maintenance/failed-disk-787b7f7d", "{..faultyParts[*].kind} {..faultyParts[*].serial}", "Disk S64HNE0T500001"),
		p.history("awaits-job", waitsForJobs), p.hasCordon("awaits-job"), p.Tainted("awaits-job", serviceTaint, true),
		p.history("silenced"), p.Tainted("silenced", hardwareTaint, false),
		p.hasCordon("rolling"), p.hasCordon("harmed"),
	))
	p.setFault("silenced", withCodes(fatalXid, "Xid99"))
	p.awaitState("the taint for another code", p.Tainted("silenced", hardwareTaint, true))
}

func (p *restorable) assertRolloutsOfc6275df4() {
	p.stays(await.All(
		p.shows("nodewright/tuning", "{.status.nodeStatus.rolled} {.status.nodeStatus.rolling}", "complete in_progress"), p.inService("rolled"),
		p.shows("nodewright/driver", "{.status.nodeStatus.harmed}", "erroring"),
		p.contains("node/harmed", `{.metadata.annotations.fettle\.dev/outages}`, `{"from":946696500,"cause":"rollout","reason":"WorkFailed","work":"driver 2.0.0"}`),
		p.shows("hostwork/released", "{.spec.formatVersion}", "1"),
	))
	p.request("released", "[{restartUnits: {units: [kubelet]}}]")
	p.awaitState("a Maintenance in a HostWork of format 1", p.shows("hostwork/released", "{.spec.formatVersion}", "2"))
}

func (p *restorable) assertStateOfd2062c16() {
	const failedRemapRepair = "maintenance/failed-remap-b753388e"
	p.stays(await.All(
		p.history("finished", rebooted), p.inService("finished"),
		p.history("awaits-job", waitsForJobs), p.hasCordon("awaits-job"), p.Tainted("awaits-job", serviceTaint, true),
		p.contains("node/awaits-job", `{.metadata.annotations.fettle\.dev/tainted-for}`, `"since":"2000-01-01T03:07:20Z"`),
		p.shows(failedRemapRepair, "{.status.phase} {.status.evidence.faultySince}", "Quarantined 2000-01-01T02:15:00Z"),
		p.hasCordon("failed-remap"), p.Tainted("failed-remap", hardwareTaint, true),
		p.history("no-work", "Quarantined/StepsFailed *"), p.hasCordon("no-work"),
		p.history("one-fan"), p.inService("one-fan"), p.shows("host/one-fan", "{.status.health.checks[*].class}", string(fettlev1alpha1.ClassNeedsVisit)),
		p.history("silenced"), p.inService("silenced"), p.shows("host/silenced", "{.status.health.checks[*].class}", ""),
		p.history("scheduled", "Waiting/Scheduled"), p.inService("scheduled"),
		p.hasCordon("harmed-1"), p.inService("spared"),
	))
	p.f.awaitCondition(p.t, "driver", status.Halted, status.NodesHarmed)
	p.f.assertNotAdmitted(p.t, "spared", "driver")

	notBefore, evictAfter := time.Date(2000, 1, 1, 3, 44, 20, 0, time.UTC), time.Date(2000, 1, 1, 3, 54, 20, 0, time.UTC)
	p.assertAfter(time.Until(notBefore)+time.Minute, p.history("scheduled", "Draining/NonInterruptPodsRunning *"))
	p.assertAfter(time.Until(evictAfter)+2*time.Minute, p.history("scheduled", "OnHold/*"))
}

func (p *restorable) assertRolloutsOfd2062c16() {
	p.stays(await.All(
		p.shows("nodewright/tuning", "{.status.nodeStatus.rolled} {.status.nodeStatus.rolling}", "complete in_progress"), p.inService("rolled"),
		p.hasCordon("rolling"),
		p.shows("nodewright/driver", "{.status.nodeStatus.harmed-1} {.status.nodeStatus.spared}", "erroring waiting"),
	))
}

func (p *restorable) setFault(node string, fault fettlev1alpha1.HostCheck) {
	must.NoError(p.t, p.SetCheck(p.t.Context(), p.indexOf(node), fault))
}

func (p *restorable) indexOf(node string) int {
	return slices.IndexFunc(span(0, p.Size()), func(i int) bool { return p.Name(i) == node })
}

// startJob starts a protected pod.
func (p *restorable) startJob(name, node string) {
	p.apply(`{apiVersion: v1, kind: Pod, metadata: {namespace: default, name: %s, labels: {batch.kubernetes.io/job-name: training}},
  spec: {nodeName: %s, containers: [{name: main, image: example.com/main}]}, status: {phase: Running}}`, name, node)
}

func releasedNode(t *testing.T, commit, name string) *corev1.Node {
	t.Helper()
	var nodes corev1.NodeList
	readStored(t, commit+"/nodes.yaml", &nodes)
	return find(nodes.Items, func(n corev1.Node) bool { return n.Name == name })
}

func releasedObjects(t *testing.T, commit string, files ...string) (all []unstructured.Unstructured) {
	t.Helper()
	for _, file := range files {
		raw, err := os.ReadFile("testdata/" + commit + "/" + file + ".yaml")
		must.NoError(t, err)
		var list unstructured.UnstructuredList
		must.NoError(t, yaml.Unmarshal(raw, &list))
		all = append(all, list.Items...)
	}
	return all
}

// startReleasedNodes starts agents with the boots and the faults of stored nodes.
func (p *restorable) startReleasedNodes(r releasedCluster, nodes []corev1.Node, work *fleet.Work) *fleet.Fleet {
	agents := p.f.startFleet(p.t, fleet.Options{Nodes: len(nodes), GPUs: r.gpus, Work: work, Customize: func(i int, n *corev1.Node) {
		n.Name = nodes[i].Name
		n.Status.Capacity = nodes[i].Status.Capacity
		n.Status.Allocatable = nodes[i].Status.Allocatable
	}})
	for i, n := range nodes {
		if strings.HasSuffix(n.Status.NodeInfo.BootID, "-boot-1") {
			must.NoError(p.t, agents.Reboot(p.t.Context(), i, 0))
		}
		if fault, isFaulty := r.faults[n.Name]; isFaulty {
			must.NoError(p.t, agents.SetCheck(p.t.Context(), i, fault))
		}
	}
	return agents
}

// loadReleased creates the stored cluster. With inPlace the objects keep their status, and their references follow the new UIDs.
// The objects named in bare lose their annotations.
func (p *restorable) loadReleased(r releasedCluster, inPlace bool, bare ...string) {
	var nodes corev1.NodeList
	readStored(p.t, r.commit+"/nodes.yaml", &nodes)
	for _, name := range r.workEnded {
		i := slices.IndexFunc(nodes.Items, func(n corev1.Node) bool { return n.Name == name })
		p.startReleasedNodes(r, []corev1.Node{nodes.Items[i]}, nil)
		nodes.Items = slices.Delete(nodes.Items, i, i+1)
	}
	p.Fleet = p.startReleasedNodes(r, nodes.Items, &fleet.Work{})
	p.blockDrain(r.draining)
	for _, node := range r.jobs {
		p.startJob("training-"+node, node)
	}
	p.remove("fleetpolicy/default")
	objects := releasedObjects(p.t, r.commit, "nodes", "fleetpolicies", "deploymentpolicies", "nodewrights", "configmaps", "repairpolicies", "maintenances", "operations")
	if r.hasRules {
		objects = append(objects, releasedObjects(p.t, r.commit, "nodereadinessrules", "silences")...)
	}
	if inPlace {
		objects = append(objects, releasedObjects(p.t, r.commit, "hosts", "hostworks")...)
	}
	p.createStored(objects, inPlace)
	for _, name := range bare {
		m := &fettlev1alpha1.Maintenance{}
		must.NoError(p.t, p.Client.Get(p.t.Context(), client.ObjectKey{Name: name}, m))
		m.Annotations = nil
		must.NoError(p.t, p.Client.Update(p.t.Context(), m))
	}
}

// createStored creates objects, and updates the Nodes among them. inPlace is as for loadReleased.
func (p *restorable) createStored(objects []unstructured.Unstructured, inPlace bool) {
	ctx := p.t.Context()
	var uids []string // pairs of old and new
	for i := range objects {
		o := &objects[i]
		live := o.DeepCopy()
		live.SetResourceVersion("")
		if o.GetKind() == "Node" {
			must.NoError(p.t, p.Client.Get(ctx, client.ObjectKeyFromObject(o), live))
		} else {
			p.f.create(p.t, live)
		}
		if inPlace {
			uids = append(uids, string(o.GetUID()), string(live.GetUID()))
		}
		o.SetUID(live.GetUID())
	}
	for _, o := range objects {
		must.NoError(p.t, o.UnmarshalJSON([]byte(strings.NewReplacer(uids...).Replace(record.Encode(o.Object)))))
		o.SetResourceVersion("") // the agents write too
		patch := client.RawPatch(types.MergePatchType, []byte(record.Encode(o.Object)))
		must.NoError(p.t, p.Client.Patch(ctx, o.DeepCopy(), patch))
		if inPlace && o.Object["status"] != nil && o.GetKind() != "Node" {
			must.NoError(p.t, p.Client.Status().Patch(ctx, &o, patch))
		}
	}
}
