package session

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// pollInterval is the shortest time between two reads of a command that waits.
const pollInterval = time.Second

// RefusalTime is how long the API server must refuse what it has allowed before, until that counts. It refuses everything while it starts.
const RefusalTime = time.Minute

// ErrTimeout is the result of Poll if the timeout expires.
var ErrTimeout = errors.New("timed out")

// Poll calls check until it reports done or fails. A timeout of 0 means no limit. After the first check, it outlasts an API
// server that is unavailable, as it is while a rollout reboots the control plane.
func (s *Session) Poll(ctx context.Context, timeout time.Duration, check func(context.Context) (done bool, err error)) error {
	if timeout < 0 {
		return Usagef("--timeout must not be negative")
	}
	began := time.Now()
	done, err := check(ctx) // without the timeout, so that even a short one gives an answer
	if done || err != nil {
		return err
	}
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadlineCause(ctx, began.Add(timeout), ErrTimeout)
		defer cancel()
	}
	var refused time.Time
	for warned := false; ; {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(max(pollInterval, min(4*time.Since(began), 15*pollInterval))): // read a large cluster less often
		}
		began = time.Now()
		done, err = check(ctx)
		if !apierrors.IsForbidden(err) {
			refused = time.Time{}
		} else if refused.IsZero() {
			refused = began
		}
		switch {
		case err == nil && done:
			return nil
		case err == nil:
			warned = false
		case ctx.Err() != nil, !refused.IsZero() && time.Since(refused) < RefusalTime:
		case !transient(err):
			return err
		case !warned:
			warned = true
			s.Warnf("retrying: %s", s.Explain(ctx, err))
		}
	}
}

func transient(err error) bool {
	_, isUnreachable := errors.AsType[*url.Error](err)
	return isUnreachable || apierrors.IsServiceUnavailable(err) || apierrors.IsInternalError(err) || apierrors.IsTooManyRequests(err) ||
		apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err)
}

// TimedOut converts ErrTimeout to an error with its exit code, the last state and the next step. It returns other errors as
// they are.
func TimedOut(err error, timeout time.Duration, state, next string) error {
	if !errors.Is(err, ErrTimeout) {
		return err
	}
	return Exit(ExitTimeout, fmt.Errorf("timed out after %s: %s; see: %s", timeout, state, next))
}
