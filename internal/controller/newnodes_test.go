package controller

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/webhook"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/kubelet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

func taintNewNodes(r *rule) { r.Spec.TaintNewNodes = true }

// TestNewNodesByPolicy registers nodes with kubelet credentials in a cluster whose admission policy taints them.
func TestNewNodesByPolicy(t *testing.T) {
	controlplane.NeedsNewest(t)
	t.Parallel()
	w := newFixture(t, func(o *controlplane.Options) { o.Scheduler = true })
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/new-nodes/policy.yaml"); err != nil {
		t.Fatal(err)
	}
	w.createRule(t, "probe", "probe", taintNewNodes)
	await.That(t, "the policy is active", func() bool {
		return taintedWith("r.example.com/probe")(w.registerNode(t, "probe", "probe", client.DryRunAll))
	})
	testNewNodes(t, w)

	t.Run("nodes are tainted while the controller is down, and released when it starts", func(t *testing.T) {
		w.createRule(t, "away", "away", taintNewNodes)
		w.waitForNewNodeTaint(t, "away")
		w.registerNode(t, "away-1", "away")
		w.setNodeCondition(t, "away-1", network, "True")
		w.runController(t, testOptions(t))
		w.waitForTaints(t, "away-1")
	})

	t.Run("a node joins although the taints of its rules exceed the size limit of annotations", func(t *testing.T) {
		const many = 60
		name := func(i int) string { return fmt.Sprintf("full-%02d", i) }
		for i := range many {
			w.createRule(t, name(i), "full", func(r *rule) {
				r.Spec.TaintNewNodes = true
				for k := range 8 {
					prefix := fmt.Sprintf("r%02d.t%d.", i, k)
					key := prefix + strings.Repeat(strings.Repeat("x", 59)+".", 4) + "y/" + strings.Repeat("n", 63)
					if k == 0 {
						r.Spec.Taint.Key = key
					} else {
						r.Spec.Taints = append(r.Spec.Taints, readinessv1alpha1.TaintSpec{Key: key, Effect: "PreferNoSchedule"})
					}
				}
			})
		}
		w.createRule(t, "known", "known", taintNewNodes)
		w.waitForNewNodeTaint(t, "known") // implies that admission also knows the earlier rules
		n := w.registerNode(t, "full", "full")
		if recorded, with := len(taints.ReadRecord(n)), strings.Fields(taintsOf(n)); recorded == 0 || recorded != len(with) {
			t.Errorf("created with %d taints and %d recorded, want equal non-zero counts", len(with), recorded)
		}
	})

	t.Run("nodes can join without the CRD and without the policy", func(t *testing.T) {
		if _, err := w.Kubectl(t.Context(), "delete", "customresourcedefinition", "nodereadinessrules.readiness.node.x-k8s.io"); err != nil {
			t.Fatal(err)
		}
		w.registerNode(t, "no-rules", "probe")
		if _, err := w.Kubectl(t.Context(), "delete", "--filename=../../deploy/new-nodes/policy.yaml"); err != nil {
			t.Fatal(err)
		}
		await.That(t, "the policy is no longer active", func() bool {
			return taintsOf(w.registerNode(t, "no-policy", "probe", client.DryRunAll)) == ""
		})
	})
}

