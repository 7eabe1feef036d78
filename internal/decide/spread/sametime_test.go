package spread

import (
	"slices"
	"testing"
	"time"
)

func TestBursts(t *testing.T) {
	type fault struct {
		node   string
		minute int64
	}
	for name, c := range map[string]struct {
		faults []fault
		want   []Burst
	}{
		"three within ten minutes":    {[]fault{{"a", 0}, {"b", 5}, {"c", 10}}, []Burst{{0, 3}}},
		"three within eleven":         {[]fault{{"a", 0}, {"b", 5}, {"c", 11}}, nil},
		"a node counts once":          {[]fault{{"a", 0}, {"a", 1}, {"b", 2}}, nil},
		"windows that overlap":        {[]fault{{"a", 0}, {"b", 5}, {"c", 10}, {"d", 14}}, []Burst{{0, 4}}},
		"an earlier and a later node": {[]fault{{"a", 0}, {"b", 20}, {"c", 20}, {"d", 20}, {"e", 40}}, []Burst{{1, 4}}},
	} {
		got := Bursts(c.faults, func(f fault) (string, time.Time) { return f.node, time.Unix(60*f.minute, 0) })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestWearIsNoIncident(t *testing.T) {
	for reason, want := range map[string]bool{
		"RowRemapFailed": false, "SRAMThresholdExceeded": false, "GPUMemoryUnrepairable": false, "TooManyRowsRemapped": false,
		"ECCErrorsOverLife": false, "NVMeCriticalWarning": false, "XidFatal": true, "FanFailed": true, "OfYourOwnCheck": true,
	} {
		if got := CanBeIncident(reason); got != want {
			t.Errorf("%s: got %t, want %t", reason, got, want)
		}
	}
}

func TestTrailOfAJobIsAnIncident(t *testing.T) {
	for name, c := range map[string]struct {
		// nodes has a letter for each fault. They are 15 minutes apart.
		reason, nodes string
		want          bool
	}{
		"two returns and four nodes":     {"XidResetRequired", "ababcd", true},
		"one return":                     {"XidResetRequired", "abacde", false},
		"three nodes":                    {"XidResetRequired", "abcabc", false},
		"a fault that no reboot ends":    {"FanFailed", "ababcd", false},
		"the fourth node comes too late": {"XidResetRequired", "abcaaaaaaaaad", false},
	} {
		var faults []int
		for i := range c.nodes {
			faults = append(faults, i)
		}
		found := Incidents(c.reason, faults, func(i int) (string, time.Time) { return c.nodes[i : i+1], time.Unix(int64(i)*900, 0) })
		if got := len(found) > 0; got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
