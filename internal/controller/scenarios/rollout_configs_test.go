package scenarios

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/nodewright/sealing"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// withConfig replaces the packages with a single one that has a config. An empty value means no config.
func withConfig(pkg, value string) func(*nodewrightv1alpha1.NodeWrightSpec) {
	return func(spec *nodewrightv1alpha1.NodeWrightSpec) {
		p := nodewrightv1alpha1.Package{Version: "1.0.0", Image: "example.com/tuning"}
		if value != "" {
			p.ConfigMap = map[string]string{"a.conf": value}
		}
		spec.Packages = map[string]nodewrightv1alpha1.Package{pkg: p}
	}
}

func TestConfigMapWriteFailureBlocksOnlyItsNodeWright(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.sim.ControllerConn.SetFaults(denyWrites("configmaps"))
		f.create(t, nodeWright("calm"), nodeWright("set", withConfig("tuning", "1")))
		f.startController(t)
		f.awaitCondition(t, "set", status.NotPossible, status.ConfigNotWritten)
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "1/1")
		if f.admissionOf(t, "n0", "set") != nil {
			t.Error("a node was admitted without the config")
		}
		f.sim.ControllerConn.SetFaults(memapi.Faults{})
		f.awaitStatus(t, "set", nodewrightv1alpha1.StatusComplete, "1/1")

		f.sim.ControllerConn.SetFaults(denyWrites("configmaps"))
		f.edit(t, "set", func(nw *nodewrightv1alpha1.NodeWright) { withConfig("tuning", "2")(&nw.Spec) })
		f.awaitCondition(t, "set", status.ConfigHeld, status.ConfigNotWritten)
	})
}

// If two packages map to the same ConfigMap name, the first keeps it for as long as it maps to that name.
func TestPackagesDoNotShareConfigMap(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		checkValue := func(want string) {
			t.Helper()
			c := &corev1.ConfigMap{}
			if err := f.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "gpu-nvidia-tuning-1.0.0"}, c); err != nil || c.Data["a.conf"] != want {
				t.Errorf("ConfigMap data = %v, want %s (error: %v)", c.Data, want, err)
			}
		}
		f.create(t, nodeWright("gpu", withConfig("nvidia-tuning", "first")))
		f.startController(t)
		f.awaitStatus(t, "gpu", nodewrightv1alpha1.StatusComplete, "1/1")
		f.create(t, nodeWright("gpu-nvidia", withConfig("tuning", "second")))
		f.awaitCondition(t, "gpu-nvidia", status.NotPossible, status.ConfigNameTaken)
		checkValue("first")
		f.edit(t, "gpu", func(nw *nodewrightv1alpha1.NodeWright) { withConfig("other", "first")(&nw.Spec) })
		f.awaitStatus(t, "gpu-nvidia", nodewrightv1alpha1.StatusComplete, "1/1")
		checkValue("second")
	})
}

func TestAddingFirstOrRemovingLastConfigKeyIsDeferred(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ name, before, after string }{{"add the first key", "", "1"}, {"remove the last key", "1", ""}} {
		t.Run(tc.name, func(t *testing.T) {
			simulate(t, func(t *testing.T, f *fixture) {
				f.createNodes(t, 1)
				f.agents.setBehavior("n0", func(_ *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
					p.Status = nodewrightv1alpha1.StatusInProgress
					for i := range p.Packages {
						p.Packages[i].Stage, p.Packages[i].State = "apply", "in_progress"
					}
				})
				planned := func(value string) bool {
					p := plannedOf(f.work(t, "n0"), "calm")
					return p != nil && (p.Packages[0].Config != nil) == (value != "")
				}
				f.create(t, nodeWright("calm", withConfig("tuning", tc.before)))
				f.startController(t)
				f.awaitCondition(t, "calm", status.ApplyPackage, status.ApplyPackage)
				f.edit(t, "calm", func(nw *nodewrightv1alpha1.NodeWright) { withConfig("tuning", tc.after)(&nw.Spec) })
				f.awaitCondition(t, "calm", status.ConfigHeld, status.NodesNotFinished)
				if !planned(tc.before) {
					t.Error("the change was planned while the node is still applying the previous config")
				}
				f.agents.setBehavior("n0", nil)
				await.That(t, "the change to be planned", func() bool { return planned(tc.after) })
			})
		})
	}
}

// A config change waits until every node has finished with the previous config, and the status reports that.
func TestConfigChangeIsDeferred(t *testing.T) {
	t.Parallel()
	simulate(t, configChangeIsDeferred)
}