// TestNewNodesByWebhook tests the same with the webhook. Two replicas serve it, and one of them leads. The API server
// reaches them through their Service, which points to localhost here.
func TestNewNodesByWebhook(t *testing.T) {
	t.Parallel()
	w := newFixture(t, func(o *controlplane.Options) { o.Scheduler = true })
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/controller/25-webhook.yaml", "../../deploy/new-nodes/webhook.yaml"); err != nil {
		t.Fatal(err)
	}
	w.createRule(t, "probe", "probe", taintNewNodes)
	if n := w.registerNode(t, "unanswered", "probe"); taintsOf(n) != "" {
		t.Errorf("created with taints %s although no webhook is running", taintsOf(n))
	}

	// Raise the webhook's short timeout, because the test host may be busy.
	w.patchWebhook(t, `[{"op":"replace","path":"/webhooks/0/timeoutSeconds","value":30}]`)
	address := w.routeWebhook(t)
	binary := programs.Path(t, "controller")
	first := w.startBinary(t, binary, "--leader-elect", "--webhook-bind-address="+address)
	await.That(t, "the webhook responds", func() bool {
		return taintedWith("r.example.com/probe")(w.registerNode(t, "probe", "probe", client.DryRunAll))
	})
	t.Run("no pod is scheduled to a node before it meets its rule", func(t *testing.T) { testNeverScheduledTooSoon(t, w) })

	if log := first.LogTail(); strings.Contains(log, recordsPolicy) { // the policy is applied, and the controller is permitted to read it
		t.Errorf("the log mentions the policy:\n%s", log)
	}

	other := w.routeWebhook(t)
	second := w.startBinary(t, binary, "--leader-elect", "--webhook-bind-address="+other)
	t.Run("a replica that is not the leader also responds", func(t *testing.T) { w.waitForNewNodeTaint(t, "probe") })
	first.Kill() // the other replica maintains the certificates once it leads

	t.Run("a deleted Secret and a removed CA bundle are restored", func(t *testing.T) {
		secret := &corev1.Secret{Namespace: Namespace, Name: webhook.Secret}
		if err := w.Delete(t.Context(), secret); err != nil {
			t.Fatal(err)
		}
		await.That(t, "the Secret is recreated", func() bool { return w.Get(t.Context(), client.ObjectKeyFromObject(secret), secret) == nil })
		w.patchWebhook(t, `[{"op":"remove","path":"/webhooks/0/clientConfig/caBundle"}]`)
		w.waitForNewNodeTaint(t, "probe")
	})

	// On a busy host the burst can delay the renewal of the leader's Lease, and no kubelet would restart the controller.
	second.Kill()
	w.startBinary(t, binary, "--webhook-bind-address="+w.routeWebhook(t))
	t.Run("many nodes that join at once are all created with the taint", func(t *testing.T) {
		testBurst(t, w)
	})

	t.Run("nodes join unchanged without the webhook configuration", func(t *testing.T) {
		if _, err := w.Kubectl(t.Context(), "delete", "--filename=../../deploy/new-nodes/webhook.yaml"); err != nil {
			t.Fatal(err)
		}
		await.That(t, "the webhook is no longer called", func() bool {
			return taintsOf(w.registerNode(t, "no-webhook", "probe", client.DryRunAll)) == ""
		})
	})
}

