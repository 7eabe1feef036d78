package spread

import "testing"

func TestLimit(t *testing.T) {
	for pool, want := range map[int]int{1: 1, 2: 1, 3: 2, 4: 2, 5: 3, 16: 3, 19: 3, 20: 4, 72: 14, 5000: 1000} {
		if got := Limit(pool); got != want {
			t.Errorf("Limit(%d) = %d, want %d", pool, got, want)
		}
	}
}
