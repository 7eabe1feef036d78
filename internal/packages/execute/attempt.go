package execute

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Attempt is the progress of one attempt at a stage.
type Attempt struct {
	Task stages.Task `json:"task"`
	// Boot and StartedAt are the boot ID and the uptime at which the attempt started. An attempt does not survive a
	// reboot unless all its steps are done.
	Boot      string        `json:"boot"`
	StartedAt time.Duration `json:"began"`
	// Mode is the current mode. Step is the first step that has no result in Failed. Within a mode, the stored value
	// may lag behind.
	Mode format.Mode `json:"mode"`
	Step int         `json:"step"`
	// Failed holds the result of each step so far. FirstFailure describes the first check that failed.
	Failed       []bool `json:"failed,omitempty"`
	FirstFailure *Note  `json:"worst,omitempty"`
	// ModeFinishedAt is when the last step of the mode finished, or zero if it has not.
	ModeFinishedAt time.Time `json:"through,omitzero"`
}

// ID returns the attempt's ID, which is part of the names of all its units.
func (a Attempt) ID(uid string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %s %d %d %d %s", uid, a.Task.Name, a.Task.Version, a.Task.Epoch, a.Task.Attempt, a.StartedAt, a.Boot))
	return hex.EncodeToString(sum[:attemptIDBytes])
}

// attemptIDBytes is the length of an attempt ID before hex encoding.
const attemptIDBytes = 6

// allStepsDone reports whether all steps of the attempt have finished, so that only the result remains to be stored.
// Such an attempt survives a reboot.
func (a Attempt) allStepsDone() bool {
	all := modes(a.Task.Stage)
	return a.Mode == all[len(all)-1] && !a.ModeFinishedAt.IsZero()
}

// BelongsTo reports whether the attempt is for the task.
func (a Attempt) BelongsTo(task stages.Task) bool {
	return a.Task.Stage == task.Stage && a.Task.Epoch == task.Epoch && a.Task.Attempt == task.Attempt && a.Task.Version == task.Version
}

// PackageCopy identifies the latest directory of a package version and the image that it was copied from.
type PackageCopy struct {
	Resource format.Resource `json:"resource"`
	Digest   string          `json:"digest"`
	// Pinned is the value of image.Image.Pinned.
	Pinned string `json:"pinned,omitempty"`
	// Repository is the repository of the image. A stored file may lack it.
	Repository string `json:"repository,omitempty"`
}
