package scenarios

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// TestNodeMetadataFollowsRollout checks the two node writes of a rollout, and how manual edits in between are handled.
func TestNodeMetadataFollowsRollout(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.join(t, readyNode("ours", "a", false), readyNode("theirs", "a", false))
		f.addTaint(t, runtimeRequired, "ours", "theirs")
		f.patch(t, f.node(t, "theirs"), `{"spec":{"unschedulable":true}}`)
		f.createRule(t, "net", "a")
		f.startController(t)
		f.waitForTaints(t, "ours", "nodewright.nvidia.com=runtime-required:NoSchedule", "r.example.com/net=pending:NoSchedule")
		f.waitForTaints(t, "theirs", "nodewright.nvidia.com=runtime-required:NoSchedule", "r.example.com/net=pending:NoSchedule")
		f.settle()
		mark := f.mark()

		var outageWrites atomic.Int32 // the change of an outage's cause has its own write if the reconciler sees it after the uncordon
		f.sim.OnWrite(func(w memapi.Write) {
			if n, is := w.New.(*corev1.Node); is && n.Name == "ours" && changesOnlyOutages(w.Old.(*corev1.Node), n) {
				outageWrites.Add(1)
			}
		})
		versions := f.watchNode(t, "ours")
		pod := f.createPod(t, "training", "ours")
		nw := nodeWright("tuning", withInterrupt)
		nw.Spec.RuntimeRequired = true
		nw.Spec.PodNonInterruptLabels.MatchLabels = pod.Labels
		must.NoError(t, f.Create(t.Context(), nw))
		status, cordon := nodewrightv1alpha1.StatusKey("tuning"), nodewrightv1alpha1.CordonAnnotation("tuning")

		seen := readUntil(t, versions, "the node is cordoned", func(n *corev1.Node) bool { return n.Spec.Unschedulable })
		started := seen[len(seen)-1]
		if before := seen[len(seen)-2]; before.Annotations[status] != "" || before.Labels[nodewrightv1alpha1.StatusLabel] != "" || before.Annotations[cordon] != "" {
			t.Errorf("the status was set before the cordon: %v", before.Annotations)
		}
		if started.Annotations[cordon] != "true" || started.Annotations[nodemeta.CordonRecord] == "" || started.Annotations[status] != "in_progress" || started.Labels[status] != "in_progress" {
			t.Errorf("unexpected metadata with the cordon: annotations %v, labels %v", started.Annotations, started.Labels)
		}
		if started.Labels[nodewrightv1alpha1.StatusLabel] != "in_progress" || started.Labels[nodewrightv1alpha1.BootstrappedLabel] != "" {
			t.Errorf("unexpected labels with the cordon: %v", started.Labels)
		}
		f.patch(t, started, `{"spec":{"unschedulable":null}}`)
		readUntil(t, versions, "a user uncordons the node", func(n *corev1.Node) bool { return !n.Spec.Unschedulable })
		readUntil(t, versions, "the node is cordoned again", func(n *corev1.Node) bool { return n.Spec.Unschedulable })
		f.awaitEvent(t, "ours", "Uncordoned")
		f.patch(t, started, `{"metadata":{"annotations":{"`+nodewrightv1alpha1.NodeStateAnnotation("tuning")+`":"{\"x\":1}"}}}`)
		readUntil(t, versions, "a user edits the mirrored state", func(n *corev1.Node) bool {
			return strings.Contains(n.Annotations[nodewrightv1alpha1.NodeStateAnnotation("tuning")], "x")
		})
		readUntil(t, versions, "the edit is overwritten", func(n *corev1.Node) bool {
			return !strings.Contains(n.Annotations[nodewrightv1alpha1.NodeStateAnnotation("tuning")], "x")
		})
		f.awaitEvent(t, "ours", "MirrorEdited")

		must.NoError(t, f.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
		seen = readUntil(t, versions, "the node is uncordoned", func(n *corev1.Node) bool { return !n.Spec.Unschedulable })
		done := seen[len(seen)-1]
		if done.Annotations[cordon]+done.Annotations[nodemeta.CordonRecord] != "" || done.Annotations[status] != "complete" || done.Labels[status] != "complete" ||
			!strings.Contains(done.Annotations[nodewrightv1alpha1.NodeStateAnnotation("tuning")], `"state":"complete"`) || taintsOf(done) != "r.example.com/net=pending:NoSchedule" {
			t.Errorf("unexpected final metadata: annotations %v, labels %v, taints %s", done.Annotations, done.Labels, taintsOf(done))
		}
		bootstrappedAt := done.Annotations[nodewrightv1alpha1.BootstrappedAtAnnotation]
		if at, err := time.Parse(time.RFC3339, bootstrappedAt); err != nil || at.Before(done.CreationTimestamp.Time) ||
			done.Labels[nodewrightv1alpha1.StatusLabel] != "complete" || done.Labels[nodewrightv1alpha1.BootstrappedLabel] != "true" {
			t.Errorf("the complete node has the labels %v and was bootstrapped at %q", done.Labels, bootstrappedAt)
		}
		for _, n := range []string{"ours", "theirs"} {
			f.waiter().Observed(t, n+" is not NotReady", func() (bool, string) {
				all := workConditionsOf(f.node(t, n))
				return slices.Equal(all, []string{"Erroring=False Not Erroring", "NotReady=False Complete"}), strings.Join(all, ", ")
			})
		}
		if n := f.node(t, "theirs"); !n.Spec.Unschedulable || n.Annotations[cordon]+n.Annotations[nodemeta.CordonRecord] != "" {
			t.Errorf("node cordoned by a user: got cordoned %v and annotations %v, want the user's cordon only", n.Spec.Unschedulable, n.Annotations)
		}
		// The node itself is written for the cordon, for the baseline when the work starts, and at the end.
		// The lifecycle conditions change up to three times, and a protected pod adds MaintenancePlanned and its removal. The last
		// write also has the conditions of the work.
		statusWrites := map[string]int{"ours": 5, "theirs": 3}
		for name, want := range map[string]int{"ours": 5 + min(int(outageWrites.Load()), 1), "theirs": 3} { // on "ours", two writes revert the manual edits
			writes := f.writesSince(mark).Where(func(r memapi.Request) bool {
				return r.Resource == "nodes" && r.Name == name && r.Verb == "patch" && r.Code == 200
			})
			if objects := writes.Where(func(r memapi.Request) bool { return r.Subresource == "" }); len(objects) != want || len(writes) <= want || len(writes) > want+statusWrites[name] {
				t.Errorf("got %d writes of node %s and %d of its status, want %d and 1 to %d", len(objects), name, len(writes)-len(objects), want, statusWrites[name])
			}
		}

		must.NoError(t, f.Delete(t.Context(), nw))
		f.waiter().Observed(t, "the metadata of the deleted NodeWright is removed", func() (bool, string) {
			n := f.node(t, "ours")
			if n.Labels[nodewrightv1alpha1.BootstrappedLabel] != "true" || n.Annotations[nodewrightv1alpha1.BootstrappedAtAnnotation] != bootstrappedAt {
				t.Fatalf("the bootstrap markers have changed: labels %v, annotations %v", n.Labels, n.Annotations)
			}
			delete(n.Annotations, nodewrightv1alpha1.BootstrappedAtAnnotation)
			return len(workConditionsOf(n)) == 0 && n.Labels[status]+n.Labels[nodewrightv1alpha1.StatusLabel] == "" && !strings.Contains(describeNodes(n), nodewrightv1alpha1.Prefix) &&
				n.Annotations[nodemeta.SeenAnnotation] != "", describeNodes(n)
		})
	})
}

// workConditionsOf returns the node's conditions for the NodeWright "tuning".
func workConditionsOf(n *corev1.Node) []string {
	var all []string
	for _, c := range n.Status.Conditions {
		if name, is := strings.CutPrefix(string(c.Type), nodewrightv1alpha1.Prefix+"tuning/"); is {
			all = append(all, name+"="+string(c.Status)+" "+c.Reason)
		}
	}
	slices.Sort(all)
	return all
}

func changesOnlyOutages(before, after *corev1.Node) bool {
	const key = capacity.LogAnnotation
	rest := maps.Clone(after.Annotations)
	if rest[key] == before.Annotations[key] {
		return false
	}
	rest[key] = before.Annotations[key]
	return maps.Equal(rest, before.Annotations) && before.Spec.Unschedulable == after.Spec.Unschedulable && taintsOf(before) == taintsOf(after)
}
