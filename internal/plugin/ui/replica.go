package ui

import (
	"context"
	"errors"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

const (
	// A watch is as silent on a frozen API server or etcd as on a quiet one, so a replica also sends requests. Together, these are
	// the time until the page is out of date.
	probeInterval = 3 * time.Second
	probeTimeout  = 7 * time.Second
	// validFor is how long an answer shows that the copy is current. It runs out if this process is frozen, or the computer sleeps.
	validFor = probeInterval + probeTimeout + 2*time.Second
	// listTimeout ends lists that a proxy has lost. It is the API server's own limit.
	listTimeout = time.Minute
	// pollInterval is the time between reads of what is not watched: workloads, and the pods of drains and dead nodes.
	pollInterval = 10 * time.Second
)

var (
	errNoAnswer  = errors.New("the API server has not answered in time; it or its etcd may be overloaded or frozen")
	errSuspended = errors.New("the command was suspended, and reads the cluster again")
)

// replica is a copy of the cluster from one set of lists. After a failure it may have missed changes, so a new one replaces it.
type replica struct {
	*cluster
	stop        context.CancelFunc
	changes     signal
	collections []*collection
	unwatched   feed[fleet.Objects]
	answers     feed[answer]
}

// answer is the result of a probe.
type answer struct {
	leases fleet.ControllerLeases
	// expires has no monotonic reading, because that clock stands still while the computer sleeps.
	expires time.Time
	err     error
}

// newReplica copies the cluster, and follows it until stop is called. It fails if the user may not read a kind that is required, which
// has an entry for each of the kinds.
func (c *cluster) newReplica(ctx context.Context, required []bool) (*replica, error) {
	ctx, stop := context.WithCancel(ctx)
	r := &replica{cluster: c, stop: stop, changes: newSignal()}
	for _, k := range kinds {
		r.collections = append(r.collections, watchCollection(ctx, c.api, k.list, r.changes.raise))
	}
	if err := r.awaitLists(ctx, required); err != nil {
		stop()
		return nil, err
	}
	r.poll(ctx)
	r.answers.publish(r.probe(ctx))
	go r.keepProbing(ctx)
	go func() {
		for sleep(ctx, pollInterval) {
			r.poll(ctx)
		}
	}()
	return r, nil
}

func (r *replica) awaitLists(ctx context.Context, required []bool) error {
	timeout := time.After(listTimeout)
	for {
		errs := r.errors()
		if err := firstFailure(errs, required); err != nil {
			return err
		}
		if !slices.Contains(errs, errUnread) {
			return nil
		}
		select {
		case <-r.changes:
		case <-timeout:
			return errNoAnswer
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// errors returns why each collection is not current.
func (r *replica) errors() []error {
	errs := make([]error, len(r.collections))
	for i, c := range r.collections {
		errs[i] = c.err()
	}
	return errs
}

// keepProbing ends with the first failure.
func (r *replica) keepProbing(ctx context.Context) {
	for last, _ := r.answers.latest(); last.err == nil && sleep(ctx, probeInterval); {
		next := r.probe(ctx)
		if time.Now().After(last.expires) {
			next.err = errSuspended
		}
		last = next
		r.answers.publish(next)
		r.changes.raise()
	}
}

// probe reads the Leases, and lists a kind over the connection of the watches. That list needs the latest revision from etcd.
func (r *replica) probe(ctx context.Context) answer {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var a answer
	if readable := slices.Index(r.errors(), nil); readable >= 0 {
		a.err = r.api.List(ctx, kinds[readable].list.DeepCopyObject().(client.ObjectList), client.MatchingFields{"metadata.name": "none"})
	}
	a.leases = r.loader.LoadLeases(ctx)
	if ctx.Err() != nil {
		a.err = errNoAnswer
	}
	a.expires = time.Now().Add(validFor).Round(0)
	return a
}

// poll reads the optional objects. The collections supply the HostWorks, which show the drains.
func (r *replica) poll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*validFor) // a frozen API server fails the probe first
	defer cancel()
	o, err := r.loader.Load(ctx, fleet.Components)
	if err != nil {
		o = &fleet.Objects{Unread: []error{err}}
	}
	withWork := *o
	if _, err := fill(&withWork, r.collections, r.errors()); err == nil {
		r.loader.LoadDrains(ctx, &withWork, "")
		o.DrainPods, o.Budgets = withWork.DrainPods, withWork.Budgets
	}
	r.unwatched.publish(*o)
	r.changes.raise()
}

// snapshot returns the cluster as it is now, or why that is not known. required is as for newReplica.
func (r *replica) snapshot(required []bool) (*snapshot, error) {
	errs := r.errors()
	if err := firstFailure(errs, required); err != nil {
		return nil, err
	}
	a, _ := r.answers.latest()
	o, _ := r.unwatched.latest()
	o.Now = time.Now()
	switch {
	case a.err != nil:
		return nil, a.err
	case o.Now.After(a.expires):
		return nil, errSuspended
	}
	omitted, err := fill(&o, r.collections, errs)
	if err != nil {
		return nil, err
	}
	o.ControllerLeases = a.leases
	o.DoubtSafety("")
	s := newSnapshot(&o, r.hints, "", omitted...)
	s.expires = a.expires
	for _, err := range errs {
		s.readable = append(s.readable, err == nil)
	}
	return s, nil
}
