package calendar

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/test/property"
)

func at(text string) time.Time {
	t, err := time.Parse("2006-01-02T15:04", text)
	if err != nil && text != "" {
		panic(err)
	}
	return t
}

func newWindow(start string, duration time.Duration, zone string, days ...string) fettlev1alpha1.Window {
	return fettlev1alpha1.Window{Name: "w" + start, Start: start, Duration: metav1.Duration{Duration: duration}, TimeZone: zone, Days: days}
}

func newFreeze(from, until string) fettlev1alpha1.Freeze {
	return fettlev1alpha1.Freeze{Name: "f" + from, From: metav1.NewTime(at(from)), Until: metav1.NewTime(at(until))}
}

func TestState(t *testing.T) {
	type windows = []fettlev1alpha1.Window
	type freezes = []fettlev1alpha1.Freeze
	saturday := windows{newWindow("22:00", 6*time.Hour, "", "Sat")}
	berlin := func(start string) windows { return windows{newWindow(start, 2*time.Hour, "Europe/Berlin", "Sun")} }
	monthly := newWindow("02:00", 3*time.Hour, "", "Tue")
	monthly.WeeksOfMonth = []int32{2}
	elsewhere := newWindow("02:00", time.Hour, "")
	elsewhere.NodeSelector = &metav1.LabelSelector{MatchLabels: map[string]string{"pool": "other"}}
	for _, tc := range []struct {
		name         string
		windows      windows
		freezes      freezes
		now, changes string // in UTC
		open         bool
	}{
		{name: "no windows", now: "2027-01-02T12:00", open: true},
		{name: "a window for other nodes", windows: windows{elsewhere}, now: "2027-01-02T12:00", open: true},
		{name: "Saturday morning is not part of Saturday night", windows: saturday, now: "2027-01-02T01:00", changes: "2027-01-02T22:00"},
		{name: "the first moment", windows: saturday, now: "2027-01-02T22:00", changes: "2027-01-03T04:00", open: true},
		{name: "after midnight", windows: saturday, now: "2027-01-03T03:59", changes: "2027-01-03T04:00", open: true},
		{name: "the end is excluded", windows: saturday, now: "2027-01-03T04:00", changes: "2027-01-09T22:00"},
		{name: "the second Tuesday", windows: windows{monthly}, now: "2027-01-13T00:00", changes: "2027-02-09T02:00"},
		{name: "winter time", windows: berlin("12:00"), now: "2027-03-21T00:00", changes: "2027-03-21T11:00"},
		{name: "the day summer time begins", windows: berlin("12:00"), now: "2027-03-28T00:00", changes: "2027-03-28T10:00"},
		{name: "a skipped start in Berlin", windows: berlin("02:30"), now: "2027-03-28T00:00", changes: "2027-03-28T01:00"},
		{name: "a skipped start in Los Angeles", windows: windows{newWindow("02:30", time.Hour, "America/Los_Angeles", "Sun")}, now: "2027-03-14T00:00", changes: "2027-03-14T10:00"},
		{name: "a repeated start", windows: berlin("02:30"), now: "2027-10-31T00:00", changes: "2027-10-31T00:30"},
		{name: "the duration is elapsed time", windows: berlin("01:30"), now: "2027-10-31T00:00", changes: "2027-10-31T01:30", open: true},
		{name: "before a freeze", freezes: freezes{newFreeze("2027-01-02T00:00", "2027-01-04T00:00")}, now: "2027-01-01T00:00", changes: "2027-01-02T00:00", open: true},
		{name: "overlapping freezes", freezes: freezes{newFreeze("2027-01-03T00:00", "2027-01-05T00:00"), newFreeze("2027-01-02T00:00", "2027-01-04T00:00")}, now: "2027-01-02T00:00", changes: "2027-01-05T00:00"},
		{name: "a freeze covers a window", windows: saturday, freezes: freezes{newFreeze("2026-12-23T00:00", "2027-01-04T00:00")}, now: "2027-01-02T23:00", changes: "2027-01-09T22:00"},
		{name: "a freeze ends within a window", windows: saturday, freezes: freezes{newFreeze("2026-12-23T00:00", "2027-01-03T00:00")}, now: "2027-01-02T23:00", changes: "2027-01-03T00:00"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := New(tc.windows, tc.freezes).At(at(tc.now))(nodelabels.Set{"pool": "gpu"})
			if (got.Closed == "") != tc.open || !got.Changes.Equal(at(tc.changes)) {
				t.Errorf("got %+v, want open %t until %s", got, tc.open, tc.changes)
			}
			if !tc.open && len(tc.windows) > 0 && !strings.Contains(got.Closed, tc.changes) {
				t.Errorf("%q does not name the next opening", got.Closed)
			}
		})
	}
}

func TestInvalidWindowStaysClosed(t *testing.T) {
	got := New([]fettlev1alpha1.Window{newWindow("00:00", 24*time.Hour, "Europe/Berln")}, nil).At(at("2027-01-02T12:00"))(nil)
	if !strings.Contains(got.Closed, `unknown timeZone "Europe/Berln"`) {
		t.Errorf("got %+v", got)
	}
}

func TestStateHoldsUntilItsChange(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		zone := rapid.SampledFrom([]string{"UTC", "Europe/Berlin", "America/Santiago", "Australia/Lord_Howe", "Pacific/Kiritimati"}).Draw(t, "zone")
		start := rapid.SampledFrom([]string{"00:00", "0:30", "02:15", "23:30"}).Draw(t, "start")
		days := rapid.SliceOfN(rapid.SampledFrom([]string{"Mon", "Sat", "Sun"}), 0, 2).Draw(t, "days")
		c := New([]fettlev1alpha1.Window{newWindow(start, time.Duration(rapid.IntRange(1, 30).Draw(t, "hours"))*time.Hour, zone, days...)},
			[]fettlev1alpha1.Freeze{newFreeze("2027-03-27T12:00", "2027-04-02T01:00")})
		now := at("2027-03-20T00:00").Add(time.Duration(rapid.IntRange(0, 30*24*60).Draw(t, "minutes")) * time.Minute)
		state := c.At(now)(nil)
		if last := c.At(state.Changes.Add(-time.Second))(nil); !state.Changes.After(now) || (last.Closed == "") != (state.Closed == "") {
			t.Fatalf("at %s: %+v, but just before its change: %+v", now, state, last)
		}
		if then := c.At(state.Changes)(nil); state.Closed != "" && then.Closed != "" {
			t.Fatalf("at %s: %+v, but then: %+v", now, state, then)
		}
	})
}
