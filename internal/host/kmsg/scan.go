package kmsg

import (
	"context"
	"errors"
)

// Scan passes the kernel's own records that are still in the log to visit, oldest first. It opens the log again, so that it
// does not delay the followers. In a log storm, only ctx ends it.
func (l *Log) Scan(ctx context.Context, visit func(Record)) error {
	s, err := l.open()
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }() // read-only
	for ctx.Err() == nil {
		switch line, err := s.next(false); {
		case errors.Is(err, errNoRecord):
			return nil
		case errors.Is(err, errOverrun), errors.Is(err, errMalformed):
		case err != nil:
			return err
		case !line.fromProcess():
			visit(line.record())
		}
	}
	return ctx.Err()
}
