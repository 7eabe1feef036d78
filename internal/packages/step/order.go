package step

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/statefile"
)

// format is the version of the order and verdict file formats.
const format = 1

// Order describes the step to run. It is passed to fettle-step as a file. All paths are absolute host paths.
type Order struct {
	// ID is copied to the verdict.
	ID string `json:"id"`
	// Argv is the command and its arguments. It is not interpreted by a shell.
	Argv []string `json:"argv,omitempty"`
	// Tree is a directory to copy over the host's root, instead of running a command.
	Tree string `json:"tree,omitempty"`
	// OriginalTree is Tree in the unpacked image. It has the modes that the files get on the host.
	OriginalTree string `json:"originalTree,omitempty"`
	// Env is the complete environment of the command.
	Env map[string]string `json:"env"`
	// Dir is the working directory, as the command sees it.
	Dir string `json:"dir"`
	// Image is the directory of an unpacked image to use as the command's root, with the host mounted at /root. Changes
	// to the image are discarded when the command exits. If Image is empty, the command runs in the host's root.
	Image string `json:"image,omitempty"`
	// ReturnCodes are the exit statuses that count as success.
	ReturnCodes []int `json:"returnCodes"`
	// Log is the file for both output streams. Standard error is also written to the same path with ".err" appended. If
	// Log is empty, no log is written.
	Log string `json:"log,omitempty"`
	// Output is the maximum size of the log, with the prefixes of its lines. The journal gets the same lines, and the rest is dropped.
	Output int64 `json:"output"`
	// Warning, if set, is written to the step's output before the command starts.
	Warning string `json:"warning,omitempty"`
	// Inhibit is the reason for blocking shutdowns while the step runs. If it is empty, shutdowns are not blocked.
	Inhibit string `json:"inhibit,omitempty"`
	// Sync lists directories whose file systems are synced before the command counts as successful. Directories that do
	// not exist are skipped.
	Sync []string `json:"sync,omitempty"`
	// Verdict is the path of the verdict file.
	Verdict string `json:"verdict"`
}

// Validate returns all validation errors of the order.
func (o Order) Validate() error {
	var errs []error
	addError := func(text string, args ...any) { errs = append(errs, fmt.Errorf(text, args...)) }
	if (len(o.Argv) == 0) == (o.Tree == "") {
		addError("exactly one of argv and tree must be set")
	}
	for name, path := range map[string]string{"argv[0]": first(o.Argv), "tree": o.Tree, "dir": o.Dir, "image": o.Image, "log": o.Log, "verdict": o.Verdict} {
		optional := name == "image" || name == "log" || name == "tree" || name == "argv[0]" && len(o.Argv) == 0
		if !filepath.IsAbs(path) && (path != "" || !optional) {
			addError("%s %q is not an absolute path", name, path)
		}
	}
	if o.Output <= 0 {
		addError("output must be greater than 0")
	}
	return errors.Join(errs...)
}

func first(argv []string) string {
	if len(argv) == 0 {
		return ""
	}
	return argv[0]
}

// Write stores the order in a file for fettle-step. The file is valid only until the next boot.
func (o Order) Write(path string) error {
	if err := o.Validate(); err != nil {
		return fmt.Errorf("order %s: %w", o.ID, err)
	}
	return statefile.WriteForBoot(path, format, o)
}

// ReadOrder reads and validates a file that Write stored.
func ReadOrder(path string) (Order, error) {
	var o Order
	if err := statefile.Read(path, format, &o); err != nil {
		return Order{}, fmt.Errorf("read order: %w", err)
	}
	if err := o.Validate(); err != nil {
		return Order{}, fmt.Errorf("order %s: %w", path, err)
	}
	return o, nil
}

// Verdict is the result of a step.
type Verdict struct {
	// ID is the ID of the order.
	ID string `json:"id"`
	// Invocation is systemd's invocation ID of the unit.
	Invocation string `json:"invocation,omitempty"`
	// StartedAt and FinishedAt are wall-clock times. Duration is measured with the monotonic clock.
	StartedAt  time.Time     `json:"began"`
	FinishedAt time.Time     `json:"ended"`
	Duration   time.Duration `json:"took"`
	// Exit is the exit status, or -1 if the step was killed by a signal or was not executed.
	Exit int `json:"exit"`
	// Signal is the name of the signal that killed the step.
	Signal string `json:"signal,omitempty"`
	// Succeeded is true if the exit status is one of the order's ReturnCodes.
	Succeeded bool `json:"succeeded"`
	// Stopped is true if the supervisor was stopped before the step exited.
	Stopped bool `json:"stopped,omitempty"`
	// Error explains why the step could not be executed, or could not be run as the order specifies.
	Error string `json:"fault,omitempty"`
	// Tail is the end of the step's output.
	Tail string `json:"tail,omitempty"`
	// Dropped is the number of output bytes that are in neither the journal nor the log.
	Dropped int64 `json:"dropped,omitempty"`
	// FullDisks has the mount points of the file systems that were full when the step failed.
	FullDisks []string `json:"fullDisks,omitempty"`
}

// ReadVerdict reads a verdict file. It returns fs.ErrNotExist if there is none.
func ReadVerdict(path string) (Verdict, error) {
	var v Verdict
	if err := statefile.Read(path, format, &v); err != nil {
		return Verdict{}, fmt.Errorf("read verdict: %w", err)
	}
	return v, nil
}

func (o Order) succeeds(exit int) bool { return slices.Contains(o.ReturnCodes, exit) }
