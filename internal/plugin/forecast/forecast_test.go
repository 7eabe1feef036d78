package forecast

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// parse returns an object with the name and the spec.
func parse[T any](name, spec string) *T {
	object := new(T)
	if err := yaml.UnmarshalStrict(fmt.Appendf(nil, "{metadata: {name: %s, uid: %[1]s}, spec: {%s}}", name, spec), object); err != nil {
		panic(err)
	}
	return object
}

// newCluster returns Ready nodes n0, n1 and so on, each with a reporting agent.
func newCluster(size int) *Cluster {
	c := &Cluster{}
	for i := range size {
		name := fmt.Sprint("n", i)
		meta := metav1.ObjectMeta{Name: name, UID: types.UID(name), Labels: map[string]string{"pool": "a", "zone": fmt.Sprint(i % 2)}, Annotations: map[string]string{}}
		c.Nodes = append(c.Nodes, corev1.Node{ObjectMeta: meta, Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}})
		c.Hosts = append(c.Hosts, fettlev1alpha1.Host{ObjectMeta: meta, Spec: fettlev1alpha1.HostSpec{NodeUID: meta.UID}, Status: fettlev1alpha1.HostStatus{Agent: &fettlev1alpha1.HostAgent{}}})
	}
	return c
}

// install adds a NodeWright that is complete on all nodes.
func install(c *Cluster, nw *nodewrightv1alpha1.NodeWright) {
	c.NodeWrights = append(c.NodeWrights, *nw)
	c.NodeWrights[0].Generation = 1
	for i := range c.Nodes {
		planned := view.NodePlan(view.Compile(view.Source{Object: nw, Configs: view.DesiredConfigs(nw)}, nil).Base, nil, nil, nil)
		planned.Admission = &fettlev1alpha1.Admission{ID: "id", Outcome: fettlev1alpha1.AdmissionSucceeded}
		progress := fettlev1alpha1.WorkProgress{NodeWright: nw.Name, UID: nw.UID, Revision: planned.Revision, AdmissionID: "id", Status: nodewrightv1alpha1.StatusComplete}
		for _, p := range planned.Packages {
			progress.Packages = append(progress.Packages, fettlev1alpha1.PackageProgress{
				Name: p.Name, Version: p.Spec.Version, Stage: "post-interrupt", State: "complete",
			})
		}
		c.HostWorks = append(c.HostWorks, fettlev1alpha1.HostWork{
			Name:   c.Nodes[i].Name,
			Spec:   fettlev1alpha1.HostWorkSpec{NodeUID: c.Nodes[i].UID, Work: []fettlev1alpha1.PlannedWork{planned}},
			Status: fettlev1alpha1.HostWorkStatus{Work: []fettlev1alpha1.WorkProgress{progress}},
		})
	}
}

func forecastOf(t testing.TB, c *Cluster, change Change) Rollout {
	t.Helper()
	all, err := Rollouts(t.Context(), c, change, now)
	if err != nil || len(all) != 1 {
		t.Fatalf("got %+v, %v", all, err)
	}
	return all[0]
}

func changeTo(spec string) Change {
	return Change{NodeWrights: []*nodewrightv1alpha1.NodeWright{parse[nodewrightv1alpha1.NodeWright]("nw", spec)}}
}

const rebooting = "packages: {tuning: {version: 1.0.0, image: i, interrupt: {type: reboot}}}"

