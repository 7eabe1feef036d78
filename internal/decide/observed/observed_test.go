package observed

import (
	"testing"
	"time"
)

func minute(n int) time.Time { return time.Unix(1e9, 0).Add(time.Duration(n) * time.Minute) }

func TestTimeoutsSkipGaps(t *testing.T) {
	gaps := Gaps{}.With(minute(10), minute(40)).With(minute(30), minute(50)).With(minute(60), minute(65))
	for name, tc := range map[string]struct{ since, timeout, want int }{
		"it expires before the gaps": {0, 9, 9},
		"it reaches one gap":         {0, 15, 55},
		"it reaches both":            {0, 30, 75},
		"it starts within a gap":     {20, 5, 55},
		"it starts after the gaps":   {70, 5, 75},
	} {
		timeout := time.Duration(tc.timeout) * time.Minute
		if got := gaps.Deadline(minute(tc.since), timeout); !got.Equal(minute(tc.want)) {
			t.Errorf("%s: the deadline is %s, want %s", name, got, minute(tc.want))
		}
		if since := gaps.Ago(minute(tc.want), timeout); since.Before(minute(tc.since)) || gaps.Between(since, minute(tc.want)) != timeout {
			t.Errorf("%s: %s were not observed since %s", name, timeout, since)
		}
		if got := gaps.Between(minute(tc.since), minute(tc.want)); got != timeout {
			t.Errorf("%s: %s were observed, want %s", name, got, timeout)
		}
	}
}

func TestLongTimeoutExpiresDespiteManyGaps(t *testing.T) {
	const timeout, restarts = 48 * time.Hour, 2000
	var gaps Gaps
	for i := range restarts { // one minute of every five is missed
		gaps = gaps.With(minute(5*i), minute(5*i+1))
		now := minute(5*i + 5)
		want := time.Duration(4*(i+1)) * time.Minute
		if got := gaps.Between(minute(0), now); got != want || len(gaps) > maxGaps {
			t.Fatalf("after %d restarts, %s were observed with %d gaps, want %s", i+1, got, len(gaps), want)
		}
		if expired := !now.Before(gaps.Deadline(minute(0), timeout)); expired != (want >= timeout) {
			t.Fatalf("after %s of observed time, expired is %t", want, expired)
		}
	}
}
