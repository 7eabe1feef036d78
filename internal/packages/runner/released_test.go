package runner

import (
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	store, err := openStore("testdata/05541c18")
	if err != nil || len(store.states) != 2 {
		t.Fatalf("got %+v and error %v, want a NodeWright and a Maintenance", store, err)
	}
	stored.EqualState(t, store.path, store.states)
}

// The rollout runs a step after its second reboot. The Maintenance has the reboot of an earlier attempt.
func TestReleasedStateOfRunningWorkOpensWhole(t *testing.T) {
	for _, dir := range []string{"85d8112f/rollout", "85d8112f/maintenance", "704b3b14/rollout", "704b3b14/maintenance"} {
		store, err := openStore("testdata/" + dir)
		if err != nil || len(store.states) != 1 {
			t.Fatalf("got %+v and error %v, want the state of one %s", store, err, dir)
		}
		stored.EqualState(t, store.path, store.states)
	}
}
