package kmsg

import (
	"log/slog"
	"time"
)

// Replay returns a Log with the records of a saved log.
func Replay(saved *Saved, log *slog.Logger) *Log {
	l := newLog(func() (source, error) { return &replaySource{lines: saved.lines, stop: make(chan struct{}, 1)}, nil }, log)
	l.saved = saved
	return l
}

// IsReplay reports whether the records come from a saved log, so that the state of this host is unrelated to them. It
// is false for a nil Log.
func (l *Log) IsReplay() bool { return l != nil && l.saved != nil }

// end returns the time of the last record.
func (s *Saved) end() time.Duration { return s.lines[len(s.lines)-1].at }

// replaySource returns the records of a saved log.
type replaySource struct {
	lines    []line
	returned int
	joiner   lineJoiner
	stop     chan struct{}
}

func (s *replaySource) next(wait bool) (line, error) {
	switch {
	case s.returned < len(s.lines):
		l := s.lines[s.returned]
		s.returned++
		l.sequence = uint64(s.returned)
		s.joiner.join(&l)
		return l, nil
	case !wait:
		return line{}, errNoRecord
	}
	<-s.stop
	return line{}, errInterrupted
}

func (s *replaySource) rewind() error {
	s.returned, s.joiner = 0, lineJoiner{}
	return nil
}

func (s *replaySource) interrupt() {
	select {
	case s.stop <- struct{}{}:
	default:
	}
}

func (s *replaySource) numbered() bool { return true }

func (s *replaySource) Close() error { return nil }
