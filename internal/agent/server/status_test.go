package server

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/health"
)

// Readers depend on the JSON form. Lines may be added to the golden file, but none may be removed or changed.
func TestStatusJSONIsStable(t *testing.T) {
	agent, store, source := newFixture()
	s := New(Options{Agent: agent, Store: store, Source: source})
	now := s.Status()
	now.ReportedAt = noon
	got, err := encode(now)
	if err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile("testdata/status.json")
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != string(want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	var back api.Status
	if err := json.Unmarshal(want, &back); err != nil || !equalIgnoringTimes(back, now) {
		t.Errorf("decoded golden file: got %+v, %v", back, err)
	}
}

func TestUnready(t *testing.T) {
	for _, tc := range []struct {
		name string
		make func(*fakeSource, *HealthStore)
		ends bool
		want []string
	}{
		{name: "working agent on an unhealthy host", make: func(*fakeSource, *HealthStore) {}},
		{name: "alone", make: func(s *fakeSource, _ *HealthStore) { s.cluster = nil }},
		{
			name: "stalled", make: func(s *fakeSource, _ *HealthStore) { s.stalled = "checks stalled for 12s" },
			want: []string{"checks stalled for 12s"},
		},
		{
			name: "shutting down", ends: true,
			make: func(*fakeSource, *HealthStore) {},
			want: []string{"the agent is shutting down"},
		},
		{
			name: "pending check",
			make: func(_ *fakeSource, b *HealthStore) {
				b.SetReport(health.Report{Checks: []health.CheckState{
					{Name: "cni-config", Verdict: health.Unknown, Reason: health.ReasonPending},
					{Name: "root-filesystem", Verdict: health.OK, Reason: health.ReasonOK},
				}})
			},
			want: []string{"waiting for check results: cni-config"},
		},
		{
			name: "no API server", make: func(s *fakeSource, _ *HealthStore) { s.cluster = &api.Cluster{} },
			want: []string{"the cluster is not joined: no API server was found yet"},
		},
		{
			name: "several reasons",
			make: func(s *fakeSource, b *HealthStore) {
				b.SetReport(health.Report{})
				s.cluster = &api.Cluster{Joined: true, Lease: api.Lease{State: "IdentityConflict", Detail: "gpu-17_b holds it"}}
			},
			want: []string{"waiting for check results", "the lease is not held: IdentityConflict: gpu-17_b holds it", "the published health is not current: not yet"},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			agent, store, source := newFixture()
			tc.make(source, store)
			s := New(Options{Agent: agent, Store: store, Source: source})
			if tc.ends {
				ctx, end := context.WithCancel(t.Context())
				end()
				s.Run(ctx)
			}
			if got := api.Unready(s.Status()); !slices.Equal(got, tc.want) {
				t.Errorf("got  %q\nwant %q", got, tc.want)
			}
		})
	}
}

func TestHostWithoutChecksIsUnknown(t *testing.T) {
	b := NewHealthStore()
	b.SetReport(health.Report{Decided: true, Summary: health.Summary{Verdict: health.NotApplicable}})
	if got := b.Health().Status; got != "Unknown" {
		t.Errorf("got %s, want Unknown", got)
	}
}
