package controller

import (
	"context"
	"errors"
	"strings"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// QuietOnStop returns a logger that logs errors as information once ctx is done, and always those of an interrupted call. An
// orderly stop interrupts every loop, and controller-runtime reports even the release of the leader Lease as its loss.
func QuietOnStop(ctx context.Context, log logr.Logger) logr.Logger {
	return demoteErrors(log, func(err error) bool { return ctx.Err() != nil || isInterruption(err) })
}

// isInterruption reports whether an error means only that its caller stopped waiting. controller-runtime calls that a timeout
// if a cache was still filling, and has no sentinel error for it.
func isInterruption(err error) bool {
	cacheWasFilling := apierrors.IsTimeout(err) && strings.HasSuffix(err.Error(), "Informer to sync")
	return cacheWasFilling || errors.Is(err, context.Canceled)
}

// managerLog returns the logger for the manager. In its leader election, all replicas but one lose the race for a write.
func managerLog(log logr.Logger) logr.Logger {
	if log.GetSink() == nil {
		return log
	}
	return log.WithSink(managerSink{log.GetSink()})
}

// managerSink recognizes the logger of the leader election by the name that controller-runtime gives it.
type managerSink struct{ logr.LogSink }

// WithName implements logr.LogSink.
func (s managerSink) WithName(name string) logr.LogSink {
	named := s.LogSink.WithName(name)
	if name != "leaderelection" {
		return named
	}
	return demotingSink{LogSink: named, isExpected: func(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }}
}

func demoteErrors(log logr.Logger, isExpected func(error) bool) logr.Logger {
	if log.GetSink() == nil {
		return log
	}
	return log.WithSink(demotingSink{LogSink: log.GetSink(), isExpected: isExpected})
}

// demotingSink logs expected errors as information.
type demotingSink struct {
	logr.LogSink
	isExpected func(error) bool
}

// Error implements logr.LogSink.
func (s demotingSink) Error(err error, message string, keysAndValues ...any) {
	switch {
	case !s.isExpected(err):
		s.LogSink.Error(err, message, keysAndValues...)
	case s.Enabled(0):
		s.Info(0, message, append([]any{"err", err}, keysAndValues...)...)
	}
}

// WithName implements logr.LogSink.
func (s demotingSink) WithName(name string) logr.LogSink {
	s.LogSink = s.LogSink.WithName(name)
	return s
}

// WithValues implements logr.LogSink.
func (s demotingSink) WithValues(keysAndValues ...any) logr.LogSink {
	s.LogSink = s.LogSink.WithValues(keysAndValues...)
	return s
}
