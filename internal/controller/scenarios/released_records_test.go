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
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/stored"
)

// The controller of 85d8112f wrote these files in the first releasedAge of a simulated cluster. Each node is named after its state.
const (
	releasedDir = "85d8112f/"
	releasedAge = 22 * time.Minute
)

func TestObjectsOf85d8112fOpenWhole(t *testing.T) {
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
		readStored(t, releasedDir+file+".yaml", list)
	}
}

func TestRecordsOf85d8112fOpenWhole(t *testing.T) {
	for _, m := range releasedObjects(t, "maintenances") {
		assertRecordOpens[fettlev1alpha1.MaintenanceStatus](t, &m)
	}
	assertRecordOpens[fettlev1alpha1.OperationStatus](t, &releasedObjects(t, "operations")[0])

	var nodes corev1.NodeList
	readStored(t, releasedDir+"nodes.yaml", &nodes)
	harmed := find(nodes.Items, func(n corev1.Node) bool { return n.Name == "harmed" })
	stored.Equal(t, []byte(harmed.Annotations[nodemeta.BaselineAnnotation]), nodemeta.Baselines(harmed))
	if !nodemeta.Cordoned(harmed, "tuning") {
		t.Error("the cordon is not recognized as that of the rollout")
	}
	tainted := find(nodes.Items, func(n corev1.Node) bool { return n.Name == "halted" })
	if owners := taints.ReadRecord(tainted); len(owners[taints.ID{Key: "r.example.com/network", Effect: corev1.TaintEffectNoSchedule}]) != 1 {
		t.Errorf("got the taint owners %v, want one rule", owners)
	}
}

func assertRecordOpens[S any](t *testing.T, o client.Object) {
	t.Helper()
	raw := []byte(o.GetAnnotations()[fettlev1alpha1.RecordAnnotation])
	var r record.Record[S]
	must(t, yaml.Unmarshal(raw, &r))
	stored.Equal(t, raw, r)
}

func TestClusterOf85d8112fKeepsItsState(t *testing.T) {
	for name, load := range map[string]func(*restorable){
		"upgraded": func(p *restorable) { p.loadReleased(true) },
		"restored": func(p *restorable) { p.loadReleased(false) },
		"requests recreated from their manifests": func(p *restorable) {
			p.loadReleased(false, "finished", "hold", "working")
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulateRestore(t, func(p *restorable) {
				p.leader.Stop()
				time.Sleep(releasedAge)
				load(p)
				p.f.startController(p.t)
				time.Sleep(2 * time.Minute)
				const failed, halted = "Quarantined/StepsFailed reboot=Failed", `{.status.conditions[?(@.type=="Halted")].status}`
				p.stays(stack.All(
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

func releasedObjects(t *testing.T, files ...string) (all []unstructured.Unstructured) {
	t.Helper()
	for _, file := range files {
		raw, err := os.ReadFile("testdata/" + releasedDir + file + ".yaml")
		must(t, err)
		var list unstructured.UnstructuredList
		must(t, yaml.Unmarshal(raw, &list))
		all = append(all, list.Items...)
	}
	return all
}

// loadReleased creates the stored cluster. With inPlace the objects keep their status, and their references follow the new UIDs.
// The objects named in bare lose their annotations.
func (p *restorable) loadReleased(inPlace bool, bare ...string) {
	ctx := p.t.Context()
	var uids []string // pairs of old and new
	var nodes corev1.NodeList
	readStored(p.t, releasedDir+"nodes.yaml", &nodes)
	p.Fleet = p.f.sim.StartFleet(fleet.Options{Nodes: len(nodes.Items), Work: &fleet.Work{}, Customize: func(i int, n *corev1.Node) {
		n.Name = nodes.Items[i].Name
	}})
	for i, n := range nodes.Items {
		if strings.HasSuffix(n.Status.NodeInfo.BootID, "-boot-1") {
			p.must(p.Reboot(ctx, i, 0))
		}
		switch n.Name {
		case "harmed":
			p.dropGPU(i)
		case "halted", "resumed", "over-budget":
			p.breakCheck(i, gpuCheck)
		case "draining":
			p.blockDrain(n.Name)
		}
	}
	p.remove("fleetpolicy/default")
	objects := releasedObjects(p.t, "nodes", "fleetpolicies", "deploymentpolicies", "nodewrights", "configmaps", "repairpolicies", "maintenances", "operations")
	if inPlace {
		objects = append(objects, releasedObjects(p.t, "hostworks")...)
	}
	for i := range objects {
		o := &objects[i]
		live := o.DeepCopy()
		live.SetResourceVersion("")
		if o.GetKind() == "Node" {
			p.must(p.Client.Get(ctx, client.ObjectKeyFromObject(o), live))
		} else {
			p.f.create(p.t, live)
		}
		if inPlace {
			uids = append(uids, string(o.GetUID()), string(live.GetUID()))
		}
		o.SetUID(live.GetUID())
	}
	for _, o := range objects {
		p.must(o.UnmarshalJSON([]byte(strings.NewReplacer(uids...).Replace(record.Encode(o.Object)))))
		o.SetResourceVersion("") // the agents write too
		patch := client.RawPatch(types.MergePatchType, []byte(record.Encode(o.Object)))
		p.must(p.Client.Patch(ctx, o.DeepCopy(), patch))
		if inPlace && o.Object["status"] != nil && o.GetKind() != "Node" {
			p.must(p.Client.Status().Patch(ctx, &o, patch))
		}
	}
	for _, name := range bare {
		m := &fettlev1alpha1.Maintenance{}
		p.must(p.Client.Get(ctx, client.ObjectKey{Name: name}, m))
		m.Annotations = nil
		p.must(p.Client.Update(ctx, m))
	}
}
