package reporter

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
)

func TestOlderCRDCausesNoWriteLoop(t *testing.T) {
	rejectIf := func(unknown bool) error {
		if unknown {
			return errors.New(".status.x: field not declared in schema")
		}
		return nil
	}
	for _, tc := range []struct {
		name                   string
		schema                 func(*fettlev1alpha1.HostStatus) error
		shortages, maxRequests int
	}{
		{"rejects the hardware", func(s *fettlev1alpha1.HostStatus) error { return rejectIf(s.Hardware != nil) }, 1, 32},
		{"also rejects shortages", func(s *fettlev1alpha1.HostStatus) error {
			return rejectIf(s.Hardware != nil || s.Health.Shortages != nil)
		}, 0, 64},
		{"prunes the hardware", func(s *fettlev1alpha1.HostStatus) error { s.Hardware = nil; return nil }, 1, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := runHealthyReporter(t, fettlev1alpha1.HostStatus{})
			s.advance(time.Minute, func() { s.schema = tc.schema })
			report := healthyReport(now)
			report.Shortages = []health.Shortage{{Kind: "GPUs"}}
			s.reporter.SetReport(report)
			s.reporter.SetHardware(&fettlev1alpha1.HostHardware{Omitted: 1})
			s.advance(24*time.Hour, func() {
				if s.hosts > tc.maxRequests || len(s.status.Health.Shortages) != tc.shortages {
					t.Errorf("%s: %d requests in a day, health %+v", tc.name, s.hosts, s.status.Health)
				}
				s.schema = nil
			})
			s.reporter.HostListed()
			s.advance(maxOldCRDInterval, func() {
				if s.status.Hardware == nil {
					t.Errorf("%s: no hardware after the upgrade of the CRD", tc.name)
				}
			})
		})
	}
}
