package hostwork_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/machines"
)

// clusterNode is a host in a cluster whose agent runs as the shipped unit. The test acts as the controller.
type clusterNode struct {
	*host
	cluster *controlplane.ControlPlane
	admin   client.Client
	node    *corev1.Node
	// image is the repository of the package, in a registry on loopback.
	image string
}

func newClusterNode(t *testing.T) *clusterNode {
	t.Helper()
	c := controlplane.ForTest(t, controlplane.Options{Audit: true})
	const deploy = "../../../deploy/"
	if err := c.Apply(t.Context(), deploy+"crds", deploy+"daemonset/00-namespaces.yaml", deploy+"daemonset/10-rights.yaml", deploy+"daemonset/15-policies.yaml"); err != nil {
		t.Fatal(err)
	}
	kinds := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{scheme.AddToScheme, fettlev1alpha1.AddToScheme} {
		if err := add(kinds); err != nil {
			t.Fatal(err)
		}
	}
	admin, err := client.New(c.Config(), client.Options{Scheme: kinds})
	if err != nil {
		t.Fatal(err)
	}
	m := &clusterNode{cluster: c, admin: admin, node: &corev1.Node{Name: "member", Labels: map[string]string{"rack": "a3"}}, image: servePackage(t)}
	if err := admin.Create(t.Context(), m.node); err != nil {
		t.Fatal(err)
	}
	await.That(t, "HostWorks are served", func() bool { return admin.List(t.Context(), &fettlev1alpha1.HostWorkList{}) == nil })
	path, err := c.ServiceAccountKubeconfig(t.Context(), "fettle-system", "nodeagent", m.node)
	if err != nil {
		t.Fatal(err)
	}
	kubeconfig, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	m.host = newHost(t, "nodeName: member\nkubeconfig: /etc/fettle/kubeconfig\nchecks:\n- {name: default-route, disabled: true}\n",
		machines.File{Path: "/etc/fettle/kubeconfig", Text: string(kubeconfig), Mode: 0o600}, machines.File{Path: "/etc/fettle/plan.d/old.yaml", Text: "apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWright\nmetadata: {name: old}\n"})
	return m
}

// servePackage starts a registry on loopback, pushes the package, and returns its repository.
func servePackage(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(server.Close)
	repository := strings.TrimPrefix(server.URL, "http://") + "/scripts"
	index, err := layout.ImageIndexFromPath(stack.ScriptsPackage(t, "1.1.1", ran))
	if err != nil {
		t.Fatal(err)
	}
	manifest, err := index.IndexManifest()
	if err != nil {
		t.Fatal(err)
	}
	image, err := index.Image(manifest.Manifests[0].Digest)
	if err != nil {
		t.Fatal(err)
	}
	image = addNonRootFiles(t, image)
	tag, err := name.NewTag(repository + ":1.1.1")
	if err != nil {
		t.Fatal(err)
	}
	if err := remote.Write(tag, image); err != nil {
		t.Fatal(err)
	}
	return repository
}

// configure creates the package's ConfigMap and returns the reference to it for a plan.
func (m *clusterNode) configure(name string, data map[string]string) *fettlev1alpha1.PlannedConfig {
	m.t.Helper()
	if err := m.admin.Create(m.t.Context(), &corev1.ConfigMap{Name: name, Namespace: "fettle-system", Data: data}); err != nil {
		m.t.Fatal(err)
	}
	return &fettlev1alpha1.PlannedConfig{ConfigMap: name, Hash: nodewright.ConfigHash(data)}
}

// admittedWork returns the plan of a NodeWright with the package and an admission.
func (m *clusterNode) admittedWork(revision, admission string, interrupt v1alpha1.Interrupt) fettlev1alpha1.PlannedWork {
	return fettlev1alpha1.PlannedWork{
		NodeWright: "gpu", UID: "0b1f8a52-6a0d-4d1c-9f5e-5d1c2a3e7f10", Generation: 1, Revision: revision,
		Packages: []fettlev1alpha1.PlannedPackage{{Name: "tuning", Desired: fettlev1alpha1.DesiredApplied,
			Spec: v1alpha1.Package{Version: "1.1.1", Image: m.image, Interrupt: &interrupt, Env: []v1alpha1.EnvVar{{Name: "RACK", Value: "a3"}, {Name: "API", Value: "https://$(KUBERNETES_SERVICE_HOST)"}}}}},
		Admission: &fettlev1alpha1.Admission{ID: admission, NotAfter: metav1.NewTime(time.Now().Add(time.Hour))},
	}
}