// TestUninstallNewNodeTainting uninstalls in the order of docs/guides/new-nodes.md. It first shows what happens to nodes if
// the controller is removed too early.
func TestUninstallNewNodeTainting(t *testing.T) {
	controlplane.NeedsNewest(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/guides/new-nodes.md")
	if err != nil {
		t.Fatal(err)
	}
	w := newFixture(t)
	runDocumented := func(t *testing.T, command string) {
		t.Helper()
		if !strings.Contains(string(page), "`kubectl "+command+"`") {
			t.Fatalf("the page does not contain: kubectl %s", command)
		}
		command = strings.NewReplacer("deploy/", "../../deploy/", "readiness.k8s.io/network", "r.example.com/network").Replace(command)
		w.kubectl(t, strings.Fields(command)...)
	}
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/new-nodes/policy.yaml"); err != nil {
		t.Fatal(err)
	}
	stop := w.runController(t, testOptions(t))
	r := w.createRule(t, "network", "network", taintNewNodes)
	w.waitForNewNodeTaint(t, "network")
	const held = "r.example.com/network=pending:NoSchedule"

	t.Run("without the controller the taint stays until the documented command removes it", func(t *testing.T) {
		stop()
		n := w.registerNode(t, "stuck", "network")
		if got := taintsOf(n); got != held || !taints.ReadRecord(n).HasOwner(r.UID) {
			t.Errorf("created with unexpected taints %s and annotations %v", got, n.Annotations)
		}
		runDocumented(t, "taint nodes --all readiness.k8s.io/network-")
		w.waitForTaints(t, "stuck")
	})
	stop = w.runController(t, testOptions(t))
	w.waitForTaints(t, "stuck", held)

	t.Run("first remove the admission policy", func(t *testing.T) {
		runDocumented(t, "delete -f deploy/new-nodes/policy.yaml")
		await.That(t, "new nodes have no taints", func() bool { return taintsOf(w.registerNode(t, "dry-run", "network", client.DryRunAll)) == "" })
		w.registerNode(t, "late", "network")
		w.waitForTaints(t, "late", held) // added by the controller
	})
	t.Run("then delete the rules, which releases their nodes", func(t *testing.T) {
		if err := w.Delete(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		for _, node := range []string{"stuck", "late"} {
			w.waitForTaints(t, node)
			if n := w.getNode(t, node); len(taints.ReadRecord(n)) > 0 {
				t.Errorf("node %s still has a taint record: %v", node, n.Annotations)
			}
		}
	})
	t.Run("then remove the controller and the CRDs, after which new nodes are unaffected", func(t *testing.T) {
		stop()
		w.kubectl(t, "delete", "--ignore-not-found", "--filename=../../deploy/controller")
		must.NoError(t, w.DeleteCRDs(t.Context(), "--filename=../../deploy/crds"))
		n := w.registerNode(t, "free", "network")
		if taintsOf(n) != "" || len(n.Annotations) > 0 {
			t.Errorf("created with unexpected taints %s and annotations %v", taintsOf(n), n.Annotations)
		}
	})
}

// routeWebhook points the webhook's Service to a free local port and returns host:port.
func (f *fixture) routeWebhook(t *testing.T) string {
	t.Helper()
	p, err := port.Reserve(port.ReuseAddress)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Release() })
	service := &corev1.Service{Namespace: Namespace, Name: webhook.Service}
	external := `{"spec":{"type":"ExternalName","externalName":"localhost","clusterIP":null,"clusterIPs":null}}`
	if err := f.Patch(t.Context(), service, client.RawPatch(types.MergePatchType, []byte(external))); err != nil {
		t.Fatal(err)
	}
	f.patchWebhook(t, `[{"op":"replace","path":"/webhooks/0/clientConfig/service/port","value":`+p.String()+`}]`)
	return "127.0.0.1:" + p.String()
}

func (f *fixture) patchWebhook(t *testing.T, patch string) {
	t.Helper()
	configuration := &admissionregistrationv1.MutatingWebhookConfiguration{Name: webhook.Configuration}
	if err := f.Patch(t.Context(), configuration, client.RawPatch(types.JSONPatchType, []byte(patch))); err != nil {
		t.Fatal(err)
	}
}