func TestBatches(t *testing.T) {
	limit := func(disruption string) func(*Cluster) {
		return func(c *Cluster) {
			c.FleetPolicy = *parse[fettlev1alpha1.FleetPolicy]("default", "disruption: "+disruption)
		}
	}
	for _, tc := range []struct {
		name, spec string
		edit       func(*Cluster)
		want       string
	}{
		{"no budget", "", func(*Cluster) {}, "1:n0,n1,n2,n3"},
		{"a budget", "interruptionBudget: {count: 3},", func(*Cluster) {}, "1:n0,n1,n2 2:n3"},
		{"a strategy", "deploymentPolicy: p,", func(*Cluster) {}, "1:n0 2:n1,n2 3:n3"},
		{"the cluster's limit", "", limit("{maxUnavailable: 2}"), "1:n0,n1 2:n2,n3"},
		{"one zone at a time", "", limit("{maxUnavailable: 4, topologyKey: zone}"), "1:n0,n2 2:n1,n3"},
		{"a zone is finished before the next", "", limit("{maxUnavailable: 1, topologyKey: zone}"), "1:n0 2:n2 3:n1 4:n3"},
		{"the limit counts racks", "", limit("{maxUnavailable: 1, topologyKey: zone, wholeRacks: true}"), "1:n0,n2 2:n1,n3"},
		{"a batch has at least one rack", "deploymentPolicy: p,", limit("{maxUnavailable: 2, topologyKey: zone, wholeRacks: true}"), "1:n0,n2 2:n1,n3"},
		{"a busy rack goes last", "", func(c *Cluster) {
			limit("{maxUnavailable: 1, topologyKey: zone, wholeRacks: true}, podNonInterruptLabels: {matchLabels: {a: b}}")(c)
			c.Jobs = func(labels.Selector) view.Jobs { return view.Jobs{ByNode: map[string][]string{"n2": {"ml/job"}}} }
		}, "1:n1,n3 2:n0,n2"},
		{"a busy node goes last", "", func(c *Cluster) {
			limit("{maxUnavailable: 1}, podNonInterruptLabels: {matchLabels: {a: b}}")(c)
			c.Jobs = func(labels.Selector) view.Jobs { return view.Jobs{ByNode: map[string][]string{"n0": {"ml/job"}}} }
		}, "1:n1 2:n2 3:n3 4:n0"},
		{"a cordoned node goes first and keeps the limit spent", "", func(c *Cluster) {
			limit("{maxUnavailable: 1}")(c)
			c.Nodes[2].Spec.Unschedulable = true
		}, "1:n2 BudgetSpent:n0,n1,n3"},
		{"control plane nodes", "", func(c *Cluster) {
			c.Nodes[0].Labels["node-role.kubernetes.io/control-plane"], c.Nodes[1].Labels["node-role.kubernetes.io/control-plane"] = "", ""
		}, "1:n0,n2,n3 2:n1"},
		{"nodes that cannot start", "", func(c *Cluster) {
			c.Nodes[0].Labels[nodewrightv1alpha1.IgnoreLabel], c.Hosts[1].Status.Agent = "true", nil
			c.Nodes[2].Spec.Taints = []corev1.Taint{{Key: "k", Effect: corev1.TaintEffectNoSchedule}}
		}, "1:n3 AgentSilent:n1 Ignored:n0 TaintNotTolerable:n2"},
		{"a suspended fleet", "", func(c *Cluster) { c.FleetPolicy.Status.Verdict = "Suspended" }, "FleetStopped:n0,n1,n2,n3"},
		{"an earlier NodeWright is paused", "", func(c *Cluster) {
			earlier := parse[nodewrightv1alpha1.NodeWright]("first", `nodeSelectors: {matchLabels: {zone: "0"}},`+rebooting)
			earlier.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}
			c.NodeWrights = append(c.NodeWrights, *earlier)
		}, "1:n1,n3 Earlier:n0,n2"},
		{"a missing policy", "deploymentPolicy: other,", func(*Cluster) {}, "NotPossible:n0,n1,n2,n3"},
		{"a halt with a failed node", "deploymentPolicy: p,", func(c *Cluster) {
			install(c, parse[nodewrightv1alpha1.NodeWright]("nw", "deploymentPolicy: p,"+rebooting))
			c.HostWorks = c.HostWorks[:1]
			c.HostWorks[0].Spec.Work[0].Admission.Outcome, c.HostWorks[0].Status.Work[0].Status = "", nodewrightv1alpha1.StatusErroring
			c.NodeWrights[0].Status.CompartmentStatuses = map[string]nodewrightv1alpha1.CompartmentStatus{
				nodewrightv1alpha1.DefaultCompartment: {BatchState: &nodewrightv1alpha1.BatchState{CurrentBatch: 2, ShouldStop: true}},
			}
		}, "Failed:n0 Halted:n1,n2,n3"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newCluster(4)
			c.Policies = append(c.Policies, *parse[nodewrightv1alpha1.DeploymentPolicy]("p", "default: {budget: {percent: 100}, strategy: {exponential: {}}}"))
			tc.edit(c)
			r := forecastOf(t, c, changeTo(tc.spec+rebooting))
			var got []string
			for _, b := range r.Batches {
				var names []string
				for _, n := range b.Nodes {
					names = append(names, n.Name)
				}
				got = append(got, fmt.Sprintf("%d:%s", b.Number, strings.Join(names, ",")))
			}
			for _, b := range r.Blocked {
				got = append(got, b.Reason+":"+strings.Join(b.Nodes, ","))
			}
			if strings.Join(got, " ") != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestOnlyARollbackIsForecastForAQuarantinedNode(t *testing.T) {
	for version, want := range map[string]string{"2.0.0": "n0", "0.9.0": ""} {
		c := newCluster(2)
		install(c, parse[nodewrightv1alpha1.NodeWright]("nw", rebooting))
		m := parse[fettlev1alpha1.Maintenance]("m", "nodeName: n0, steps: [{quarantine: {}}]")
		m.CreationTimestamp = metav1.NewTime(now)
		m.Status = fettlev1alpha1.MaintenanceStatus{NodeUID: "n0", Phase: fettlev1alpha1.MaintenanceQuarantined, EndTime: &m.CreationTimestamp}
		c.Maintenances = append(c.Maintenances, *m)
		got := forecastOf(t, c, changeTo(strings.Replace(rebooting, "1.0.0", version, 1)))
		if strings.Join(got.Skipped, ",") != want || len(got.Blocked) > 0 {
			t.Errorf("%s: skipped %q and blocked %+v, want to skip %q", version, got.Skipped, got.Blocked, want)
		}
	}
}

func TestDrainShowsUnnamedJobs(t *testing.T) {
	for policy, want := range map[string]int{"": 0, "protectedPods: [{matchLabels: {a: b}}]": 1} {
		c := newCluster(1)
		c.FleetPolicy = *parse[fettlev1alpha1.FleetPolicy]("default", policy)
		rollouts := []Rollout{forecastOf(t, c, changeTo(rebooting))}
		drains := NewDrains(rollouts)
		drains.Add(parse[corev1.Pod]("notebook", "nodeName: n0"), eviction.BudgetsIn(nil))
		drains.Finish()
		if pods := rollouts[0].Batches[0].Nodes[0].Pods; len(pods.Waits) != want || pods.Evicted != 1-want {
			t.Errorf("with the FleetPolicy %q: got %+v", policy, pods)
		}
	}
}

func TestEditDuringAHaltIsForecastWithItsCondition(t *testing.T) {
	c := newCluster(1)
	install(c, parse[nodewrightv1alpha1.NodeWright]("nw", rebooting))
	c.NodeWrights[0].Status.Conditions = []metav1.Condition{{Type: status.Halted, Reason: status.NodesHarmed, Message: "harm"}}
	if notes := forecastOf(t, c, changeTo(strings.Replace(rebooting, "1.0.0", "1.0.1", 1))).Notes; !strings.Contains(strings.Join(notes, " "), "harmed nodes get the change first") {
		t.Errorf("got the notes %q", notes)
	}
}

func TestFreshForeignCordonDelaysItsNode(t *testing.T) {
	c := newCluster(2)
	c.Nodes[0].Spec.Unschedulable = true
	c.Nodes[0].Annotations[nodemeta.ForeignCordonRecord] = "2029-12-31T23:30:00Z"
	got := forecastOf(t, c, changeTo(rebooting))
	if len(got.Batches) != 2 || got.Batches[1].Nodes[0].Name != "n0" || got.Batches[1].StartsNow {
		t.Errorf("got the batches %+v, want n0 in a later one", got.Batches)
	}
	if notes := strings.Join(got.Notes, "\n"); !strings.Contains(notes, "until 2030-01-01T00:30:00Z") {
		t.Errorf("the notes lack the end of the wait: %s", notes)
	}
}

func TestWorkOfAChange(t *testing.T) {
	const installed = "packages: {tuning: {version: 2.0.0, image: i, interrupt: {type: reboot}, configMap: {a: old, b: same}, configInterrupts: {a: {type: service, services: [s]}}}}"
	for _, tc := range []struct{ name, old, new, work, note string }{
		{"nothing", "", "", "", ""},
		{"upgrade", "2.0.0", "3.0.0", "{[{tuning 3.0.0 [upgrade config post-interrupt]}] [reboot] true}", ""},
		{"downgrade", "2.0.0", "1.0.0", "{[{tuning 1.0.0 [apply config post-interrupt]}] [reboot] true}", "a lower version does not undo 2.0.0"},
		{"a key with an interrupt", "a: old", "a: new", "{[{tuning 2.0.0 [config post-interrupt]}] [restart s] true}", "the config stage runs again"},
		{"a key without one", "b: same", "b: new", "{[{tuning 2.0.0 [config]}] [] false}", "the config stage runs again"},
		{"env", "image: i", "image: i, env: [{name: A}]", "{[] [] false}", "repeats no completed stage"},
		{"uninstall", "image: i", "image: i, uninstall: {enabled: true, apply: true}", "{[{tuning 2.0.0 [uninstall]}] [reboot] true}", ""},
		{"replacement", "tuning", "other", "{[{other 2.0.0 [apply config post-interrupt]}] [reboot] true}", "not uninstalled"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newCluster(1)
			install(c, parse[nodewrightv1alpha1.NodeWright]("nw", installed))
			r := forecastOf(t, c, changeTo(strings.Replace(installed, tc.old, tc.new, 1)))
			work, notes := "", strings.Join(r.Notes, "\n")
			if len(r.Batches) > 0 {
				work = fmt.Sprint(r.Batches[0].Nodes[0].Work)
			}
			if work != tc.work || !strings.Contains(notes, tc.note) || (notes == "") != (tc.note == "") || (r.Action == Unchanged) != (tc.old == "") {
				t.Errorf("got %s, %s and notes %q; want %s and %q", r.Action, work, notes, tc.work, tc.note)
			}
		})
	}
}

func TestAdoptedPackagesDoNotRunAgain(t *testing.T) {
	c := newCluster(2)
	c.Nodes[0].Annotations[nodewrightv1alpha1.NodeStateAnnotation("nw")] = `{"tuning|1.0.0":{"name":"tuning","version":"1.0.0","stage":"post-interrupt","state":"complete"}}`
	if nodes := forecastOf(t, c, changeTo(rebooting)).Batches[0].Nodes; nodes[0].Drain || len(nodes[0].Packages) > 0 || !nodes[1].Drain {
		t.Errorf("got %+v, want work only on the second node", nodes)
	}
}

func TestForbiddenDowngradeIsRejected(t *testing.T) {
	const spec = "packages: {tuning: {version: 2.0.0, image: i, uninstall: {enabled: true}}}"
	c := newCluster(1)
	install(c, parse[nodewrightv1alpha1.NodeWright]("nw", spec))
	if r := forecastOf(t, c, changeTo(strings.Replace(spec, "2.0.0", "1.0.0", 1))); !strings.Contains(r.Rejected, "cannot downgrade") || len(r.Batches) > 0 {
		t.Errorf("got %+v", r)
	}
}

func TestRuleEffects(t *testing.T) {
	const spec = `nodeSelector: {matchLabels: {pool: a}}, conditions: [{type: Ready, requiredStatus: "True"}], enforcementMode: continuous, taint: {key: a.b/c, effect: NoSchedule}`
	for _, tc := range []struct {
		name, old, new string
		want           []string
	}{
		{"unchanged", "", "", []string{"n1 taint", "n2 taint", "n3 keep"}},
		{"a held node keeps its slot", "continuous", "continuous, maxTainted: 2", []string{"n1 taint", "n2 spare", "n3 keep"}},
		{"a fault closes half of a small pool", "continuous", "continuous, limitPerFault: true", []string{"n1 taint", "n2 spare", "n3 keep"}},
		{"a released node frees its slot", `"True"}]`, `"False"}], maxTainted: 1`, []string{"n0 taint", "n3 untaint"}},
		{"dry run", "continuous", "continuous, dryRun: true", []string{"n1 taint", "n2 taint", "n3 keep"}},
		{"suspended", "continuous", "continuous, suspend: true", nil},
		{"another selector", "pool: a", "pool: b", []string{"n3 untaint"}},
		{"an unread object", "continuous", "continuous, objects: [{name: o}]", []string{"n0 unknown", "n1 taint", "n2 taint", "n3 keep"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newCluster(4)
			c.Rules = append(c.Rules, *parse[readinessv1alpha1.NodeReadinessRule]("r", spec))
			for i := 1; i < 4; i++ {
				c.Nodes[i].Status.Conditions[0].Status = corev1.ConditionFalse
			}
			existing, _ := taints.Compile(&c.Rules[0])
			c.Nodes[3] = *written(&c.Nodes[3], taints.Decide(&c.Nodes[3], taints.NewRules(existing), taints.Observed{}))
			change := Change{Rules: []*readinessv1alpha1.NodeReadinessRule{parse[readinessv1alpha1.NodeReadinessRule]("r", strings.Replace(spec, tc.old, tc.new, 1))}}
			unread := func(*corev1.Node, readinessv1alpha1.ObjectRequirement) (corev1.ConditionStatus, string) {
				return "", "unread"
			}
			var got []string
			for _, n := range Rules(c, change, unread, now)[0].Nodes {
				got = append(got, n.Name+" "+n.Effect)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func BenchmarkRollouts(b *testing.B) {
	c := newCluster(5000)
	for _, budget := range []string{"count: 1", "percent: 5"} {
		b.Run(budget, func(b *testing.B) {
			for b.Loop() {
				forecastOf(b, c, changeTo("interruptionBudget: {"+budget+"},"+rebooting))
			}
		})
	}
}