// setWork writes the plan to the HostWork, which it creates if necessary.
func (m *clusterNode) setWork(work ...fettlev1alpha1.PlannedWork) {
	m.t.Helper()
	is := &fettlev1alpha1.HostWork{}
	if err := m.admin.Get(m.t.Context(), client.ObjectKeyFromObject(m.node), is); err != nil {
		is = &fettlev1alpha1.HostWork{Name: m.node.Name, Spec: fettlev1alpha1.HostWorkSpec{NodeUID: m.node.UID, FormatVersion: 1, Work: work}}
		if err := m.admin.Create(m.t.Context(), is); err != nil {
			m.t.Fatal(err)
		}
		return
	}
	m.setSteps(is.Spec.FormatVersion, work...)
}

// awaitWork waits until the NodeWright's progress in the HostWork matches, and returns the status and that progress.
func (m *clusterNode) awaitWork(what string, matches func(fettlev1alpha1.WorkProgress) bool) (fettlev1alpha1.HostWorkStatus, fettlev1alpha1.WorkProgress) {
	m.t.Helper()
	var is fettlev1alpha1.HostWork
	t := m.t
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("last HostWork status: %+v", is.Status)
		}
	})
	await.That(t, what, func() bool {
		err := m.admin.Get(t.Context(), client.ObjectKeyFromObject(m.node), &is)
		return err == nil && len(is.Status.Work) == 1 && matches(is.Status.Work[0])
	})
	return is.Status, is.Status.Work[0]
}

func (m *clusterNode) exists(path string) bool {
	_, err := m.Exec(context.WithoutCancel(m.t.Context()), "test", "-e", path)
	return err == nil
}

