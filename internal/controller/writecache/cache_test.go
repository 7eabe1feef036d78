package writecache

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const name = "gpu-17"

// node returns the node for "UID@resourceVersion".
func node(version string) *corev1.Node {
	uid, resourceVersion, _ := strings.Cut(version, "@")
	return &corev1.Node{Name: name, UID: types.UID(uid), ResourceVersion: resourceVersion}
}

func versionOf(n *corev1.Node) string {
	if n == nil {
		return ""
	}
	return string(n.UID) + "@" + n.ResourceVersion
}

// informer has one version of the node, or none.
type informer struct {
	client.Reader
	version string
	err     error
}

func (i informer) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	if i.version == "" {
		return apierrors.NewNotFound(corev1.Resource("nodes"), key.Name)
	}
	node(i.version).DeepCopyInto(into.(*corev1.Node))
	return i.err
}

func TestReadReturnsTheLatestVersion(t *testing.T) {
	for _, tc := range []struct{ name, written, deleted, cached, want, wantStored string }{
		{name: "the object does not exist"},
		{name: "nothing was written", cached: "a@9", want: "a@9"},
		{name: "the informer has not seen the creation", written: "a@9", want: "a@9", wantStored: "a@9"},
		{name: "the informer has not seen the update", written: "a@10", cached: "a@9", want: "a@10", wantStored: "a@10"},
		{name: "the informer has caught up", written: "a@10", cached: "a@10", want: "a@10"},
		{name: "another client wrote later", written: "a@9", cached: "a@10", want: "a@10"},
		{name: "a version is malformed", written: "a@x", cached: "a@9", want: "a@9"},

		{name: "deleted without a write", deleted: "a@9"},
		{name: "deleted after the write", written: "a@9", deleted: "a@10"},
		{name: "deleted while the watch was down", written: "a@10", deleted: "a@9"},
		{name: "recreated by another client", written: "a@9", cached: "b@11", want: "b@11"},
		{name: "recreated and deleted by another client", written: "a@9", deleted: "b@12"},
		{name: "recreated while the informer has the predecessor", written: "b@11", cached: "a@9", want: "b@11", wantStored: "b@11"},
		{name: "recreated before the deletion is reported", written: "b@11", deleted: "a@10", want: "b@11", wantStored: "b@11"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var c Cache[*corev1.Node]
			if tc.written != "" {
				c.Put(node(tc.written))
			}
			if tc.deleted != "" {
				c.Deleted(node(tc.deleted))
			}
			got, err := c.Read(t.Context(), informer{version: tc.cached}, client.ObjectKey{Name: name}, &corev1.Node{})
			if err != nil || versionOf(got) != tc.want {
				t.Errorf("read %q (error: %v), want %q", versionOf(got), err, tc.want)
			}
			if stored := versionOf(c.Get(name)); stored != tc.wantStored {
				t.Errorf("%q is stored, want %q", stored, tc.wantStored)
			}
		})
	}
}

func TestReadReturnsTheInformersError(t *testing.T) {
	var c Cache[*corev1.Node]
	c.Put(node("a@2"))
	got, err := c.Read(t.Context(), informer{version: "a@1", err: context.Canceled}, client.ObjectKey{Name: name}, &corev1.Node{})
	if got != nil || !errors.Is(err, context.Canceled) {
		t.Errorf("read %q with error %v", versionOf(got), err)
	}
}

func TestObserveKeepsTheLatestVersionInAnyOrder(t *testing.T) {
	var c Cache[*corev1.Node]
	var writers sync.WaitGroup
	for i := range 100 {
		writers.Go(func() { c.Observe(node("a@" + strconv.Itoa(i+1))) })
	}
	writers.Wait()
	if c.Observe(node("a@99")) || versionOf(c.Get(name)) != "a@100" {
		t.Errorf("an earlier version was accepted; %q is stored", versionOf(c.Get(name)))
	}
	if !c.Observe(node("b@102")) || c.Observe(node("a@101")) {
		t.Errorf("%q is stored, want the recreated object", versionOf(c.Get(name)))
	}
}

func TestPutAcceptsAnEarlierVersionFromARestoredServer(t *testing.T) {
	var c Cache[*corev1.Node]
	c.Put(node("a@100"))
	c.Put(node("a@7"))
	if got := versionOf(c.Latest(node("a@6"))); got != "a@7" {
		t.Errorf("got %q, want a@7", got)
	}
}

func TestForgetDropsOnlyTheSelectedObjects(t *testing.T) {
	var c Cache[*corev1.Node]
	kept := map[string]bool{"a": false, "b": false, "c": true}
	for name := range kept {
		c.Put(&corev1.Node{Name: name})
	}
	c.Forget("a")
	c.ForgetFunc(func(n *corev1.Node) bool { return n.Name == "b" })
	for name, want := range kept {
		if got := c.Get(name) != nil; got != want {
			t.Errorf("%s is stored: %v, want %v", name, got, want)
		}
	}
}
