package work

import (
	"context"
	"errors"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/api"
)

// Reasons for a Work state other than Running. They are part of the API.
const (
	Disabled      = "Disabled"
	NoSystemd     = "NoSystemd"
	NoDBus        = "NoDBus"
	DBusDenied    = "DBusDenied"
	NothingToDo   = "NothingToDo"
	Starting      = "Starting"
	AnotherAgent  = "AnotherAgent"
	StateUnusable = "WorkStateUnusable"
	StateLost     = "WorkStateLost"
	StepUnusable  = "StepNotExecutable"
	StoreUnusable = "ImageStoreUnusable"

	SystemdUnreachable = "SystemdUnreachable"
)

// stopCause is the reason why host work is not running. The zero value means that it is running.
type stopCause struct {
	state, reason, message string
}

func blocked(reason string, err error) stopCause {
	return stopCause{state: api.WorkBlocked, reason: reason, message: err.Error()}
}

// idleCause returns the cause to report when there is no work.
func (w *Worker) idleCause() stopCause {
	message := "no active manifest in " + w.o.Config.PlanDir
	if w.o.Joined {
		message = "the cluster has no work for this host"
	}
	return stopCause{state: api.WorkIdle, reason: NothingToDo, message: message}
}

// retryAfter returns how long to wait before checking whether the cause still applies.
func (c stopCause) retryAfter() time.Duration {
	if c.state == api.WorkBlocked || c.reason == NoDBus || c.reason == DBusDenied {
		return retryInterval
	}
	return time.Hour // any change wakes the worker
}

// supportTimeout keeps a hung bus from delaying the agent's start and its local API. The next pass asks again.
const supportTimeout = time.Second

// offCause returns the cause and true if host work is disabled or unsupported. It asks systemd until that has responded once.
// From then on, the runner waits for a bus that is down.
func (w *Worker) offCause(ctx context.Context) (stopCause, bool) {
	if w.o.Config.Disabled {
		return stopCause{api.WorkOff, Disabled, "work.disabled is set in the agent's configuration"}, true
	}
	if w.reachedSystemd {
		return stopCause{}, false
	}
	ctx, cancel := context.WithTimeout(ctx, supportTimeout)
	defer cancel()
	err := CheckSupport(ctx, w.o.Host, w.o.Systemd)
	if unsupported, ok := errors.AsType[*UnsupportedError](err); ok {
		return stopCause{api.WorkOff, unsupported.Reason, unsupported.Message}, true
	}
	w.reachedSystemd = err == nil
	if wasOff := w.cause.state == api.WorkOff; wasOff && !w.reachedSystemd { // the controller would drain the node meanwhile
		return w.cause, true
	}
	return stopCause{}, false
}

// setCause records why host work is not running, and logs changes.
func (w *Worker) setCause(why stopCause) {
	if why == w.cause {
		return
	}
	prev := w.cause
	w.cause = why
	log := w.o.Log.With("reason", why.reason)
	switch why.state {
	case "":
		w.o.Log.Info("host work is running")
	case api.WorkStateLost:
		log.Error("work state lost, run nodeagent recover", "error", why.message)
	case api.WorkBlocked:
		log.Warn("host work is blocked, retrying", "error", why.message)
	default:
		if prev.state != why.state {
			log.Info("host work is not running", "detail", why.message)
		}
	}
}
