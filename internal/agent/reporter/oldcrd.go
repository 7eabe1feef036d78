package reporter

import (
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
)

// Limits of the backoff between attempts to write the whole status while the CRD is older than the agent.
const (
	oldCRDInterval    = time.Minute
	maxOldCRDInterval = time.Hour
)

// newerFields each remove what one release added to the status, starting with the latest.
var newerFields = []func(*fettlev1alpha1.HostStatus){
	func(s *fettlev1alpha1.HostStatus) {
		s.StoppedDRADriver = ""
		if s.Hardware != nil {
			s.Hardware = new(*s.Hardware) // it is shared
			s.Hardware.Disks = nil
		}
		s.Faults = slices.Clone(s.Faults) // it is shared
		for i := range s.Faults {
			s.Faults[i].Codes = nil
		}
		for i := range s.Health.Checks {
			s.Health.Checks[i].Codes = nil
		}
	},
	func(s *fettlev1alpha1.HostStatus) {
		s.Faults = nil
		s.FaultsSince = nil
		s.DRADriver = ""
		if s.Hardware != nil {
			s.Hardware = new(*s.Hardware) // it is shared
			s.Hardware.Location = fettlev1alpha1.HostLocation{}
		}
		for i := range s.Health.Checks {
			s.Health.Checks[i].Class = ""
		}
	},
	func(s *fettlev1alpha1.HostStatus) {
		if s.Hardware != nil {
			s.Hardware = new(*s.Hardware) // it is shared
			s.Hardware.GPUDriver = ""
		}
		for i := range s.Health.Checks {
			s.Health.Checks[i].KernelLog = nil
		}
	},
	func(s *fettlev1alpha1.HostStatus) { s.Hardware = nil },
	func(s *fettlev1alpha1.HostStatus) {
		s.Health.Shortages = nil
		for i := range s.Health.Checks {
			s.Health.Checks[i].Condition = ""
		}
	},
}

// oldCRD tracks the fields that the Host CRD lacks, because server-side apply rejects unknown fields.
type oldCRD struct {
	// behind is the number of newerFields that are omitted until retryAt.
	behind  int
	retryAt time.Time
	// attempts counts the rejected writes of the whole status.
	attempts int
}

// omit removes the fields that the CRD is known to lack.
func (c *oldCRD) omit(status *fettlev1alpha1.HostStatus, now time.Time) {
	if now.Before(c.retryAt) {
		for _, drop := range newerFields[:c.behind] {
			drop(status)
		}
	}
}

// omitMore records that a field of a status was rejected. It returns false if there is nothing more to omit.
func (c *oldCRD) omitMore(rejected fettlev1alpha1.HostStatus, now time.Time) bool {
	if !now.Before(c.retryAt) {
		c.behind = 0
		c.retryAt = now.Add(backoff.After(c.attempts, oldCRDInterval, maxOldCRDInterval))
		c.attempts++
	}
	for reduced := rejected.DeepCopy(); c.behind < len(newerFields); {
		newerFields[c.behind](reduced)
		c.behind++
		if !sameStatus(*reduced, rejected) {
			return true
		}
	}
	return false
}

// isUnknownField matches the text, because the API server gives this error no reason.
func isUnknownField(err error) bool {
	return err != nil && strings.Contains(err.Error(), "field not declared in schema")
}
