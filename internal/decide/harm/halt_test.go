package harm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

func sequence(nodes int, isHarmed func(int) bool) (all []Work) {
	for i := range nodes {
		w := Work{Node: fmt.Sprint(i), Started: time.Unix(int64(i), 0)}
		if isHarmed(i) {
			w.Harm = "deleted"
		}
		all = append(all, w)
	}
	slices.Reverse(all)
	return all
}

func TestFind(t *testing.T) {
	for name, tc := range map[string]struct {
		harmed, want []int
		window       int
	}{
		"two":                       {harmed: []int{0, 1}, window: Window},
		"three within fifty":        {harmed: []int{10, 30, 59}, want: []int{10, 30, 59}, window: Window},
		"three within fifty-one":    {harmed: []int{10, 30, 60}, window: Window},
		"an early one stays out":    {harmed: []int{0, 100, 101, 102, 103}, want: []int{100, 101, 102, 103}, window: Window},
		"three in a row":            {harmed: []int{5, 6, 7}, want: []int{5, 6, 7}, window: Limit},
		"three with one in between": {harmed: []int{5, 6, 8}, window: Limit},
	} {
		var got []int
		for _, w := range Find(sequence(200, func(i int) bool { return slices.Contains(tc.harmed, i) }), tc.window) {
			got = append(got, int(w.Started.Unix()))
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: the halt has the nodes %v, want %v", name, got, tc.want)
		}
	}
}

// Each node is exposed for its work, which takes up to an hour, and for LateTime.
func TestUnrelatedFaultsDoNotHaltALargeRollout(t *testing.T) {
	const year = 365 * 24 * time.Hour
	chance := float64(time.Hour+LateTime) / float64(year)
	dice := rand.New(rand.NewPCG(1, 1))
	for rollout := range 100 {
		if halt := Find(sequence(5000, func(int) bool { return dice.Float64() < chance }), Window); len(halt) > 0 {
			t.Errorf("rollout %d has %s", rollout, halt)
		}
	}
}

// Each letter is work on that node, and a capital is harm.
func TestFindCountsNodes(t *testing.T) {
	for order, want := range map[string]int{"AAA": 0, "ABAB": 0, "AABBC": 3, "AaBbC": 3, "AxBCx": 0, "ABCAD": 4} {
		all := sequence(len(order), func(i int) bool { return order[i] < 'a' })
		for i, w := range all {
			all[i].NodeID = strings.ToLower(string(order[w.Started.Unix()]))
		}
		if halt := Find(all, Limit); len(halt) != want {
			t.Errorf("%s has %s, want %d", order, halt, want)
		}
	}
}
