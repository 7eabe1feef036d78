package spread

import "testing"

func TestLimit(t *testing.T) {
	for pool, want := range map[int]int{1: 1, 2: 1, 3: 2, 4: 2, 5: 3, 16: 3, 19: 3, 20: 4, 72: 14, 5000: 1000} {
		if got := (Tally{"": pool}).Limit(pool); got != want {
			t.Errorf("Limit(%d) = %d, want %d", pool, got, want)
		}
	}
}

func TestRacks(t *testing.T) {
	for name, tc := range map[string]struct {
		pool   int
		faulty Tally
		limit  int
		storm  bool
	}{
		"no racks":                      {72, Tally{"": 18}, 14, true},
		"one of four racks":             {72, Tally{"a": 18}, 18, false},
		"one of 21 racks":               {378, Tally{"a": 18}, 75, false},
		"half of a rack":                {36, Tally{"a": 9}, 9, false},
		"the larger of two racks":       {27, Tally{"a": 18, "b": 2}, 20, false},
		"strays without a rack":         {36, Tally{"a": 18, "": 2}, 20, false},
		"too many strays":               {36, Tally{"a": 18, "b": 3}, 7, true},
		"a larger pool has more strays": {72, Tally{"a": 18, "b": 3, "c": 1}, 22, false},
		"scattered":                     {72, Tally{"a": 4, "b": 4, "c": 4, "d": 3}, 14, true},
		"scattered over a tiny pool":    {4, Tally{"a": 1, "b": 1, "c": 1}, 2, true},
		"two racks":                     {72, Tally{"a": 18, "b": 18}, 14, true},
		"every node":                    {20, Tally{"a": 18, "b": 2}, 4, true},
		"most of the only rack":         {18, Tally{"a": 17}, 17, false},
		"all of the only rack":          {18, Tally{"a": 18}, 18, true},
		"the only node":                 {1, Tally{"a": 1}, 1, false},
	} {
		if limit, storm := tc.faulty.Limit(tc.pool), tc.faulty.IsStorm(tc.pool); limit != tc.limit || storm != tc.storm {
			t.Errorf("%s: got the limit %d and storm=%t, want %d and %t", name, limit, storm, tc.limit, tc.storm)
		}
	}
}

func TestRackIsNoStormWhileItsNodesReport(t *testing.T) {
	for pool := 21; pool <= 378; pool++ {
		for reported := range 19 {
			if faulty := (Tally{"a": reported, "b": 2}); faulty.IsStorm(pool) || faulty.Limit(pool) < faulty.Total() {
				t.Fatalf("%v of %d nodes is a storm, or is not closed", faulty, pool)
			}
		}
	}
}