// testNewNodes checks behaviour that does not depend on how new nodes are tainted. No controller runs before or after
// it.
func testNewNodes(t *testing.T, w *fixture) {
	t.Run("no pod is scheduled to a node before it meets its rule", func(t *testing.T) {
		defer w.runController(t, testOptions(t))()
		testNeverScheduledTooSoon(t, w)
	})

	t.Run("only active rules that opted in taint new nodes", func(t *testing.T) {
		w.createRule(t, "plain", "choosy")
		w.createRule(t, "suspended", "choosy", taintNewNodes, func(r *rule) { r.Spec.Suspend = true })
		w.createRule(t, "dry", "choosy", taintNewNodes, dryRun)
		deleting := w.createRule(t, "deleting", "choosy", taintNewNodes, func(r *rule) { r.Finalizers = []string{"example.com/stays"} })
		if err := w.Delete(t.Context(), deleting); err != nil {
			t.Fatal(err)
		}
		w.createRule(t, "choosy", "choosy", taintNewNodes)
		w.waitForNewNodeTaint(t, "choosy")
		await.That(t, "a node of the pool has exactly one taint", func() bool {
			return taintsOf(w.registerNode(t, "choosy-1", "choosy", client.DryRunAll)) == "r.example.com/choosy=pending:NoSchedule"
		})
		w.editRule(t, "deleting", func(r *rule) { r.Finalizers = nil })
	})

	t.Run("NoExecute requires allowEviction, and a rule's taints are added together", func(t *testing.T) {
		noExecute := func(r *rule) { r.Spec.Taint.Effect = "NoExecute" }
		w.createRule(t, "evicts", "evicts", taintNewNodes, noExecute, func(r *rule) { r.Spec.AllowEviction = true })
		w.createRule(t, "withheld", "evicts", taintNewNodes, noExecute, func(r *rule) {
			r.Spec.Taints = []readinessv1alpha1.TaintSpec{{Key: "startup-taint.cluster-autoscaler.kubernetes.io/x", Effect: "NoSchedule"}}
		})
		w.waitForNewNodeTaint(t, "evicts")
		await.That(t, "a node has all the taints", func() bool {
			return taintsOf(w.registerNode(t, "evicts-1", "evicts", client.DryRunAll)) ==
				"r.example.com/evicts=pending:NoExecute r.example.com/withheld=pending:NoSchedule startup-taint.cluster-autoscaler.kubernetes.io/x=:NoSchedule"
		})
	})

	t.Run("a taint from the kubelet is not recorded until the controller adopts it", func(t *testing.T) {
		w.createRule(t, "brought", "brought", taintNewNodes)
		w.waitForNewNodeTaint(t, "brought")
		n := w.registerNode(t, "brought-1", "brought", corev1.Taint{Key: "r.example.com/brought", Value: "kubelet", Effect: "NoSchedule"})
		if got := taintsOf(n); got != "r.example.com/brought=kubelet:NoSchedule" || len(taints.ReadRecord(n)) > 0 {
			t.Errorf("created with taints %s and record %v, want the kubelet's taint and no record", got, taints.ReadRecord(n))
		}
	})

	t.Run("a rule that is met from the start releases its new nodes", func(t *testing.T) {
		w.createRule(t, "fulfilled", "fulfilled", taintNewNodes, func(r *rule) { r.Spec.Conditions[0].DefaultStatus = "True" })
		w.waitForNewNodeTaint(t, "fulfilled")
		w.registerNode(t, "fulfilled-1", "fulfilled")
		stop := w.runController(t, testOptions(t))
		w.waitForTaints(t, "fulfilled-1")
		stop()
	})

	t.Run("the taint of a rule that was deleted before the first reconcile is removed", func(t *testing.T) {
		r := w.createRule(t, "gone", "gone", taintNewNodes)
		w.waitForNewNodeTaint(t, "gone")
		n := w.registerNode(t, "gone-1", "gone")
		if !taints.ReadRecord(n).HasOwner(r.UID) {
			t.Errorf("created without a record: %v", n.Annotations)
		}
		if err := w.Delete(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		stop := w.runController(t, testOptions(t))
		w.waitForTaints(t, "gone-1")
		stop()
	})

	t.Run("many nodes that join at once are all created with the taint and then released", func(t *testing.T) {
		stop := w.runController(t, testOptions(t))
		defer stop()
		testBurst(t, w)
	})
}

// testBurst registers many nodes at once while a controller runs.
func testBurst(t *testing.T, w *fixture) {
	w.createRule(t, "burst", "burst", taintNewNodes)
	w.waitForNewNodeTaint(t, "burst")
	const at = 20
	nodes := tier.Scale(40, 200)
	var joining sync.WaitGroup
	for lane := range at {
		joining.Go(func() {
			for i := lane; i < nodes; i += at {
				n := w.registerNode(t, fmt.Sprintf("burst-%03d", i), "burst")
				if got := taintsOf(n); got != "r.example.com/burst=pending:NoSchedule" {
					t.Errorf("%s was created with taints %q, want the rule's taint", n.Name, got)
				}
			}
		})
	}
	joining.Wait()
	w.editRule(t, "burst", func(r *rule) { r.Spec.Conditions[0].RequiredStatus = "Unknown" })
	await.That(t, "all nodes are released", func() bool {
		var list corev1.NodeList
		if err := w.List(t.Context(), &list, client.MatchingLabels{"pool": "burst"}); err != nil {
			t.Fatal(err)
		}
		held := 0
		for i := range list.Items {
			if taintsOf(&list.Items[i]) != "" {
				held++
			}
		}
		return len(list.Items) == nodes && held == 0
	})
}

// testNeverScheduledTooSoon creates pods for a node that does not exist yet, and watches the node from its creation.
func testNeverScheduledTooSoon(t *testing.T, w *fixture) {
	w.createRule(t, "joins", "joins", taintNewNodes)
	w.waitForNewNodeTaint(t, "joins")
	w.createPendingPod(t, "eager", "joins")
	w.createPendingPod(t, "control", "free")
	versions := w.watchNode(t, "joins-1")
	kubelet.ForTest(t, w.ControlPlane, kubelet.Options{Node: "joins-1", Labels: map[string]string{"pool": "joins"}})
	kubelet.ForTest(t, w.ControlPlane, kubelet.Options{Node: "free-1", Labels: map[string]string{"pool": "free"}})
	await.That(t, "the scheduler places a pod on the node that no rule selects", func() bool {
		return w.getPod(t, "control").Spec.NodeName == "free-1"
	})

	w.setNodeCondition(t, "joins-1", network, "False")
	w.waitForRuleStatus(t, "joins", "True", "Enforced", readinessv1alpha1.NodeCounts{Selected: 1, Held: 1})
	w.setNodeCondition(t, "joins-1", network, "True")
	await.That(t, "the pod is scheduled once the rule is met", func() bool { return w.getPod(t, "eager").Spec.NodeName == "joins-1" })

	seen := readUntil(t, versions, "the taint is gone", func(n *corev1.Node) bool { return taintsOf(n) == "" })
	released := seen[len(seen)-1]
	if len(seen) == 1 {
		t.Error("the node was created without the taint")
	}
	bound := w.getPod(t, "eager")
	if order, err := resourceversion.CompareResourceVersion(released.ResourceVersion, bound.ResourceVersion); err != nil || order >= 0 {
		t.Errorf("the pod was scheduled at version %s, want after the node's release at %s (error %v)", bound.ResourceVersion, released.ResourceVersion, err)
	}
}

// registerNode creates a node with kubelet credentials and returns it as admitted. with holds create options and
// taints.
func (f *fixture) registerNode(t testing.TB, name, pool string, with ...any) *corev1.Node {
	t.Helper()
	path, err := f.KubeconfigFor(controlplane.NodeUser(name), controlplane.NodesGroup)
	if err != nil {
		t.Fatal(err)
	}
	config, err := clientcmd.BuildConfigFromFlags("", path)
	if err != nil {
		t.Fatal(err)
	}
	kubelets, err := client.New(config, client.Options{Scheme: f.Scheme(), Mapper: f.RESTMapper()})
	if err != nil {
		t.Fatal(err)
	}
	n := &corev1.Node{Name: name, Labels: map[string]string{"pool": pool, "kubernetes.io/hostname": name}}
	var options []client.CreateOption
	for _, a := range with {
		switch a := a.(type) {
		case corev1.Taint:
			n.Spec.Taints = append(n.Spec.Taints, a)
		case client.CreateOption:
			options = append(options, a)
		}
	}
	if err := kubelets.Create(t.Context(), n, options...); err != nil {
		t.Errorf("node %s cannot join: %v", name, err)
	}
	return n
}

// waitForNewNodeTaint waits until admission adds the taint of the rule that is named after the pool. It uses dry-run
// creates.
func (f *fixture) waitForNewNodeTaint(t testing.TB, pool string) {
	t.Helper()
	await.That(t, "the rule of pool "+pool+" is applied at admission", func() bool {
		return taintedWith("r.example.com/" + pool)(f.registerNode(t, "dry-run", pool, client.DryRunAll))
	})
}

// createPendingPod creates a pod that selects the nodes of a pool.
func (f *fixture) createPendingPod(t testing.TB, name, pool string) {
	t.Helper()
	pod := &corev1.Pod{
		Name: name, Namespace: "default",
		Spec: corev1.PodSpec{
			NodeSelector: map[string]string{"pool": pool},
			Containers:   []corev1.Container{{Name: "c", Image: "none"}},
		},
	}
	if err := f.Create(t.Context(), pod); err != nil && !apierrors.IsAlreadyExists(err) {
		t.Fatal(err)
	}
}

func (f *fixture) getPod(t testing.TB, name string) *corev1.Pod {
	t.Helper()
	pod := &corev1.Pod{}
	if err := f.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: name}, pod); err != nil {
		t.Fatal(err)
	}
	return pod
}
