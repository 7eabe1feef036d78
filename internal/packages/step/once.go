package step

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/fettle-dev/fettle/internal/statefile"
)

// startMarkerPath returns the path of the file that is created next to the verdict when the step starts. The file
// contains the unit's invocation ID and is valid only until the next boot.
func startMarkerPath(verdict string) string { return verdict + ".begun" }

// markStarted reserves the order for one invocation of its unit. An order runs only once: if a user restarts the unit, the
// step must not run again, possibly next to processes left by the first run.
func (o Order) markStarted(invocation string) error {
	path := startMarkerPath(o.Verdict)
	if err := statefile.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("create verdict directory: %w", err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s was already started and cannot run again: %w", o.ID, err)
	}
	if err != nil {
		return fmt.Errorf("record start of %s: %w", o.ID, err)
	}
	_, err = f.WriteString(invocation)
	return errors.Join(err, f.Close())
}

// Started reports whether the order was started, and returns systemd's InvocationID of that run, or "" if it is
// unknown.
func (o Order) Started() (invocation string, started bool) {
	content, err := os.ReadFile(startMarkerPath(o.Verdict))
	return string(content), err == nil
}

// Result reads the order's verdict. It returns fs.ErrNotExist if there is none, and a different error if the verdict
// does not belong to the invocation that started the order.
func (o Order) Result() (Verdict, error) {
	v, err := ReadVerdict(o.Verdict)
	if err != nil {
		return Verdict{}, err
	}
	startedBy, started := o.Started()
	if v.ID != o.ID || started && v.Invocation != startedBy {
		return Verdict{}, fmt.Errorf("verdict %s belongs to invocation %q of %s, expected invocation %q of %s", o.Verdict, v.Invocation, v.ID, startedBy, o.ID)
	}
	return v, nil
}
