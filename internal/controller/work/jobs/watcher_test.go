package jobs

import (
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

func TestOnlyJobsThatMatterCauseAPass(t *testing.T) {
	memapi.Run(t, 1, func(t *testing.T, api *memapi.API) {
		c, err := client.NewWithWatch(api.Connect("admin").Config(), client.Options{Scheme: memapi.NewScheme()})
		if err != nil {
			t.Fatal(err)
		}
		var woken atomic.Bool
		expect := func(what string, err error, want bool) {
			t.Helper()
			time.Sleep(time.Second)
			if got := woken.Swap(false); got != want || err != nil {
				t.Errorf("%s: got a pass = %t and the error %v, want %t", what, got, err, want)
			}
		}
		job := labels.Set{"app": "job"}
		podOn := func(node string) *corev1.Pod {
			return &corev1.Pod{Namespace: "default", Name: node, Labels: job, Spec: corev1.PodSpec{NodeName: node}}
		}
		ctx := t.Context()
		w := &Watcher{Client: c, Namespace: "fettle-system", Wake: func() { woken.Store(true) }}
		w.Find(ctx, job.AsSelector())
		w.EndPass(map[string]bool{"waits": true})
		expect("the first list", nil, true)
		expect("a job on another node", c.Create(ctx, podOn("other")), false)
		pod := podOn("waits")
		expect("a job on the node", c.Create(ctx, pod), true)
		pod.Labels = nil
		expect("its label is removed", c.Update(ctx, pod), true)

		w.BeginPass()
		if got := w.Find(ctx, job.AsSelector()).ByNode; len(got) != 1 || len(got["other"]) != 1 {
			t.Errorf("got the jobs %v, want that of the other node", got)
		}
		expect("a job during a pass", c.Create(ctx, podOn("third")), true)
	})
}
