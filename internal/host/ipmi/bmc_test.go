package ipmi

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

func TestHungScanIsNotRepeated(t *testing.T) {
	root := t.TempDir()
	host, err := hostfs.Open(root)
	if err := errors.Join(err, os.CopyFS(root, fstest.MapFS{"dev/ipmi0": {}})); err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	synctest.Test(t, func(t *testing.T) {
		b := New(host, nil)
		defer b.Close()
		var scans atomic.Int32
		resume := make(chan struct{})
		b.scan = func() ([]Sensor, error) {
			scans.Add(1)
			<-resume
			return nil, nil
		}
		expect := func(want error, wantScans int32) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if _, err := b.Sensors(ctx); !errors.Is(err, want) || scans.Load() != wantScans {
				t.Fatalf("got %v after %d scans, want %v after %d", err, scans.Load(), want, wantScans)
			}
		}
		expect(ErrPending, 1)
		for range 1000 {
			expect(errOverdue, 1)
		}
		close(resume)
		<-b.Finished()
		expect(nil, 1)
		expect(nil, 2)
	})
}

func TestFailedFallbackIsRetriedRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		a := access{fallback: func(context.Context) (*os.File, error) {
			calls++
			return nil, os.ErrPermission
		}}
		for range 20 {
			if _, err := a.openWithFallback(t.Context()); !errors.Is(err, os.ErrPermission) {
				t.Fatal(err)
			}
			time.Sleep(30 * time.Second)
		}
		if calls != 2 {
			t.Errorf("got %d calls in ten minutes", calls)
		}
	})
}
