package runner

import (
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// ErrNotDone says that a NodeWright has something to do, so that it cannot be told whether the host is still as it left it.
var ErrNotDone = errors.New("the work is not done")

// Recheck is what the checks of a package that is done came to when they were run again.
type Recheck struct {
	// Failed is the first of the modes of which a check failed; "" when the host is as the package left it.
	Failed format.Mode
	// Note says what failed.
	Note Note
	At   time.Time
}

// AsLeft : the host is as the package left it.
func (r Recheck) AsLeft() bool { return r.Failed == "" }

// recheckLimit bounds the checks of a package that has no bound for a stage.
const recheckLimit = time.Hour

// Recheck runs the checks of a package that is done again: those of apply and config, and those of post-interrupt where an
// interrupt was run. It writes neither flags nor history. It ends with ErrNotDone when the NodeWright has something to do,
// also when that comes while checks run.
func (r *Runner) Recheck(ctx context.Context, nodeWright, name string) (Recheck, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if !r.beginRecheck(nodeWright, cancel) {
		return Recheck{}, ErrNotDone
	}
	defer r.endRecheck(nodeWright)
	s, modes, err := r.rechecking(nodeWright, name)
	if err != nil {
		return Recheck{}, err
	}
	s.limit, s.began = s.how.StageTimeout, s.Uptime()
	if s.limit <= 0 {
		s.limit = recheckLimit
	}
	bounded, stop := context.WithTimeoutCause(ctx, s.limit, errCalledOff)
	defer stop()
	release := s.use(s.unpacked.Digest)
	defer release()
	if err := s.load(); err != nil {
		return Recheck{}, err
	}
	defer r.sweep(s.task)
	for _, mode := range modes {
		result, n := s.recheck(bounded, mode)
		switch {
		case result == stages.Failed:
			return Recheck{Failed: mode, Note: n, At: time.Now()}, nil
		case ctx.Err() != nil:
			return Recheck{}, ErrNotDone
		case result != stages.Succeeded:
			return Recheck{}, fmt.Errorf("%s: %s", n.Reason, n.Message)
		}
	}
	return Recheck{At: time.Now()}, nil
}

// beginRecheck fails where something of the NodeWright is under way, or an interrupt of any.
func (r *Runner) beginRecheck(nodeWright string, cancel context.CancelCauseFunc) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.turns.first("") != "" {
		return false
	}
	if _, under := r.rechecks[nodeWright]; under {
		return false
	}
	for id := range r.running {
		if id.nodeWright == nodeWright {
			return false
		}
	}
	r.rechecks[nodeWright] = cancel
	return true
}

func (r *Runner) endRecheck(nodeWright string) {
	r.mu.Lock()
	delete(r.rechecks, nodeWright)
	r.mu.Unlock()
	r.poke()
}

// callOffRecheck ends the checks of a NodeWright that are run again, and reports whether there are any.
func (r *Runner) callOffRecheck(nodeWright string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	cancel, under := r.rechecks[nodeWright]
	if under {
		cancel(errCalledOff)
	}
	return under
}

// rechecking gives what the checks of a package that is done work with, and the modes that they are of.
func (r *Runner) rechecking(nodeWright, name string) (*run, []format.Mode, error) {
	w, k := r.work(nodeWright), r.memory.get(nodeWright)
	for _, p := range w.Plan.Packages {
		record, there := k.Host.Record(p.Name, p.Version)
		if p.Name != name {
			continue
		}
		if !there || p.Uninstall || !stages.IsComplete(w.Plan, stages.Follow(w.Plan, k.Host, time.Now())) {
			return nil, nil, ErrNotDone
		}
		task := stages.Task{Name: name, Version: p.Version, Stage: record.Stage, Epoch: record.Epoch, Attempt: 1}
		modes := []format.Mode{format.Apply.Check(), format.Config.Check()}
		if record.Stage == stages.PostInterrupt || p.Interrupt != nil { // whose stage may be config again since
			modes = append(modes, format.PostInterrupt.Check())
		}
		laid, there := k.Laid[laidKey(name, p.Version)]
		if !there { // another agent applied it
			return nil, nil, fmt.Errorf("package %s %s was never laid out on this host; run one of its stages again first", name, p.Version)
		}
		// What steps left in the package's folder is in the one of the generation that they ran in.
		w.UID, w.Generation = laid.Resource.UID, laid.Resource.Generation
		s := &run{Runner: r, work: w, task: task, how: w.Packages[name], unpacked: &image.Unpacked{Digest: laid.Digest}, again: true}
		return s, modes, nil
	}
	return nil, nil, ErrNotDone
}

// load reads a package as it was laid out.
func (s *run) load() error {
	if there, ok := s.Images.Get(s.unpacked.Digest); ok { // only steps that do not run on the host need it
		s.unpacked = there
	}
	at := path.Join(s.folders(s.work).Copy(s.work.resource(s.task)), format.ConfigFile)
	content, err := s.files.read(at)
	if err != nil {
		return fmt.Errorf("read the package as it was laid out: %w", err)
	}
	s.config, err = format.Parse(at, content)
	return err
}

// recheck runs the checks of a mode, all of them, and tells of the first that failed.
func (s *run) recheck(ctx context.Context, mode format.Mode) (stages.Result, Note) {
	s.attempt = attempt{Task: s.task, Boot: s.Boot, Began: s.Uptime(), Mode: mode}
	mark := s.attempt.mark(s.work.UID)
	s.memory.tolerate(mark, true)
	defer s.strays.suspect() // the check it was at may run; by then it is none that counts
	defer s.memory.tolerate(mark, false)
	var worst Note
	for i, step := range s.config.Steps[mode] {
		s.attempt.Step = i
		result, n := s.step(ctx, mode, step)
		switch {
		case result == stages.Failed && n.Reason != StepFailed && n.Reason != DeadlineExceeded:
			return stages.Stopped, n // it says nothing of the host that the check could not be run
		case result == stages.Failed && worst.Reason == "":
			worst = n
			worst.Reason = CheckFailed
		case result != stages.Failed && result != stages.Succeeded:
			return result, n
		}
	}
	if worst.Reason != "" {
		return stages.Failed, worst
	}
	return stages.Succeeded, Note{}
}

// tolerate has an attempt count as live, or not any more, that is not remembered.
func (m *memory) tolerate(mark string, live bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if live {
		m.rechecks[mark] = true
	} else {
		delete(m.rechecks, mark)
	}
}
