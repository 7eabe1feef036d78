package inspect

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/status"
)

// watchStatus shows each change of the status. If wait is true, it ends when nothing needs a person.
func watchStatus(ctx context.Context, s *session.Session, wait bool, timeout time.Duration) error {
	view := &statusView{session: s}
	err := s.Poll(ctx, timeout, func(ctx context.Context) (bool, error) {
		o, err := load(ctx, s, status.Parts)
		if err != nil {
			view.screen = screen{} // a warning follows, so the next state starts below it
			return false, err
		}
		if view.last == nil {
			warn(ctx, s, o)
		}
		status := status.Of(o, s.Hints())
		return wait && len(awaited(&status)) == 0, view.show(&status, o.Now)
	})
	switch {
	case !errors.Is(err, session.ErrTimeout):
		return err
	case wait:
		first := awaited(view.last)[0]
		return session.TimedOut(err, timeout, first.Subject+": "+first.Reason, first.Command)
	case len(view.last.Problems) == 0:
		return nil
	}
	return session.Exit(session.ExitAttention, nil)
}

// statusView prints the successive states of the fleet.
type statusView struct {
	session *session.Session
	screen  screen
	last    *status.Status
	// printed is the last text without a terminal. It shows less than the status has, so it changes less often.
	printed string
}

func (v *statusView) show(status *status.Status, now time.Time) error {
	s := v.session
	changed := !reflect.DeepEqual(v.last, status)
	v.last = status
	draw := func(s *session.Session) { printStatus(s, status) }
	switch {
	case s.Structured() && changed:
		return printDocument(s, newStatusOutput(status))
	case s.Structured():
	case s.Terminal:
		v.screen.redraw(s, false, draw)
	default:
		if frame := render(s, draw); frame != v.printed {
			v.printed = frame
			fmt.Fprintf(s.Out, "--- %s\n%s", now.UTC().Format(time.RFC3339), frame)
		}
	}
	return nil
}
