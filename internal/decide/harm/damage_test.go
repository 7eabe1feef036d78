package harm

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestNodesThatFailUnderOneNameHaltARollout(t *testing.T) {
	var h Damage
	for i := range Limit {
		picked := time.Date(2026, time.March, 2, i, 0, 0, 0, time.UTC)
		failure := faults.Onset{Reason: planner.HealthNotRestored, Since: picked.Add(time.Minute)}
		h.add(Place{Name: "gpu-1", Picked: picked}, Record{Onset: failure, Final: true}) // as after the deletion of its Node
	}
	if halt := Find(h.sequence(&Spec{}, nil), Window); len(halt) != Limit {
		t.Errorf("got a halt for %d nodes, want %d", len(halt), Limit)
	}
}
