package health

import (
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/text"
)

// Limits of Subjects. They match the Host CRD.
const (
	// MaxSubjects is the maximum number of subjects of a result.
	MaxSubjects = 16
	// MaxSubject is the maximum length of a subject, in bytes.
	MaxSubject = 256
)

// Subjects is a sorted set of the things that a failing result is about, such as PCI addresses, units or mount points.
// It is a string with one subject per line, so that a Result is comparable.
type Subjects string

// NewSubjects returns the set of the first MaxSubjects names that are not empty. Names are normalised like messages.
func NewSubjects(names ...string) Subjects {
	var all []string
	for _, name := range names {
		if name = text.Truncate(Normalise(name), MaxSubject); name != "" {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	all = slices.Compact(all)
	return Subjects(strings.Join(all[:min(len(all), MaxSubjects)], "\n"))
}

// List returns the subjects, or nil if there are none.
func (s Subjects) List() []string {
	if s == "" {
		return nil
	}
	return strings.Split(string(s), "\n")
}

// About returns the result with these subjects.
func (r Result) About(subjects ...string) Result {
	r.Subjects = NewSubjects(subjects...)
	return r
}
