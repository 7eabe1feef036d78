package simcluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

const (
	// awakeTime covers an agent's grace period. alertTime replaces it while the fleet's verdict is not Normal.
	awakeTime, alertTime = time.Minute, time.Hour
	// restTime is the interval of a poll that is skipped.
	restTime = 4 * time.Hour
	// longestPoll is the longest delay that can be a poll.
	longestPoll = time.Minute
	// timedPolls limits how late a timeout or a soak ends, as a fraction of its length.
	timedPolls = 20
)

// Skipper is a pace.Skipper for agents with fleet.Options.SkipsHeartbeats, on connections without faults. Rollouts must have no
// timeouts for drains and protected pods.
type Skipper struct {
	agents *fleet.Fleet

	mu      sync.Mutex
	wokenAt time.Time
	alert   bool
	woken   chan struct{}
	polls   map[string]*poll // by node
}

// poll follows the reconciles of one node.
type poll struct {
	// asked has when a reconcile first asked for each delay since the last change. A poll repeats its delay, and a deadline does not.
	asked map[time.Duration]time.Time
	// resume ends the postponement. It is nil if there is none.
	resume func()
	// open names the Maintenances that have the node, and timed those with a timeout or a soak, which a poll can hide.
	open, timed sets.Set[string]
}

// NewSkipper returns a Skipper for a controller that is about to start.
func (c *Cluster) NewSkipper(agents *fleet.Fleet) *Skipper {
	s := &Skipper{agents: agents, woken: make(chan struct{}), polls: map[string]*poll{}}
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

// Requeue implements pace.Skipper. It postpones a poll that has run once without any change to the objects of its node.
func (s *Skipper) Requeue(node string, delay time.Duration, add func(string, time.Duration)) {
	if delay > longestPoll {
		add(node, delay)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.pollOf(node)
	p.asked[delay] = cmp.Or(p.asked[delay], time.Now())
	unchanged := time.Since(p.asked[delay])
	if unchanged < delay {
		add(node, delay)
		return
	}
	p.resume = func() { add(node, slices.Min(slices.Collect(maps.Keys(p.asked)))) }
	switch {
	case len(p.timed) > 0:
		add(node, max(delay, unchanged/timedPolls))
	case len(p.open) > 0:
		add(node, restTime)
	}
}

func (s *Skipper) pollOf(node string) *poll {
	if s.polls[node] == nil {
		s.polls[node] = &poll{asked: map[time.Duration]time.Time{}, open: sets.New[string](), timed: sets.New[string]()}
	}
	return s.polls[node]
}

// observe resumes the poll of the node that a write is about.
func (s *Skipper) observe(w memapi.Write) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var p *poll
	switch o := cmp.Or(w.New, w.Old).(type) {
	case *corev1.Node, *fettlev1alpha1.Host, *fettlev1alpha1.HostWork:
		p = s.pollOf(o.GetName())
	case *corev1.Pod:
		p = s.pollOf(o.Spec.NodeName)
	case *fettlev1alpha1.Maintenance:
		p = s.pollOf(o.Spec.NodeName)
		p.open.Delete(o.Name)
		p.timed.Delete(o.Name)
		if w.New != nil && (o.Active() || o.Quarantines()) {
			p.open.Insert(o.Name)
		}
		if w.New != nil && isTimed(o) {
			p.timed.Insert(o.Name)
		}
	case *fettlev1alpha1.FleetPolicy:
		s.alert = o.Status.Verdict != string(breaker.Normal)
		return
	default:
		return
	}
	if p.resume != nil {
		p.resume()
		p.resume = nil
	}
	clear(p.asked)
}

func isTimed(m *fettlev1alpha1.Maintenance) bool {
	waitsForJobs := m.Spec.Repair != nil && m.Spec.Repair.FinishJobs && !maintenance.Acted(m)
	evictsSoon := m.Quarantines() && !maintenance.FinishesJobs(m) && !maintenance.IsHandedOver(m)
	return m.Active() && !waitsForJobs || evictsSoon || maintenance.Rechecking(m) != nil
}
