package image

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

// DefaultPatience is how long a registry may send nothing.
const DefaultPatience = time.Minute

// impatient is a transport that gives up a registry which sends nothing for a while. How long all of an answer takes does
// not matter: images are large, and lines may be slow.
type impatient struct {
	next     http.RoundTripper
	patience time.Duration
}

// RoundTrip makes a request. See http.RoundTripper.
func (t impatient) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(request.Context())
	w := &watched{patience: t.patience, cancel: cancel}
	w.timer = time.AfterFunc(t.patience, w.giveUp)
	answer, err := t.next.RoundTrip(request.WithContext(ctx))
	if err != nil {
		_ = w.Close() // there is no body
		return nil, w.why(err)
	}
	w.body = answer.Body
	answer.Body = w
	return answer, nil
}

// watched is the body of an answer. It is an io.ReadCloser.
type watched struct {
	body     io.ReadCloser
	patience time.Duration
	timer    *time.Timer
	cancel   context.CancelFunc
	stalled  atomic.Bool
}

func (w *watched) giveUp() {
	w.stalled.Store(true)
	w.cancel()
}

// why is the error of a request that was given up, or another.
func (w *watched) why(err error) error {
	if w.stalled.Load() {
		return faultf(Unreachable, "the registry sent nothing for %s", w.patience)
	}
	return err
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.body.Read(p)
	if n > 0 {
		w.timer.Reset(w.patience)
	}
	if err != nil && err != io.EOF { //nolint:errorlint // io.Reader gives it as it is
		err = w.why(err)
	}
	return n, err
}

func (w *watched) Close() error {
	w.timer.Stop()
	defer w.cancel()
	if w.body == nil {
		return nil
	}
	if err := w.body.Close(); err != nil {
		return fmt.Errorf("close the answer of a registry: %w", err)
	}
	return nil
}
