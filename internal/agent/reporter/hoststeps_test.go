package reporter

import (
	"context"
	"encoding/json"
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
)

// watchedHost is a fake API server that stores a Host's status and passes each change to a reporter.
type watchedHost struct {
	strictServer
	reporter      *Reporter
	status        fettlev1alpha1.HostStatus
	version       int
	dropResponses bool // writes succeed but their responses are lost
}

func (s *watchedHost) ApplyHostStatus(_ context.Context, _ string, body []byte, _ kubeclient.ApplyOptions) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var applied applyBody[fettlev1alpha1.HostStatus]
	if err := json.Unmarshal(body, &applied); err != nil {
		return "", err
	}
	s.hosts++
	s.store(applied.Status)
	if s.dropResponses {
		return "", context.DeadlineExceeded
	}
	return strconv.Itoa(s.version), nil
}

func (s *watchedHost) store(status fettlev1alpha1.HostStatus) {
	s.status = status
	s.version++
	host := &fettlev1alpha1.Host{Spec: fettlev1alpha1.HostSpec{NodeUID: "u"}, Status: status}
	host.UID, host.ResourceVersion = "h", strconv.Itoa(s.version)
	s.reporter.SetHost(host)
}

// runHealthyReporter runs the reporter of a healthy node whose Host has an existing status.
func runHealthyReporter(t *testing.T, existing fettlev1alpha1.HostStatus) *watchedHost {
	s := &watchedHost{node: kubeclient.Node{Name: "n", UID: "u"}, nodePrefixes: []string{""}}
	s.reporter = New(s, Options{Node: "n", Agent: agentOne, Lease: func() Lease { return Held }, OnNodeSuspect: func() {}, Log: slog.New(slog.DiscardHandler)})
	s.store(existing)
	s.reporter.SetRuntime(Runtime{Reachable: true})
	s.reporter.SetReport(healthyReport(now))
	go s.reporter.Run(t.Context())
	return s
}

// otherAgentStatus returns another agent's status for a node that has been healthy for longer.
func otherAgentStatus() fettlev1alpha1.HostStatus {
	other := agentOne
	other.ID = "n_2"
	return HostStatus(fettlev1alpha1.HostStatus{}, other, Runtime{Reachable: true}, healthyReport(before), before)
}

func TestHostIsCorrectedAfterLostResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := runHealthyReporter(t, fettlev1alpha1.HostStatus{})
		s.advance(time.Minute, func() { s.dropResponses = true })
		s.reporter.SetRuntime(Runtime{Detail: "no response"})
		s.advance(time.Minute, func() { s.reporter.SetRuntime(Runtime{Reachable: true}) })
		s.advance(time.Minute, func() { s.dropResponses = false })
		s.advance(time.Minute, func() {
			if ready := s.status.Conditions[0]; ready.Status != "True" {
				t.Errorf("Ready is %+v", ready)
			}
		})
	})
}

func TestHostIsCorrectedAfterOtherAgentWrote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := runHealthyReporter(t, fettlev1alpha1.HostStatus{})
		s.advance(time.Minute, func() { s.store(otherAgentStatus()) })
		s.reporter.Reapply("lease reacquired")
		s.advance(time.Minute, func() {
			if s.status.Agent.ID != agentOne.ID {
				t.Errorf("the host names agent %s", s.status.Agent.ID)
			}
		})
	})
}

func TestHostIsWrittenOnceAfterBoot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := runHealthyReporter(t, otherAgentStatus())
		s.advance(time.Minute, func() {
			if s.hosts != 1 || !s.status.Health.Since.Time.Equal(now) {
				t.Errorf("%d writes, healthy since %s; want one, and since %s", s.hosts, s.status.Health.Since, now)
			}
		})
	})
}

func TestWorkloadsOfTheControllerCauseNoWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := runHealthyReporter(t, fettlev1alpha1.HostStatus{})
		s.advance(time.Minute, func() {
			s.status.Workloads = []fettlev1alpha1.FaultWorkload{{Reason: "GPULost"}}
			s.store(s.status)
		})
		s.advance(time.Hour, func() {
			if s.hosts != 1 {
				t.Errorf("%d writes, want one", s.hosts)
			}
		})
	})
}
