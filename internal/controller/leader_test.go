package controller

import (
	"context"
	"errors"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// lock is a leader lease that can be out of reach.
type lock struct {
	resourcelock.Interface
	fault error
}

func (l *lock) Identity() string                                                { return "us" }
func (l *lock) Create(context.Context, resourcelock.LeaderElectionRecord) error { return l.fault }
func (l *lock) Update(context.Context, resourcelock.LeaderElectionRecord) error { return l.fault }

func (l *lock) Get(context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	return nil, nil, l.fault
}

func TestAReplicaKnowsWhenItHadToWaitForTheAPIServer(t *testing.T) {
	for fault, waited := range map[error]bool{nil: false, apierrors.NewNotFound(schema.GroupResource{}, LeaderLease): false, errors.New("away"): true} {
		l := &leadership{Interface: &lock{fault: fault}}
		if _, _, err := l.Get(t.Context()); !errors.Is(err, fault) || l.unreached().IsZero() == waited {
			t.Errorf("%v: it answers %v, and waited at %s", fault, err, l.unreached())
		}
	}
}

// Who has not renewed the lease for as long as another may take it does not lead for certain.
func TestLeadership(t *testing.T) {
	ours := resourcelock.LeaderElectionRecord{HolderIdentity: "us"}
	for _, tc := range []struct {
		name  string
		lasts time.Duration
		do    func(l *leadership, under *lock)
		leads bool
	}{
		{"before the first renewal nobody leads", time.Hour, func(*leadership, *lock) {}, false},
		{"after one it does", time.Hour, func(l *leadership, _ *lock) { _ = l.Create(t.Context(), ours) }, true},
		{"one that failed is none", time.Hour, func(l *leadership, under *lock) {
			under.fault = errors.New("away")
			_ = l.Update(t.Context(), ours)
		}, false},
		{"one that failed takes nothing from the one before", time.Hour, func(l *leadership, under *lock) {
			_ = l.Update(t.Context(), ours)
			under.fault = errors.New("away")
			_ = l.Update(t.Context(), ours)
		}, true},
		{"one that is too old is none", 0, func(l *leadership, _ *lock) { _ = l.Update(t.Context(), ours) }, false},
		{"who gives the lease up does not lead, even if that does not get through", time.Hour, func(l *leadership, under *lock) {
			_ = l.Update(t.Context(), ours)
			under.fault = errors.New("away")
			_ = l.Update(t.Context(), resourcelock.LeaderElectionRecord{})
		}, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			under := &lock{}
			l := &leadership{Interface: under, lasts: tc.lasts}
			tc.do(l, under)
			if l.leads() != tc.leads {
				t.Errorf("leads: %t", l.leads())
			}
		})
	}
	if !(&leadership{}).leads() {
		t.Error("where nobody is elected, nobody acts")
	}
}
