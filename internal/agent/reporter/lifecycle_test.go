package reporter

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"text/template"

	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/test/manual"
)

// createHost makes the Host's UID known.
func (q *eventFixture) createHost() {
	q.mu.Lock()
	q.host = "uid-2"
	q.mu.Unlock()
	q.Wake()
}

func TestLifecycleEventIsEmittedOnHost(t *testing.T) {
	withEventQueue(t, func(t *testing.T, q *eventFixture) {
		q.createHost()
		q.Lifecycle(AgentStarted, "", "version\n1")
		synctest.Wait()
		if e := q.store.stored[0]; e.Regarding != kubeclient.HostObject("n", "uid-2") || e.Reason != "AgentStarted" || e.Type != "Normal" || e.Note != "version 1" || e.Action == "" {
			t.Errorf("event is %+v", e)
		}
	})
}

// Without a controller there is no Host. That must not block events on the Node.
func TestOnlyLifecycleEventsWaitForHost(t *testing.T) {
	withEventQueue(t, func(t *testing.T, q *eventFixture) {
		for i := range 100 {
			q.Lifecycle(ConfigurationTaken, "", fmt.Sprintf("generation %d", i))
		}
		q.Lifecycle(LatchedFaultLost, "gpu", "gpu is lost")
		q.Lifecycle(LatchedFaultLost, "disk", "disk is lost")
		q.Transition(fine, broken, "fettle.dev/NetworkReady")
		synctest.Wait()
		if got := q.store.summary(); got != "Warning Broken" {
			t.Errorf("got %q, want only the Node event", got)
		}
		q.createHost()
		synctest.Wait()
		if got, want := q.store.summary(), "Warning Broken, Normal ConfigurationTaken, Warning LatchedFaultLost, Warning LatchedFaultLost"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if last := q.store.stored[1]; last.Note != "generation 99" {
			t.Errorf("got %+v, want the newest event of the topic", last)
		}
		if counts := q.Counts(); counts.Dropped != 0 {
			t.Errorf("%+v", counts)
		}
	})
}

func TestEventsPageIsUpToDate(t *testing.T) {
	var page strings.Builder
	layout := template.Must(template.ParseFiles("testdata/events.md.tmpl")).Option("missingkey=error")
	err := layout.Execute(&page, map[string]any{
		"lifecycle":     []LifecycleEvent{AgentStarted, ConfigurationTaken, StateLost, LatchedFaultLost},
		"eventBurst":    eventBurst,
		"eventInterval": eventInterval,
		"topicBurst":    topicBurst,
		"topicInterval": topicInterval,
		"repeatWindow":  repeatWindow,
	})
	if err != nil {
		t.Fatal(err)
	}
	manual.CheckGenerated(t, "../../../docs/reference/events.md", page.String())
}
