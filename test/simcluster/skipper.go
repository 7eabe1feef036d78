package simcluster

import (
	"context"
	"slices"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/utils/ptr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

const (
	// awakeTime covers an agent's grace period. alertTime replaces it while the fleet's verdict is not Normal.
	awakeTime, alertTime = time.Minute, time.Hour
	// A poll rests for the time since the last activity divided by restDivisor, but at most for maxRest.
	restDivisor, maxRest = 4, 4 * time.Hour
	// heartbeatDelay is how long a controller has to read a Host before the heartbeat that it must observe.
	heartbeatDelay = 5 * time.Second
)

// Skipper is a pace.Skipper for agents with fleet.Options.SkipsHeartbeats, on connections without outages.
type Skipper struct {
	mu     sync.Mutex
	fleets []*fleet.Fleet
	// wokenAt is the time of the last Wake, and activeAt that of the last activity of any kind.
	wokenAt, activeAt time.Time
	alert             bool
	// heartbeat is nil until followWrite first needs one.
	heartbeat *time.Timer
	// restEnded is closed and replaced at each activity.
	restEnded chan struct{}
}

// NewSkipper returns a Skipper for a controller that is about to start. Unlike that of SkipIdleTimers, it rests despite writes.
func (c *Cluster) NewSkipper(fleets ...*fleet.Fleet) *Skipper {
	s := &Skipper{fleets: fleets, restEnded: make(chan struct{})}
	s.Wake()
	c.OnWrite(s.followVerdict)
	return s
}

func (s *Skipper) add(f *fleet.Fleet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fleets = append(s.fleets, f)
}

func (s *Skipper) allFleets() []*fleet.Fleet {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clip(s.fleets)
}

// Wake resumes the polls of the whole fleet for a while. Call it when a node fails or returns outside of a planned reboot.
func (s *Skipper) Wake() {
	s.mu.Lock()
	s.wokenAt = time.Now()
	s.mu.Unlock()
	s.endRest()
}

func (s *Skipper) endRest() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.activeAt = time.Now()
	close(s.restEnded)
	s.restEnded = make(chan struct{})
}

// Rest implements pace.Skipper.
func (s *Skipper) Rest(ctx context.Context) {
	s.mu.Lock()
	idle := time.Since(s.activeAt)
	awake := time.Since(s.wokenAt) < awakeTime || s.alert && idle < alertTime
	ended := s.restEnded
	s.mu.Unlock()
	if awake {
		return
	}
	select {
	case <-ctx.Done():
	case <-ended:
	case <-time.After(min(idle/restDivisor, maxRest)):
	}
}

// LastHeartbeat implements pace.Skipper.
func (s *Skipper) LastHeartbeat(node string) (last time.Time) {
	for _, f := range s.allFleets() {
		if at := f.LastHeartbeat(node); at.After(last) {
			last = at
		}
	}
	return last
}

func (s *Skipper) followVerdict(w memapi.Write) {
	if policy, ok := w.New.(*fettlev1alpha1.FleetPolicy); ok {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.alert = policy.Status.Verdict != string(breaker.Normal)
	}
}

// followWrite ends the rest at any write but the renewal of a Lease. A new Host, and a new leader, need one real heartbeat.
func (s *Skipper) followWrite(w memapi.Write) {
	if isRenewal(w) {
		return
	}
	s.endRest()
	_, isHost := w.New.(*fettlev1alpha1.Host)
	isNewHost := isHost && w.Old == nil
	isNewLeader := w.New != nil && w.New.GetName() == fettlev1alpha1.CanaryLease
	if isNewHost || isNewLeader {
		s.requestHeartbeat()
	}
}

func isRenewal(w memapi.Write) bool {
	before, existed := w.Old.(*coordinationv1.Lease)
	after, exists := w.New.(*coordinationv1.Lease)
	return existed && exists && ptr.Equal(before.Spec.HolderIdentity, after.Spec.HolderIdentity)
}

func (s *Skipper) requestHeartbeat() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.heartbeat != nil {
		s.heartbeat.Reset(heartbeatDelay)
		return
	}
	s.heartbeat = time.AfterFunc(heartbeatDelay, func() {
		for _, f := range s.allFleets() {
			f.RenewLeases()
		}
	})
}
