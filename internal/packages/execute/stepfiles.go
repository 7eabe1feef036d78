package execute

import (
	"errors"
	"path/filepath"
	"strings"
)

// stepsDir is the subdirectory for order and verdict files.
const stepsDir = "steps"

func (e *Executor) stepFile(unit, kind string) string {
	return filepath.Join(e.StateDir, stepsDir, unit+"."+kind)
}

// RemoveStaleStepFiles removes the order and verdict files of finished attempts.
func (e *Executor) RemoveStaleStepFiles() error {
	files, err := filepath.Glob(filepath.Join(e.StateDir, stepsDir, "*.service.*"))
	if err != nil {
		return err
	}
	live := e.store.LiveAttemptIDs() // read after listing, because an attempt is stored before its first file is written
	var errs []error
	for _, file := range files {
		name, _, _ := strings.CutLast(filepath.Base(file), ".service.") // a NodeWright's name may contain ".service." too
		if len(name) < 2*attemptIDBytes || !live[name[len(name)-2*attemptIDBytes:]] {
			errs = append(errs, RemoveIfExists(file))
		}
	}
	return errors.Join(errs...)
}
