package execute

import (
	"path/filepath"

	"github.com/fettle-dev/fettle/internal/statefile"
)

// specFormat is the version of the attemptSpec file format.
const specFormat = 1

// attemptSpec is a snapshot of the settings that an attempt started with. A process that resumes the attempt uses it,
// because the plan may by then have another version with a different image and environment.
type attemptSpec struct {
	Generation int64             `json:"generation"`
	Order      int               `json:"order"`
	Package    Package           `json:"package"`
	Metadata   map[string][]byte `json:"metadata,omitempty"`
}

// specPath returns the path of the attempt's spec file, which is removed together with its order files.
func (s *execution) specPath(a Attempt) string {
	return s.stepFile("plan-"+a.ID(s.work.UID)+".service", "work")
}

// saveSpec stores the settings of an attempt that has just started. The file must survive a restart of the process, but
// not a reboot.
func (s *execution) saveSpec() {
	at := s.specPath(s.attempt)
	spec := attemptSpec{Generation: s.work.Generation, Order: s.work.Order, Package: s.pkg, Metadata: s.work.Metadata}
	err := statefile.MkdirAll(filepath.Dir(at), 0o700)
	if err == nil {
		err = statefile.WriteForBoot(at, specFormat, spec)
	}
	if err != nil {
		s.TaskLog(s.work, s.task).Warn("cannot save attempt settings, a restarted agent will use the current plan", "error", err)
		return
	}
	s.Reach(SpecSaved)
}

// loadSpec restores the settings of an attempt that an earlier process started. If they are not stored, the current plan
// applies.
func (s *execution) loadSpec(a Attempt) {
	var spec attemptSpec
	err := statefile.Read(s.specPath(a), specFormat, &spec)
	switch {
	case err == nil:
		s.pkg = spec.Package
		s.work.Generation = spec.Generation
		s.work.Order = spec.Order
		s.work.Metadata = spec.Metadata
	case !statefile.IsNotExist(err):
		s.TaskLog(s.work, s.task).Warn("cannot load attempt settings, using the current plan", "error", err)
	}
}
