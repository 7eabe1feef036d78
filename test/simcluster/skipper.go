package simcluster

import (
	"context"
	"sync"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

const (
	// awakeTime covers an agent's grace period. alertTime replaces it while the fleet's verdict is not Normal.
	awakeTime, alertTime = time.Minute, time.Hour
	// restTime is the interval of a poll that is skipped.
	restTime = 4 * time.Hour
)

// Skipper is a pace.Skipper for agents with fleet.Options.SkipsHeartbeats, on connections without faults.
type Skipper struct {
	agents *fleet.Fleet

	mu      sync.Mutex
	wokenAt time.Time
	alert   bool
	woken   chan struct{}
}

// NewSkipper returns a Skipper for a controller that is about to start.
func (c *Cluster) NewSkipper(agents *fleet.Fleet) *Skipper {
	s := &Skipper{agents: agents, woken: make(chan struct{})}
	s.Wake()
	c.OnWrite(s.observe)
	return s
}

// Wake resumes the polls of the whole fleet for a while. Call it when a node fails or returns outside of a planned reboot.
func (s *Skipper) Wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wokenAt = time.Now()
	close(s.woken)
	s.woken = make(chan struct{})
}

// Rest implements pace.Skipper.
func (s *Skipper) Rest(ctx context.Context) {
	s.mu.Lock()
	awake := time.Since(s.wokenAt) < awakeTime || s.alert && time.Since(s.wokenAt) < alertTime
	woken := s.woken
	s.mu.Unlock()
	if awake {
		return
	}
	select {
	case <-ctx.Done():
	case <-woken:
	case <-time.After(restTime):
	}
}

// LastHeartbeat implements pace.Skipper.
func (s *Skipper) LastHeartbeat(node string) time.Time { return s.agents.LastHeartbeat(node) }

func (s *Skipper) observe(w memapi.Write) {
	if policy, ok := w.New.(*fettlev1alpha1.FleetPolicy); ok {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.alert = policy.Status.Verdict != string(breaker.Normal)
	}
}