func TestWorkInACluster(t *testing.T) {
	t.Parallel()
	m := newClusterNode(t)
	m.run("printf '[Service]\\nType=oneshot\\nRemainAfterExit=yes\\nExecStart=/bin/sh -c \"echo x >> /var/lib/restarts\"\\n' > /etc/systemd/system/served.service; systemctl daemon-reload; systemctl start served")
	service := v1alpha1.Interrupt{Type: v1alpha1.InterruptService, Services: []string{"served"}}
	drained := func(p fettlev1alpha1.PlannedWork) fettlev1alpha1.PlannedWork {
		a := *p.Admission
		a.Drained, p.Admission = true, &a
		return p
	}
	first := m.admittedWork("r1", "one", service)
	first.Packages[0].Config = &fettlev1alpha1.PlannedConfig{ConfigMap: "gpu-tuning-1.1.1", Hash: "not yet"}

	t.Run("a missing ConfigMap blocks the work", func(t *testing.T) {
		m.t = t
		m.setWork(first)
		_, w := m.awaitWork("the missing ConfigMap is reported", func(w fettlev1alpha1.WorkProgress) bool { return w.Reason == plan.ConfigMapMissing })
		if w.AdmissionID != "one" || w.Status != v1alpha1.StatusBlocked {
			t.Errorf("%+v", w)
		}
	})
	t.Run("the work waits for the drain and survives a kill of the agent", func(t *testing.T) {
		m.t = t
		first.Packages[0].Config = m.configure("gpu-tuning-1.1.1", map[string]string{
			"apply.sh":  "echo $API:$KUBERNETES_SERVICE_PORT > /run/api; echo of rack $RACK; cat $SKYHOOK_NODE_META_DIR/labels.json 2>/dev/null || true",
			"config.sh": "touch /run/begun; while [ ! -e /run/go ]; do sleep 0.1; done",
		})
		first.Revision = "r2"
		m.setWork(first)
		m.awaitWork("the agent requests a drain", func(w fettlev1alpha1.WorkProgress) bool {
			return w.NeedsDrain && w.Revision == "r2" && w.AdmissionID == "one"
		})
		if got := m.steps(); len(got) > 0 {
			t.Errorf("ran %q before the drain", got)
		}
		m.setWork(drained(first))
		await.That(t, "a step runs", func() bool { return m.exists("/run/begun") })
		m.run("systemctl kill --signal=KILL --kill-whom=main " + unit)
		m.run("touch /run/go")
		status, w := m.awaitWork("the work is complete", func(w fettlev1alpha1.WorkProgress) bool { return w.Status == v1alpha1.StatusComplete })
		if p := w.Packages[0]; len(w.Packages) != 1 || p.Stage != "post-interrupt" || p.State != "complete" || !strings.HasPrefix(p.Digest, "sha256:") || w.NeedsDrain || w.Revision != "r2" || status.ObservedFormatVersion != 1 {
			t.Errorf("%+v", status)
		}
		if got := m.steps(); !slices.Equal(got, all) {
			t.Errorf("ran %q", got)
		}
		if got, want := m.run("cat /run/api"), strings.TrimSuffix(m.cluster.Config().Host, "/"); got != want {
			t.Errorf("the step got the address %q, want %q", got, want)
		}
		if restarts := m.run("wc -l < /var/lib/restarts"); restarts != "2" { // the first line is from the initial start
			t.Errorf("the service was started %s times", restarts)
		}
		got := m.awaitLocalWork("nodeagent status reports the work as complete", func(w api.Work) bool { n, _ := tuning(w); return n.Status == "complete" })
		if n, _ := tuning(got); n.Origin != "HostWork" || len(got.Errors) != 1 || !strings.Contains(got.Errors[0].Message, "joined to a cluster") {
			t.Errorf("%+v", got)
		}
		if out, err := m.Exec(t.Context(), "nodeagent", "rerun", "tuning", "--stage", "config"); err == nil || !strings.Contains(out+err.Error(), "Operation") {
			t.Errorf("got %s (error %v), want the local rerun to be rejected", out, err)
		}
	})
	t.Run("no work starts under a closed admission", func(t *testing.T) {
		m.t = t
		closed := drained(first)
		closed.Admission.Outcome = fettlev1alpha1.AdmissionSucceeded
		again := closed
		again.Packages = slices.Clone(closed.Packages)
		again.Packages[0].Rerun = &fettlev1alpha1.StageRerun{ID: "1", Stage: "apply"}
		again.Revision = "r3"
		m.setWork(again)
		m.awaitWork("the new revision is waiting", func(w fettlev1alpha1.WorkProgress) bool {
			return w.Revision == "r3" && w.Status == v1alpha1.StatusWaiting
		})
		if got := m.steps(); len(got) > 0 {
			t.Errorf("ran %q", got)
		}
	})
	t.Run("one admission allows one reboot", func(t *testing.T) {
		m.t = t
		before, err := m.BootID()
		if err != nil {
			t.Fatal(err)
		}
		second := drained(m.admittedWork("r4", "two", v1alpha1.Interrupt{Type: v1alpha1.InterruptReboot}))
		second.Packages[0].Config = first.Packages[0].Config
		second.Packages[0].Rerun = &fettlev1alpha1.StageRerun{ID: "2", Stage: "apply"}
		m.run("touch /run/go")
		m.setWork(second)
		after, err := m.AwaitBoot(t.Context(), before)
		if err != nil {
			t.Fatal(err)
		}
		m.run("touch /run/go")
		status, w := m.awaitWork("the work is complete", func(w fettlev1alpha1.WorkProgress) bool {
			return w.Status == v1alpha1.StatusComplete && w.Revision == "r4"
		})
		want := fettlev1alpha1.InterruptProgress{AdmissionID: "two", Type: v1alpha1.InterruptReboot, State: "complete", Phase: "Done", BootIDBefore: before}
		if w.Interrupt == nil || fmt.Sprint(*w.Interrupt) != fmt.Sprint(want) || status.BootID != after {
			t.Errorf("%+v", status)
		}
		second.Revision = "r5"
		second.Packages[0].Rerun = &fettlev1alpha1.StageRerun{ID: "3", Stage: "interrupt"}
		m.setWork(second)
		m.awaitWork("a second reboot needs a new admission", func(w fettlev1alpha1.WorkProgress) bool { return w.NeedsAdmission && w.Revision == "r5" })
		if again, err := m.BootID(); err != nil || again != after {
			t.Errorf("rebooted twice under one admission: %q %v", again, err)
		}
	})
	t.Run("removed work is not uninstalled", func(t *testing.T) {
		m.t = t
		m.steps()
		m.setWork()
		m.awaitWork("the work is reported as Gone", func(w fettlev1alpha1.WorkProgress) bool { return w.Reason == "Gone" && len(w.Packages) == 1 })
		if got := m.steps(); len(got) > 0 {
			t.Errorf("ran %q", got)
		}
	})
	t.Run("steps of a Maintenance", func(t *testing.T) {
		m.t = t
		maintenanceSteps(t, m)
	})
	t.Run("from a pod", func(t *testing.T) {
		m.t = t
		fromAPod(t, m)
	})
}
