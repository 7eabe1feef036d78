package reload

import (
	"errors"
	"fmt"
	"strings"

	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// LoadError explains why the latest configuration is not fully applied, and what the agent uses instead.
type LoadError struct {
	// Cause is a strictyaml.Errors or an error from reading the file.
	Cause error
	// Fallback describes the configuration that the agent uses instead.
	Fallback string
	// Restart lists the keys of the fallback configuration that take effect only after a restart.
	Restart []string
}

// Error returns a single line, however many errors there are.
func (f *LoadError) Error() string {
	text := summarize(f.Cause) + "; using " + f.Fallback
	if len(f.Restart) > 0 {
		text += "; " + (&RestartNeeded{Keys: f.Restart}).Error()
	}
	return text
}

// Unwrap returns the cause.
func (f *LoadError) Unwrap() error { return f.Cause }

// RestartNeeded means that the latest configuration changes keys that take effect only after a restart.
type RestartNeeded struct {
	Keys []string
	// Obstacle is why the agent does not restart itself. It may be nil.
	Obstacle error
}

func (r *RestartNeeded) Error() string {
	if r.Obstacle != nil {
		return fmt.Sprintf("cannot restart to apply %s: %v", strings.Join(r.Keys, ", "), r.Obstacle)
	}
	return "restart the agent to apply: " + strings.Join(r.Keys, ", ")
}

var (
	errEmpty = errors.New("the file is empty; write {} to it to use the defaults")
	errGone  = errors.New("the file was deleted; restart the agent to use the defaults")
)

// Descriptions of the possible fallbacks.
const (
	fallbackLastGood    = "the last valid file"
	fallbackDefaults    = "the defaults, because no valid file is known"
	fallbackNoWork      = "the defaults with host work disabled, because no valid file is known"
	fallbackValidValues = "the configuration without the invalid values"
)

// summarize formats the first few errors on one line.
func summarize(err error) string {
	errs, ok := errors.AsType[strictyaml.Errors](err)
	if !ok {
		return err.Error()
	}
	const maxShown = 3
	var lines []string
	for i, f := range errs {
		if i == maxShown {
			lines = append(lines, fmt.Sprintf("and %d more; `nodeagent config validate` lists them", len(errs)-maxShown))
			break
		}
		lines = append(lines, f.String())
	}
	return strings.Join(lines, "; ")
}
