package scenarios

import (
	"os"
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
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/observed"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/view"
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
	// requests are the Maintenances that have manifests.
	requests    []string
	assertState func(*restorable)
}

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
	}} {
		t.Run(r.commit, func(t *testing.T) { test(t, r) })
	}
}

func TestReleasedObjectsOpenWhole(t *testing.T) { forEachRelease(t, objectsOpenWhole) }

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
}

func TestReleasedRecordsOpenWhole(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r releasedCluster) {
		for _, m := range releasedObjects(t, r.commit, "maintenances") {
			assertRecordOpens[fettlev1alpha1.MaintenanceStatus](t, &m)
		}
		assertRecordOpens[fettlev1alpha1.OperationStatus](t, &releasedObjects(t, r.commit, "operations")[0])
		node := releasedNode(t, r.commit, r.inRollout)
		stored.Equal(t, []byte(node.Annotations[nodemeta.BaselineAnnotation]), nodemeta.Baselines(node))
		if !nodemeta.Cordoned(node, "tuning") {
			t.Error("the cordon is not recognized as that of the rollout")
		}
	})
}

func TestReleasedOutagesAndHarmOpenWhole(t *testing.T) {
	const commit = "704b3b14"
	for _, name := range []string{"finished", "lost-gpu", "rolling"} {
		node := releasedNode(t, commit, name)
		stored.Equal(t, []byte(node.Annotations[capacity.LogAnnotation]), capacity.ReadLog(node, node.CreationTimestamp.Add(time.Hour)))
	}
	watchdog := releasedObjects(t, commit, "leases")[0].GetAnnotations()
	assertOpens[capacity.Coverage](t, watchdog[capacity.CoverageAnnotation])
	assertOpens[observed.Gaps](t, watchdog["fettle.dev/unobserved"])
	var configMaps corev1.ConfigMapList
	readStored(t, commit+"/configmaps.yaml", &configMaps)
	assertOpens[view.Failures](t, configMaps.Items[0].Data["failures.json"])
}

func TestReleasedTaintKeepsItsOwner(t *testing.T) {
	tainted := releasedNode(t, "85d8112f", "halted")
	if owners := taints.ReadRecord(tainted); len(owners[taints.ID{Key: "r.example.com/network", Effect: corev1.TaintEffectNoSchedule}]) != 1 {
		t.Errorf("got the taint owners %v, want one rule", owners)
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
	stored.Equal(t, []byte(text), opened)
}

func TestReleasedClusterKeepsItsState(t *testing.T) { forEachRelease(t, clusterKeepsItsState) }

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
				p.f.startController(p.t)
				time.Sleep(2 * time.Minute)
				r.assertState(p)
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
	const failed, halted = "Quarantined/StepsFailed reboot=Failed", `{.status.conditions[?(@.type=="Halted")].status}`
	p.stays(await.All(
		p.history("finished", rebooted), p.inService("finished"),
		p.history("self-healed", "SelfHealed/*"), p.history("untouched", "Cancelled/*"),
		p.history("hold", "OnHold/*"), p.history("draining", "Draining/*"), p.history("working", rebooted),
		p.history("halted", failed), p.history("resumed", failed),
		p.history("over-budget", "Verifying/*"), p.shows("maintenance/over-budget-a9c0da85", "{.status.overBudget}", "true"),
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

// loadReleased creates the stored cluster. With inPlace the objects keep their status, and their references follow the new UIDs.
// The objects named in bare lose their annotations.
func (p *restorable) loadReleased(r releasedCluster, inPlace bool, bare ...string) {
	ctx := p.t.Context()
	var uids []string // pairs of old and new
	var nodes corev1.NodeList
	readStored(p.t, r.commit+"/nodes.yaml", &nodes)
	p.Fleet = p.f.sim.StartFleet(fleet.Options{Nodes: len(nodes.Items), GPUs: r.gpus, Work: &fleet.Work{}, Customize: func(i int, n *corev1.Node) {
		n.Name = nodes.Items[i].Name
	}})
	for i, n := range nodes.Items {
		if strings.HasSuffix(n.Status.NodeInfo.BootID, "-boot-1") {
			must.NoError(p.t, p.Reboot(ctx, i, 0))
		}
		if fault, isFaulty := r.faults[n.Name]; isFaulty {
			must.NoError(p.t, p.SetCheck(ctx, i, fault))
		}
	}
	p.blockDrain(r.draining)
	p.remove("fleetpolicy/default")
	objects := releasedObjects(p.t, r.commit, "nodes", "fleetpolicies", "deploymentpolicies", "nodewrights", "configmaps", "repairpolicies", "maintenances", "operations")
	if inPlace {
		objects = append(objects, releasedObjects(p.t, r.commit, "hostworks")...)
	}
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
	for _, name := range bare {
		m := &fettlev1alpha1.Maintenance{}
		must.NoError(p.t, p.Client.Get(ctx, client.ObjectKey{Name: name}, m))
		m.Annotations = nil
		must.NoError(p.t, p.Client.Update(ctx, m))
	}
}
