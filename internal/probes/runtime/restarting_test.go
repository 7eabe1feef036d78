package runtime

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
)

func TestSlowRestartIsTolerated(t *testing.T) {
	const ok, fatal = health.OK, health.Fatal
	synctest.Test(t, func(t *testing.T) {
		var found health.Verdict
		var restarting bool
		f := &restartFilter{
			probe:      probes.Func(func(context.Context) health.Result { return health.Result{Verdict: found} }),
			restarting: func(context.Context) bool { return restarting },
		}
		for i, step := range []struct {
			after       time.Duration
			restarting  bool
			found, want health.Verdict
		}{
			{0, true, fatal, fatal}, // it has not worked yet
			{0, false, ok, ok},
			{time.Hour, true, fatal, ok},
			{restartLimit - time.Second, true, health.Unknown, ok},
			{time.Second, true, fatal, fatal},
			{0, false, ok, ok},
			{0, false, fatal, fatal},
			{0, true, fatal, ok}, // an automatic restart
			{0, false, fatal, fatal},
			{0, true, fatal, fatal}, // a restart after the failure
		} {
			time.Sleep(step.after)
			found, restarting = step.found, step.restarting
			if got := f.Run(t.Context()).Verdict; got != step.want {
				t.Errorf("step %d: got %s, want %s", i, got, step.want)
			}
		}
	})
}
