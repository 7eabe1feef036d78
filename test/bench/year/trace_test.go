package year

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
)

var (
	fan     = hardware("Fan", "Speed Critical (Sensor)")
	lostGPU = hardware("GPU", "GPU Lost")
	outage  = faultType{"Other Failure", "Test", "Temporarily Offline"}
)

// fanTrace returns a trace from events such as "a start 1.5".
func fanTrace(events ...string) string {
	for i, e := range events {
		words := strings.Fields(e)
		events[i] = fmt.Sprintf(`{"node_id":%q,"event_type":"fault_%s","event_time":%s,"fault_type":{"Level":%q,"Class":%q,"Desc":%q}}`,
			words[0], words[1], words[2], fan.Level, fan.Class, fan.Desc)
	}
	return "[" + strings.Join(events, ",") + "]"
}

func TestParseTracePairsEvents(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		want trace
	}{
		"no fault":            {"[]", nil},
		"out of order":        {fanTrace("a end 2", "a start 0.5"), trace{{fan, "a", day / 2, 2 * day}}},
		"zero length":         {fanTrace("a end 1", "a start 1"), trace{{fan, "a", day, day}}},
		"one without its end": {fanTrace("a start 1", "b start 2", "b end 3"), trace{{fan, "a", day, never}, {fan, "b", 2 * day, 3 * day}}},
		"overlapping":         {fanTrace("a start 1", "a start 2", "a end 3", "a end 4"), trace{{fan, "a", day, 3 * day}, {fan, "a", 2 * day, 4 * day}}},
	} {
		if got, err := parseTrace([]byte(c.text)); err != nil || !slices.Equal(got, c.want) || got.length() != month {
			t.Errorf("%s: got %v and error %v, want %v", name, got, err, c.want)
		}
	}
}

func TestBadTracesAreRejected(t *testing.T) {
	for text, want := range map[string]string{
		"":                                 "JSON array",
		"{}":                               "JSON array",
		"null":                             "JSON array",
		"[{}]":                             "event 1: node_id",
		fanTrace("a start null"):           "event_time",
		fanTrace("a start -1"):             "event_time",
		fanTrace("a start 1711756800"):     "event_time",
		fanTrace("a start 1", "a stop 2"):  "event 2: event_type",
		fanTrace("a start 2", "a end 1"):   "has not started",
		fanTrace("a start 1", "b start 1"): "set NODES",
	} {
		path := filepath.Join(t.TempDir(), "trace.json")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := loadScenario(path, 1, 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want one with %q", text, err, want)
		}
	}
}

func FuzzParseTrace(f *testing.F) {
	f.Add(fanTrace("a start 1", "a start 2", "a end 3"))
	f.Fuzz(func(t *testing.T, text string) {
		all, _ := parseTrace([]byte(text))
		for _, i := range all {
			if i.start < 0 || i.end < i.start || i.start >= all.length() {
				t.Errorf("got %+v in a trace of %s", i, all.length())
			}
		}
	})
}

func TestSymptomsAgreeWithTheManual(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/guides/hardware.md")
	if err != nil {
		t.Fatal(err)
	}
	var got, want [][4]string
	for _, row := range regexp.MustCompile("(?m)^\\| (.+) \\| `([a-z-]+)` \\| `(\\w+)`(?:, and `(\\w+)` if it lasts)?").FindAllStringSubmatch(string(manual), -1) {
		want = append(want, [4]string(row[1:]))
	}
	for _, s := range symptoms {
		if s.isSeen() {
			got = append(got, [4]string{s.row, s.check, s.reason, s.lasting})
		}
	}
	if differ := sets.New(got...).SymmetricDifference(sets.New(want...)); differ.Len() > 0 {
		t.Errorf("only the benchmark or only the manual has %q", differ.UnsortedList())
	}
}
