package intern

import (
	"strconv"
	"sync"
	"testing"
)

func TestTableStillSharesAfterManyUniqueValues(t *testing.T) {
	var table Table[*int]
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for i := range 2 * maxValues {
				if got := *table.Share(strconv.Itoa(i), &i); got != i {
					t.Errorf("got %d for %d", got, i)
				}
			}
		})
	}
	wg.Wait()
	if len(table.values) > maxValues {
		t.Errorf("got %d values, want at most %d", len(table.values), maxValues)
	}
	if first := table.Share("common", new(1)); table.Share("common", new(1)) != first {
		t.Error("a new value is not shared")
	}
}
