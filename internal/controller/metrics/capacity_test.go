package metrics

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/capacity"
)

var gpuLost = capacity.Why{Cause: capacity.Fault, Reason: "GPULost"}

func TestCustomReasonsAreLimitedAndDisplaceNoBuiltinOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewCapacityMeter(func() bool { return true })
		for i := range 5000 {
			m.Set(fmt.Sprint(i), capacity.Why{Cause: capacity.Fault, Reason: fmt.Sprint("Custom", i)}, 8)
		}
		m.Set("0", gpuLost, 4)
		time.Sleep(time.Second)
		losses := m.read()
		sum := 0.0
		for _, l := range losses {
			sum += l.nodeSeconds
		}
		if len(losses) != maxCustomReasons+2 || sum != 5000 || losses[gpuLost].gpuSeconds != 4 {
			t.Errorf("got %d series, %v seconds, and %+v for the lost GPU", len(losses), sum, losses[gpuLost])
		}
	})
}

func TestFormerLeaderCountsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leads := true
		m := NewCapacityMeter(func() bool { return leads })
		m.Set("a", gpuLost, 8)
		for range 2 {
			time.Sleep(time.Minute)
			if got := m.read()[gpuLost].nodeSeconds; got != 60 {
				t.Errorf("got %v seconds, want 60", got)
			}
			leads = false
		}
	})
}
