package reload

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/test/must"
)

const byPool = "overlays: [{name: train, nodeSelector: pool=train, checks: [{name: disk, interval: 20s}]}]\n"

func (r *fixture) interval() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.applied) == 0 {
		return r.started.Checks[0].Settings.Interval
	}
	return r.applied[len(r.applied)-1].Checks[0].Settings.Interval
}

func (r *fixture) awaitInterval(d time.Duration) {
	r.t.Helper()
	r.awaitReload("an interval of "+d.String(), func() bool { return r.interval() == d })
}

// The overlay follows label changes. After a restart, the saved labels select it.
func TestOverlaysFollowTheLabels(t *testing.T) {
	path, state := filepath.Join(t.TempDir(), "nodeagent.yaml"), t.TempDir()
	put(t, path, byPool)
	r := start(t, path, state).run()
	if r.started.Checks[0].Settings.Interval != time.Minute {
		t.Fatal("an overlay is active although no labels are known")
	}
	r.SetLabels(map[string]string{"pool": "train"}, true)
	r.awaitInterval(20 * time.Second)
	r.reloadAndWait()
	applied := r.applies()
	r.SetLabels(map[string]string{"pool": "train", "another": "label"}, true)
	r.reloadAndWait()
	if r.applies() != applied {
		t.Error("labels that select the same overlay caused an apply")
	}
	r.stop()
	<-r.done

	next := start(t, path, state).run()
	if next.started.Checks[0].Settings.Interval != 20*time.Second {
		t.Error("the labels were lost across a restart")
	}
	next.SetLabels(map[string]string{"pool": "batch"}, true)
	next.awaitInterval(time.Minute)
	next.SetLabels(map[string]string{"pool": "train"}, true)
	next.awaitInterval(20 * time.Second)
	next.SetLabels(nil, false) // the host has left its cluster
	next.awaitInterval(time.Minute)
	next.stop()
	<-next.done
	if last := start(t, path, state); last.started.Checks[0].Settings.Interval != time.Minute {
		t.Error("the labels are still used after the host left its cluster")
	}
}

// If SetLabels passes the labels that were used at startup, the Watcher neither logs nor reloads.
func TestUnchangedLabelsCauseNoReload(t *testing.T) {
	train := map[string]string{"pool": "train"}
	for _, tc := range []struct {
		name      string
		kept, set map[string]string // nil means that there is no Node
		changed   bool
	}{
		{name: "a start without a cluster"},
		{name: "a restart with the same labels", kept: train, set: maps.Clone(train)},
		{name: "a restart of a Node without labels", kept: map[string]string{}, set: map[string]string{}},
		{name: "labels changed while the agent was down", kept: train, set: map[string]string{"pool": "batch"}, changed: true},
		{name: "the first labels", set: train, changed: true},
		{name: "a new Node without labels", set: map[string]string{}, changed: true},
		{name: "a host that has left its cluster", kept: train, changed: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path, state := filepath.Join(t.TempDir(), "nodeagent.yaml"), t.TempDir()
			put(t, path, byPool)
			must.NoError(t, config.SaveLabels(state, tc.kept, tc.kept != nil))
			r := start(t, path, state)
			for range 2 { // the agent calls SetLabels after every read of the Node
				r.SetLabels(tc.set, tc.set != nil)
			}
			if requested := len(r.labelsChanged) > 0; requested != tc.changed {
				t.Errorf("reload requested: %v", requested)
			}
			r.run()
			const message = "node labels changed"
			if tc.changed {
				r.awaitReload("the label change is logged", func() bool { return strings.Contains(r.log.String(), message) })
			}
			r.reloadAndWait()
			if strings.Contains(r.log.String(), message) != tc.changed {
				t.Errorf("want label change logged: %v", tc.changed)
			}
			if got, known := config.LoadLabels(state); known != (tc.set != nil) || !maps.Equal(got, tc.set) {
				t.Errorf("got saved labels %v, %v", got, known)
			}
		})
	}
}

func TestOverlayLabelsFollowTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "nodeagent.yaml")
	put(t, path, byPool)
	r := start(t, path, t.TempDir())
	r.SetLabels(map[string]string{"pool": "train", "zone": "a"}, true)
	for _, step := range []struct{ file, want string }{
		{"", "pool=train"},
		{`overlays: [{name: a, nodeSelector: "zone in (b),!spot"}, {name: b, nodeSelector: zone}]`, "!spot zone=a"},
		{"surprise: true", "!spot zone=a"},
		{level("warn"), ""},
	} {
		if step.file != "" {
			put(t, path, step.file)
			r.reload(r.apply)
		}
		if got := strings.Join(r.OverlayLabels(), " "); got != step.want {
			t.Errorf("after the file %q: got %q, want %q", step.file, got, step.want)
		}
	}
}

func TestOverlaysFollowTheLabelsWhileTheFileIsRejected(t *testing.T) {
	for name, content := range map[string]string{"invalid": "surprise: true", "empty": ""} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "nodeagent.yaml")
			put(t, path, byPool)
			r := start(t, path, t.TempDir())
			put(t, path, content)
			for _, step := range []struct {
				pool    string
				want    time.Duration
				applies int
			}{{"train", 20 * time.Second, 1}, {"train", 20 * time.Second, 1}, {"batch", time.Minute, 2}} {
				r.SetLabels(map[string]string{"pool": step.pool}, true)
				r.reload(r.apply)
				if r.interval() != step.want || r.applies() != step.applies || r.Err() == nil {
					t.Errorf("got the interval %s, %d applies and the error %v, want %+v and an error", r.interval(), r.applies(), r.Err(), step)
				}
			}
		})
	}
}
