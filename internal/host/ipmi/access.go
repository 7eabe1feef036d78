package ipmi

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

const (
	// fallbackInterval is the minimum time between a failed call of the fallback and the next.
	fallbackInterval = 5 * time.Minute
	fallbackTimeout  = time.Minute
	// keepLimit is how long an unused file stays open, for example after the check was disabled.
	keepLimit = 5 * time.Minute
)

// OpenFunc opens DevicePath in non-blocking mode, for a container that may not open devices itself.
type OpenFunc func(ctx context.Context) (*os.File, error)

// access opens the device for each scan, because an open file keeps the driver from being unloaded. The fallback is
// expensive, so its file stays open for as long as the scans succeed.
type access struct {
	host     *hostfs.Root
	fallback OpenFunc
	// kept is the file of the fallback, or nil. expiry closes it.
	kept   *os.File
	expiry *time.Timer
	// failure is the last error of the fallback, at the time failed.
	failure error
	failed  time.Time
}

func (a *access) withDevice(ctx context.Context, use func(device) error) error {
	file, err := a.host.Open(DevicePath)
	useFallback := errors.Is(err, syscall.EPERM) && a.fallback != nil
	if useFallback {
		file, err = a.openWithFallback(ctx)
	}
	if err != nil {
		return err
	}
	closeFile := func() { _ = file.Close() } // only read from
	defer context.AfterFunc(ctx, closeFile)()
	if err = use(device{file}); err != nil || !useFallback {
		closeFile()
		return err
	}
	a.kept = file
	a.expiry = time.AfterFunc(keepLimit, closeFile)
	return nil
}

func (a *access) openWithFallback(ctx context.Context) (*os.File, error) {
	if a.kept != nil && a.expiry.Stop() {
		return a.kept, nil
	}
	if time.Since(a.failed) < fallbackInterval {
		return nil, a.failure
	}
	ctx, cancel := context.WithTimeout(ctx, fallbackTimeout)
	defer cancel()
	file, err := a.fallback(ctx)
	if err != nil {
		a.failed = time.Now()
		a.failure = fmt.Errorf("the container may not open %s: %w", DevicePath, err)
		return nil, a.failure
	}
	return file, nil
}
