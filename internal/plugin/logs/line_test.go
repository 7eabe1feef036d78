package logs

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/test/property"
)

// Lines share times, and the clock can go back between steps.
func TestCursorYieldsEachLineOnce(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		var all, got []line
		var c cursor
		at, step := time.Unix(1000, 0), 0
		for range rapid.IntRange(1, 10).Draw(t, "polls") {
			for range rapid.IntRange(0, 12).Draw(t, "new lines") {
				switch rapid.IntRange(0, 5).Draw(t, "event") {
				case 0:
					at = at.Add(time.Second)
				case 1:
					at, step = at.Add(-time.Minute), step+1
				}
				all = append(all, line{At: at, Step: strconv.Itoa(step), Text: "the same"})
			}
			for size, ok := 2, false; !ok; size *= 2 {
				window := slices.Clone(all[max(len(all)-size, 0):])
				var fresh []line
				if fresh, ok = c.after(window, len(window) < size); ok {
					for _, l := range fresh {
						c.advance(l)
						got = append(got, l)
					}
				}
			}
			if !slices.Equal(got, all) {
				t.Fatalf("got %v, want %v", got, all)
			}
		}
	})
}

func TestStagesOfAStep(t *testing.T) {
	for step, want := range map[string][]string{
		"apply.sh": {"apply"}, "dir/post_interrupt_check.sh": {"post-interrupt"}, "interrupts/reboot": {"interrupt", "uninstall-interrupt"}, "run.sh": nil, "apply_or_config.sh": nil,
	} {
		if got := (line{Step: step}).stages(); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", step, got, want)
		}
	}
}
