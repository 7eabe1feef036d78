package nodewriter

import (
	"cmp"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/controlplane"
)

// taint returns a decision function that adds one taint and its record.
func taint(calls *int) func(*corev1.Node) Change {
	return func(n *corev1.Node) Change {
		*calls++
		for _, t := range n.Spec.Taints {
			if t.Key == ours.Key {
				return Change{}
			}
		}
		return Change{Taints: append(n.DeepCopy().Spec.Taints, ours), TaintsChanged: true, Annotations: map[string]*string{"fettle.dev/taints": new("x")}}
	}
}

type losesResponses struct{ client.Client }

func (c losesResponses) Patch(ctx context.Context, o client.Object, p client.Patch, options ...client.PatchOption) error {
	return cmp.Or(c.Client.Patch(ctx, o, p, options...), io.ErrUnexpectedEOF)
}

// TestWriter runs against a real API server. Each case reads a node, changes it concurrently, and then writes a
// decision based on the stale copy.
func TestWriter(t *testing.T) {
	cp := controlplane.ForTest(t, controlplane.Options{})
	api, err := client.New(cp.Config(), client.Options{Scheme: scheme.Scheme})
	if err != nil {
		t.Fatal(err)
	}
	edit := func(t *testing.T, name string, change func(*corev1.Node)) {
		t.Helper()
		n := &corev1.Node{}
		if err := api.Get(t.Context(), client.ObjectKey{Name: name}, n); err != nil {
			t.Fatal(err)
		}
		change(n)
		if err := api.Update(t.Context(), n); err != nil {
			t.Fatal(err)
		}
	}
	bare := func(n *corev1.Node) { n.Annotations, n.Spec.Taints = nil, nil }

	for _, tc := range []struct {
		name      string
		before    func(*corev1.Node) // prepares the node before it is read
		meanwhile func(t *testing.T, name string)
		calls     int // expected calls of decide
		want      []string
		others    map[string]string // foreign annotations that must be preserved
	}{
		{name: "bare", before: bare, calls: 1, want: []string{ours.Key}},
		{name: "others", before: func(n *corev1.Node) { n.Annotations = map[string]string{"a": "b"} }, calls: 1,
			want: []string{foreign.Key, ours.Key}, others: map[string]string{"a": "b"}},
		{name: "overtaken-taint", before: bare, calls: 2, want: []string{"dedicated", ours.Key},
			meanwhile: func(t *testing.T, name string) {
				edit(t, name, func(n *corev1.Node) { n.Spec.Taints = []corev1.Taint{{Key: "dedicated", Effect: "NoExecute"}} })
			}},
		{name: "overtaken-annotation", before: bare, calls: 2, want: []string{ours.Key}, others: map[string]string{"a": "b"},
			meanwhile: func(t *testing.T, name string) {
				edit(t, name, func(n *corev1.Node) { n.Annotations = map[string]string{"a": "b"} })
			}},
		{name: "done-already", before: bare, calls: 2, want: []string{ours.Key},
			meanwhile: func(t *testing.T, name string) {
				edit(t, name, func(n *corev1.Node) { n.Spec.Taints = []corev1.Taint{ours} })
			}},
		{name: "unrelated", before: bare, calls: 1, want: []string{ours.Key},
			meanwhile: func(t *testing.T, name string) {
				edit(t, name, func(n *corev1.Node) { n.Labels = map[string]string{"a": "b"} })
			}},
		{name: "recreated", before: bare, calls: 2, want: []string{foreign.Key, ours.Key},
			meanwhile: func(t *testing.T, name string) {
				if err := api.Delete(t.Context(), &corev1.Node{Name: name}); err != nil {
					t.Fatal(err)
				}
				if err := api.Create(t.Context(), &corev1.Node{Name: name}); err != nil {
					t.Fatal(err)
				}
			}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := New(api, api)
			if err := api.Create(t.Context(), &corev1.Node{Name: tc.name}); err != nil {
				t.Fatal(err)
			}
			edit(t, tc.name, tc.before)
			read, err := w.ReadLive(t.Context(), tc.name)
			if err != nil {
				t.Fatal(err)
			}
			if tc.meanwhile != nil {
				tc.meanwhile(t, tc.name)
			}
			calls := 0
			written, err := w.Write(t.Context(), read, taint(&calls))
			if err != nil {
				t.Fatal(err)
			}
			if calls != tc.calls {
				t.Errorf("decide was called %d times, want %d", calls, tc.calls)
			}
			live := &corev1.Node{}
			if err := api.Get(t.Context(), client.ObjectKey{Name: tc.name}, live); err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, taint := range live.Spec.Taints {
				got = append(got, taint.Key)
			}
			if strings.Join(got, " ") != strings.Join(tc.want, " ") {
				t.Errorf("taints %v, want %v", got, tc.want)
			}
			for key, want := range tc.others {
				if live.Annotations[key] != want {
					t.Errorf("foreign annotation %s changed to %q", key, live.Annotations[key])
				}
			}
			if latest := w.Latest(read); latest.ResourceVersion != written.ResourceVersion || latest.ResourceVersion != live.ResourceVersion {
				t.Errorf("resource versions differ: latest %s, written %s, live %s", latest.ResourceVersion, written.ResourceVersion, live.ResourceVersion)
			}
			if latest := w.Latest(live); latest != live {
				t.Error("Latest ignored an up-to-date cached node")
			}
		})
	}

	t.Run("an invalid write is tried twice and returns the server's error", func(t *testing.T) {
		w := New(api, api)
		read, err := w.ReadLive(t.Context(), "bare")
		if err != nil {
			t.Fatal(err)
		}
		calls := 0
		_, err = w.Write(t.Context(), read, func(*corev1.Node) Change {
			calls++
			return Change{Taints: []corev1.Taint{{Key: "a b", Effect: "NoSchedule"}}, TaintsChanged: true}
		})
		if !apierrors.IsInvalid(err) || calls != 2 || !strings.Contains(err.Error(), "a b") {
			t.Errorf("got %d attempts and error %v, want 2 and Invalid", calls, err)
		}
	})
	t.Run("a lost response does not hide the write", func(t *testing.T) {
		read := &corev1.Node{Name: "lossy"}
		if err := api.Create(t.Context(), read); err != nil {
			t.Fatal(err)
		}
		calls := 0
		written, err := New(losesResponses{api}, api).Write(t.Context(), read, taint(&calls))
		if err == nil || written.Annotations["fettle.dev/taints"] == "" {
			t.Errorf("got the annotations %v and error %v, want the written node and an error", written.Annotations, err)
		}
	})
	t.Run("a deleted node is not an error", func(t *testing.T) {
		calls := 0
		if _, err := New(api, api).Write(t.Context(), &corev1.Node{Name: "gone", UID: "u"}, taint(&calls)); err != nil {
			t.Error(err)
		}
	})
	t.Run("Latest prefers a live read until the cache catches up", func(t *testing.T) {
		w := New(api, api)
		cached, err := w.ReadLive(t.Context(), "others")
		if err != nil {
			t.Fatal(err)
		}
		edit(t, "others", func(n *corev1.Node) { n.Labels = map[string]string{"live": "yes"} })
		live, err := w.ReadLive(t.Context(), "others")
		if err != nil || live.Labels["live"] != "yes" {
			t.Fatalf("%v: %v", live.Labels, err)
		}
		if w.Latest(cached) != live {
			t.Error("Latest returned a stale cached node")
		}
	})
	t.Run("canceling the context stops retries", func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		read := nodeWith(nil)
		read.Name = "bare"
		_, err := New(api, api).Write(ctx, read, func(*corev1.Node) Change {
			stop()
			return Change{TaintsChanged: true}
		})
		if err == nil || apierrors.IsInvalid(err) {
			t.Errorf("%v", err)
		}
	})
	t.Run("SetUnknown fails for a stale node", func(t *testing.T) {
		w := New(api, api)
		n := &corev1.Node{}
		if err := api.Get(t.Context(), client.ObjectKey{Name: "others"}, n); err != nil {
			t.Fatal(err)
		}
		n.Status.Conditions = []corev1.NodeCondition{{Type: "A", Status: "True", Reason: "OK"}, {Type: "B", Status: "True", Reason: "OK"}}
		if err := api.Status().Update(t.Context(), n); err != nil {
			t.Fatal(err)
		}
		read, err := w.ReadLive(t.Context(), "others")
		if err != nil {
			t.Fatal(err)
		}
		edit(t, "others", func(n *corev1.Node) { n.Labels = map[string]string{"x": "y"} })
		if _, err := w.SetUnknown(t.Context(), read, []string{"A", "C"}, "AgentSilent", "m", time.Now()); !apierrors.IsConflict(err) {
			t.Errorf("stale node: got %v, want a conflict", err)
		}
		if read, err = w.ReadLive(t.Context(), "others"); err != nil {
			t.Fatal(err)
		}
		written, err := w.SetUnknown(t.Context(), read, []string{"A", "C"}, "AgentSilent", "m", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range []corev1.NodeCondition{{Type: "A", Status: "Unknown", Reason: "AgentSilent"}, {Type: "B", Status: "True"}} {
			if got := written.Status.Conditions; len(got) != 2 || got[i].Type != want.Type || got[i].Status != want.Status || got[i].Reason != want.Reason {
				t.Errorf("unexpected conditions %+v", got)
			}
		}
	})
	t.Run("SetConditions preserves other conditions", func(t *testing.T) {
		w := New(api, api)
		const notReady, erroring = "nodewright.nvidia.com/a/NotReady", "nodewright.nvidia.com/a/Erroring"
		read, err := w.ReadLive(t.Context(), "others")
		if err != nil {
			t.Fatal(err)
		}
		before := len(read.Status.Conditions)
		set := []Condition{{Type: notReady, Status: "True", Reason: "Incomplete"}, {Type: erroring, Status: "False", Reason: "Not Erroring"}}
		written, err := w.SetConditions(t.Context(), read, set, time.Now())
		if err != nil || len(written.Status.Conditions) != before+2 {
			t.Fatalf("%v: %+v", err, written.Status.Conditions)
		}
		if _, err := w.SetConditions(t.Context(), read, []Condition{{Type: notReady, Status: "False", Reason: "Complete"}}, time.Now()); !apierrors.IsConflict(err) {
			t.Errorf("stale node: got %v, want a conflict", err)
		}
		if same, err := w.SetConditions(t.Context(), written, set, time.Now()); err != nil || same.ResourceVersion != written.ResourceVersion {
			t.Errorf("unchanged conditions were written again (error: %v)", err)
		}
		written, err = w.SetConditions(t.Context(), written, []Condition{{Type: notReady}, {Type: erroring}}, time.Now())
		if err != nil || len(written.Status.Conditions) != before {
			t.Errorf("%v: %+v", err, written.Status.Conditions)
		}
	})
	t.Run("a cordon, a label and an annotation are one write", func(t *testing.T) {
		w := New(api, api)
		read, err := w.ReadLive(t.Context(), "others")
		if err != nil {
			t.Fatal(err)
		}
		edit(t, "others", func(n *corev1.Node) { n.Spec.Unschedulable = true })
		calls := 0
		written, err := w.Write(t.Context(), read, func(n *corev1.Node) Change {
			calls++
			if n.Spec.Unschedulable {
				return Change{Labels: map[string]*string{"nodewright.nvidia.com/status_a": new("in_progress")}, Annotations: map[string]*string{"fettle.dev/cordoned": new("others")}}
			}
			return Change{Unschedulable: new(true), Annotations: map[string]*string{"fettle.dev/cordoned": new("true")}}
		})
		if err != nil || calls != 2 {
			t.Fatalf("decide was called %d times with error %v, want 2 and nil", calls, err)
		}
		if written.Annotations["fettle.dev/cordoned"] != "others" || written.Labels["nodewright.nvidia.com/status_a"] != "in_progress" || !written.Spec.Unschedulable {
			t.Errorf("%v %v cordoned %v", written.Annotations, written.Labels, written.Spec.Unschedulable)
		}
		written, err = w.Write(t.Context(), written, func(*corev1.Node) Change {
			return Change{Unschedulable: new(false), Labels: map[string]*string{"nodewright.nvidia.com/status_a": nil}, Annotations: map[string]*string{"fettle.dev/cordoned": nil}}
		})
		if err != nil || written.Spec.Unschedulable || written.Labels["nodewright.nvidia.com/status_a"] != "" || written.Annotations["fettle.dev/cordoned"] != "" {
			t.Errorf("%v: %v %v cordoned %v", err, written.Annotations, written.Labels, written.Spec.Unschedulable)
		}
	})
}