func configChangeIsDeferred(t *testing.T, f *fixture) {
	f.createNodes(t, 2)
	config := func(value string) func(*nodewrightv1alpha1.NodeWrightSpec) {
		return func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			p := spec.Packages["tuning"]
			p.ConfigMap = map[string]string{"a.conf": value}
			spec.Packages["tuning"] = p
		}
	}
	f.agents.setBehavior("n1", func(_ *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
		p.Status = nodewrightv1alpha1.StatusInProgress
		for i := range p.Packages {
			p.Packages[i].Stage, p.Packages[i].State = "apply", "in_progress"
		}
	})
	f.create(t, &corev1.ConfigMap{Namespace: namespace, Name: "calm-tuning-1.0.0", Data: map[string]string{"a.conf": "of another controller"}})
	f.create(t, nodeWright("calm", config("1")))
	f.startController(t)
	activeValue := func() string {
		c := &corev1.ConfigMap{}
		if err := f.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: "calm-tuning-1.0.0"}, c); err != nil {
			return err.Error()
		}
		return c.Data["a.conf"]
	}
	await.That(t, "the first node to succeed", func() bool {
		a := f.admissionOf(t, "n0", "calm")
		return a != nil && a.Outcome == fettlev1alpha1.AdmissionSucceeded && activeValue() == "1"
	})
	f.edit(t, "calm", func(nw *nodewrightv1alpha1.NodeWright) { config("2")(&nw.Spec) })
	f.awaitCondition(t, "calm", status.ConfigHeld, status.NodesNotFinished)
	if got := activeValue(); got != "1" {
		t.Errorf("active config = %q while a node is still applying the previous one", got)
	}
	hash := plannedOf(f.work(t, "n0"), "calm").Packages[0].Config.Hash
	f.agents.setBehavior("n1", nil)
	await.That(t, "the change to be applied on all nodes", func() bool {
		for _, n := range []string{"n0", "n1"} {
			if p := plannedOf(f.work(t, n), "calm"); p.Packages[0].Config.Hash == hash || p.Admission.Outcome != fettlev1alpha1.AdmissionSucceeded {
				return false
			}
		}
		return activeValue() == "2"
	})
}

// Only the agent on the target host can read the values that a package takes from a Secret.
func TestSecretsAreSealed(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		key, err := sealing.LoadOrCreate(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		node := f.node(t, "n0")
		host := f.waitForHost(t, node)
		refer := func(key string, optional bool) *nodewrightv1alpha1.EnvVarSource {
			return &nodewrightv1alpha1.EnvVarSource{SecretKeyRef: &nodewrightv1alpha1.KeySelector{Name: "token", Key: key, Optional: &optional}}
		}
		f.create(t, nodeWright("calm", func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			p := spec.Packages["tuning"]
			p.Env = []nodewrightv1alpha1.EnvVar{{Name: "TOKEN", ValueFrom: refer("value", false)}, {Name: "OTHER", ValueFrom: refer("absent", true)}}
			spec.Packages["tuning"] = p
		}))
		f.startController(t, func(o *controller.Options) { o.ImagePullSecret = "pull" })
		f.awaitEventThat(t, "about the missing Secret", func(e eventsv1.Event) bool { return e.Regarding.Kind == "NodeWright" && e.Action == "HandOver" })
		f.awaitCondition(t, "calm", status.Blocked, status.Unsealed)
		if f.admissionOf(t, "n0", "calm") != nil {
			t.Error("the node was admitted without its Secret")
		}
		f.create(t,
			&corev1.Secret{Namespace: namespace, Name: "token", Data: map[string][]byte{"value": []byte("hush")}},
			&corev1.Secret{Namespace: namespace, Name: "pull", Type: corev1.SecretTypeDockerConfigJson,
				Data: map[string][]byte{corev1.DockerConfigJsonKey: []byte(`{"auths":{}}`)}})
		f.agents.setBehavior("n0", func(_ *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
			p.Status = nodewrightv1alpha1.StatusComplete // only the test has the key
		})
		previous := host.DeepCopy()
		host.Status.Agent.PublicKey = key.PublicKey()
		if err := f.Status().Patch(t.Context(), host, client.MergeFrom(previous)); err != nil {
			t.Fatal(err)
		}
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "1/1")
		await.That(t, "the Blocked condition to be removed", func() bool {
			return apimeta.FindStatusCondition(f.get(t, "calm").Status.Conditions, status.Blocked) == nil
		})
		planned := plannedOf(f.work(t, "n0"), "calm")
		for name, want := range map[string]string{nodewright.ValueName("tuning", "TOKEN"): "hush", nodewright.PullSecretName: `{"auths":{}}`} {
			got, err := key.Open(planned.Sealed[name], sealing.Binding{NodeUID: string(node.UID), Work: string(planned.UID), Name: name})
			if string(got) != want {
				t.Errorf("%s decrypts to unexpected value %q (error: %v)", name, got, err)
			}
		}
		if len(planned.Sealed) != 2 {
			t.Errorf("got %d sealed values, want 2", len(planned.Sealed))
		}
	})
}
