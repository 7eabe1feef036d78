package plan

import (
	"context"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/forecast"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// WarnOfObstacles prints the forecast.Obstacles of requests. An error does not stop the caller, because the requests are valid anyway.
func WarnOfObstacles(ctx context.Context, s *session.Session, requests []*fettlev1alpha1.Maintenance) {
	c, _, err := load(ctx, s, true, false)
	if err != nil {
		s.Warnf("cannot check the windows and the budget: %s", s.Explain(ctx, err))
		return
	}
	c.Jobs = nil // they have ended by the date, or are evicted
	for _, obstacle := range forecast.Obstacles(c, requests, time.Now()) {
		s.Warnf("%s", obstacle)
	}
}
