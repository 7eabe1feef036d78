package scheduler

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/fettle-dev/fettle/internal/controller/work/env"
)

func TestTimeBetweenPasses(t *testing.T) {
	for _, tc := range []struct {
		name         string
		nodes        int
		busy, edited bool
		want         time.Duration
	}{
		{name: "a small cluster with a backlog", nodes: 500, busy: true, want: 250 * time.Millisecond},
		{name: "a large cluster", nodes: 5000, want: 1250 * time.Millisecond},
		{name: "the largest cluster notices the end of a job within ten seconds", nodes: 15000, busy: true, want: 7500 * time.Millisecond},
		{name: "a large cluster with a backlog", nodes: 5000, busy: true, want: 2500 * time.Millisecond},
		{name: "a pause during the backlog", nodes: 5000, busy: true, edited: true, want: 500 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := New(Options{Triggers: env.NewTriggers(""), Busy: func() bool { return tc.busy }})
			defer s.o.Triggers.Queue.ShutDown()
			s.nodeStore = toolscache.NewStore(toolscache.MetaNamespaceKeyFunc)
			for i := range tc.nodes {
				if err := s.nodeStore.Add(&metav1.ObjectMeta{Name: strconv.Itoa(i)}); err != nil {
					t.Fatal(err)
				}
			}
			if tc.edited {
				s.o.Triggers.InvalidateSnapshot()
			}
			start := time.Now()
			if !s.rest(t.Context()) || time.Since(start) != tc.want {
				t.Errorf("%s: waited for %s, want %s", tc.name, time.Since(start), tc.want)
			}
		})
	}
}
