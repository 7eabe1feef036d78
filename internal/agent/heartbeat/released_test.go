package heartbeat

import (
	"testing"

	"github.com/fettle-dev/fettle/test/stored"
)

func TestReleasedStateOpensWhole(t *testing.T) {
	dir := stored.AgentState(t, "44fdc58c")
	history, err := loadHistory(dir, "gpu-17")
	if err != nil || len(history.predecessors()) != 2 {
		t.Fatalf("got %+v and error %v, want a confirmed and an attempted holder", history, err)
	}
	stored.EqualState(t, historyPath(dir), history)
}
