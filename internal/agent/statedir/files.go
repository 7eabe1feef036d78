package statedir

import (
	"io/fs"
	"path/filepath"
	"slices"
)

// stateSuffixes are the extensions of the agent's state files, and of the temporary files that a crash can leave.
var stateSuffixes = []string{".json", ".key", ".tmp"}

// IsStateFile reports whether an entry of a state directory is a file of the agent.
func IsStateFile(e fs.DirEntry) bool {
	return e.Type().IsRegular() && slices.Contains(stateSuffixes, filepath.Ext(e.Name()))
}
