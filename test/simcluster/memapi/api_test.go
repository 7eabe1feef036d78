package memapi

import (
	"slices"
	"strconv"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
)

func TestSeedChoosesFaults(t *testing.T) {
	const writes, maxDelay = 20, time.Minute
	run := func(seed uint64) (lost []int) {
		Run(t, seed, func(t *testing.T, api *API) {
			conn := api.Connect("test")
			conn.SetFaults(Faults{MaxWatchDelay: maxDelay, LostResponses: 0.5})
			nodes := coreclient.NewForConfigOrDie(conn.Config()).Nodes()
			events, err := nodes.Watch(t.Context(), metav1.ListOptions{})
			if err != nil {
				t.Fatal(err)
			}
			defer events.Stop()
			began := time.Now()
			for i := range writes {
				if _, err := nodes.Create(t.Context(), &corev1.Node{Name: strconv.Itoa(i)}, metav1.CreateOptions{}); err != nil {
					lost = append(lost, i)
				}
			}
			for i := range writes {
				if got := (<-events.ResultChan()).Object.(*corev1.Node).Name; got != strconv.Itoa(i) {
					t.Errorf("event %d is about node %s", i, got)
				}
			}
			if delay := time.Since(began); delay == 0 || delay > maxDelay {
				t.Errorf("the events took %s, want a delay of up to %s", delay, maxDelay)
			}
		})
		return lost
	}
	if first, again, other := run(1), run(1), run(2); !slices.Equal(first, again) || slices.Equal(first, other) {
		t.Errorf("one seed lost the responses %v and %v, and another %v", first, again, other)
	}
}

func TestPodOutlivesItsOwnerAndItsGracePeriod(t *testing.T) {
	Run(t, 1, func(t *testing.T, api *API) {
		core := coreclient.NewForConfigOrDie(api.Connect("test").Config())
		node, err := core.Nodes().Create(t.Context(), &corev1.Node{Name: "a"}, metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		pod := &corev1.Pod{Name: "a", OwnerReferences: []metav1.OwnerReference{{UID: node.UID}}, Spec: corev1.PodSpec{NodeName: "a"}}
		if _, err := core.Pods("default").Create(t.Context(), pod, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		changes := make(chan string, 3)
		api.OnWrite(func(w Write) { changes <- w.Request.User + " " + time.Since(began).String() })
		if err := core.Nodes().Delete(t.Context(), "a", metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"test 0s", "garbage-collector 30s", "kubelet 1m0s"} {
			if got := <-changes; got != want {
				t.Errorf("got the change %q, want %q", got, want)
			}
		}
		if _, err := core.Pods("default").Create(t.Context(), pod, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"test 1m0s", "garbage-collector 1m30s", "kubelet 2m0s"} {
			if got := <-changes; got != want {
				t.Errorf("for a pod whose owner is gone, got the change %q, want %q", got, want)
			}
		}
	})
}
