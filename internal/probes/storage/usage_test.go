package storage

import (
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/property"
)

func TestUsageFrom(t *testing.T) {
	for _, tc := range []struct {
		name string
		st   unix.Statfs_t
		want usage
	}{
		{name: "reserved blocks are excluded from free and total", st: unix.Statfs_t{Bsize: 4096, Frsize: 4096, Blocks: 1000, Bfree: 300, Bavail: 250, Files: 100, Ffree: 40},
			want: usage{space: amount{free: 250 * 4096, total: 950 * 4096}, inodes: amount{free: 40, total: 100}}},
		{name: "blocks are counted in fragments", st: unix.Statfs_t{Bsize: 1 << 20, Frsize: 512, Blocks: 10, Bfree: 5, Bavail: 5},
			want: usage{space: amount{free: 2560, total: 5120}}},
		{name: "no fragment size", st: unix.Statfs_t{Bsize: 4096, Blocks: 10, Bfree: 5, Bavail: 5},
			want: usage{space: amount{free: 5 * 4096, total: 10 * 4096}}},
		{name: "free above total does not underflow", st: unix.Statfs_t{Bsize: 1, Frsize: 1, Blocks: 10, Bfree: 11, Bavail: 11},
			want: usage{space: amount{free: 11, total: 11}}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := usageFrom(tc.st); got != tc.want {
				t.Errorf("got %+v, want %+v", got, tc.want)
			}
		})
	}
}

func TestThresholdsEvaluate(t *testing.T) {
	b := thresholds{{level: fatal, percent: 2, absolute: 100}, {level: degraded, percent: 10}}
	for _, tc := range []struct {
		name string
		prev level
		a    amount
		want level
	}{
		{name: "at the degraded threshold", a: amount{free: 1000, total: 10000}, want: enough},
		{name: "just below the degraded threshold", a: amount{free: 999, total: 10000}, want: degraded},
		{name: "stays degraded within the margin", prev: degraded, a: amount{free: 1299, total: 10000}, want: degraded},
		{name: "degraded clears above the margin", prev: degraded, a: amount{free: 1300, total: 10000}, want: enough},
		{name: "below the fatal threshold", a: amount{free: 199, total: 10000}, want: fatal},
		{name: "stays fatal within the margin", prev: fatal, a: amount{free: 499, total: 10000}, want: fatal},
		{name: "fatal becomes degraded above the margin", prev: fatal, a: amount{free: 500, total: 10000}, want: degraded},
		{name: "degraded margin also applies after fatal", prev: fatal, a: amount{free: 1200, total: 10000}, want: degraded},
		{name: "fatal clears directly", prev: fatal, a: amount{free: 9000, total: 10000}, want: enough},
		{name: "fatal margin does not apply to degraded", prev: degraded, a: amount{free: 250, total: 10000}, want: degraded},
		{name: "absolute threshold applies regardless of the percentage", a: amount{free: 99, total: 100}, want: fatal},
		{name: "stays fatal within 10% of the absolute threshold", prev: fatal, a: amount{free: 109, total: 110}, want: fatal},
		{name: "clears at 10% above the absolute threshold", prev: fatal, a: amount{free: 110, total: 110}, want: enough},
		{name: "untracked resource is healthy", prev: fatal, a: amount{}, want: enough},
		{name: "huge sizes do not overflow", a: amount{free: 1 << 62, total: 1 << 63}, want: enough},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := b.evaluate(tc.prev, tc.a); got != tc.want {
				t.Errorf("got %d, want %d", got, tc.want)
			}
		})
	}
	if got := (thresholds{{level: fatal}, {level: degraded}}).evaluate(fatal, amount{free: 0, total: 10}); got != enough {
		t.Errorf("disabled thresholds: got level %d", got)
	}
}

func TestThresholdsProperties(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		b := thresholds{{level: fatal, percent: 2}, {level: degraded, percent: 10}}
		total := rapid.Uint64Range(1, 1<<50).Draw(t, "total")
		free := rapid.Uint64Range(0, total).Draw(t, "free")
		prev := level(rapid.IntRange(0, 2).Draw(t, "prev"))
		now := b.evaluate(prev, amount{free, total})
		if again := b.evaluate(now, amount{free, total}); again != now {
			t.Fatalf("the same usage gave level %d, then %d", now, again)
		}
		if fresh := b.evaluate(enough, amount{free, total}); now < fresh {
			t.Fatalf("previous level %d improved the result: got %d, want at least %d", prev, now, fresh)
		}
	})
}

func TestUsageMessageNamesWorstThreshold(t *testing.T) {
	gib := uint64(1 << 30)
	plenty := amount{free: 50 * gib, total: 100 * gib}
	share := func(percent uint64) amount { return amount{free: percent * gib, total: 100 * gib} }
	for _, tc := range []struct {
		name            string
		u               usage
		verdict         health.Verdict
		reason, message string
	}{
		{name: "healthy", u: usage{plenty, plenty}, verdict: health.OK, reason: "OK", message: "/ is writable and has free space and inodes"},
		{name: "inodes are not tracked", u: usage{plenty, amount{}}, verdict: health.OK, reason: "OK", message: "/ is writable and has free space and inodes"},
		{name: "little space", u: usage{share(9), plenty}, verdict: health.Degraded, reason: SpaceLow, message: "/: less than 10% of space is free"},
		{name: "no space", u: usage{share(1), share(5)}, verdict: health.Fatal, reason: SpaceExhausted, message: "/: less than 2% of space is free"},
		{name: "few inodes", u: usage{plenty, share(9)}, verdict: health.Degraded, reason: InodesLow, message: "/: less than 10% of inodes are free"},
		{name: "exhausted inodes outrank low space", u: usage{share(9), share(0)}, verdict: health.Fatal, reason: InodesExhausted, message: "/: less than 2% of inodes are free"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			options := RootFilesystem.NewOptions().(*RootOptions)
			l := rootProbe{RootOptions: *options}
			want := health.Result{Verdict: tc.verdict, Reason: tc.reason, Message: tc.message}
			if tc.verdict != health.OK {
				want = want.About("/")
			}
			if got := l.evaluateUsage(l.Path, &l.usageLevels, tc.u); got.All()[0] != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
	l := rootProbe{Path: "/data", SpaceFatalBytes: 20 << 30, SpaceFatalPercent: 1}
	if got := l.evaluateUsage(l.Path, &l.usageLevels, usage{space: amount{free: gib, total: 1000 * gib}}).Message; got != "/data: less than 1% or 20Gi of space is free" {
		t.Errorf("%q", got)
	}
}
