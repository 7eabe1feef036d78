package controller

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
)

// The libraries' logger outlives a standby's handover, so it must tell an interruption by the error alone.
func TestHandoverLogsNoError(t *testing.T) {
	for name, tc := range map[string]struct {
		err   error
		level slog.Level
	}{
		"a canceled request":          {fmt.Errorf("list nodes: %w", context.Canceled), slog.LevelInfo},
		"a cache that was filling":    {interruptCache(t), slog.LevelInfo},
		"a timeout of the API server": {apierrors.NewTimeoutError("request did not complete", 0), slog.LevelError},
		"no error value":              {nil, slog.LevelError},
	} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			log := QuietOnStop(t.Context(), logr.FromSlogHandler(slog.NewTextHandler(&out, nil)))
			log.WithName("source").Error(tc.err, "failed")
			if !strings.Contains(out.String(), "level="+tc.level.String()) {
				t.Errorf("logged %q, want the level %s", &out, tc.level)
			}
		})
	}
}

// interruptCache returns the error of a real cache that is stopped during its first request.
func interruptCache(t *testing.T) error {
	t.Helper()
	var running sync.WaitGroup
	defer running.Wait()
	term, handOver := context.WithCancel(t.Context())
	defer handOver()
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		handOver()
		<-r.Context().Done()
	}))
	defer server.Close()
	objects, err := cache.New(&rest.Config{Host: server.URL}, cache.Options{Mapper: newRESTMapper()})
	if err != nil {
		t.Fatal(err)
	}
	running.Go(func() {
		if err := objects.Start(term); err != nil {
			t.Error(err)
		}
	})
	objects.WaitForCacheSync(term)
	_, err = objects.GetInformer(term, &corev1.Node{})
	return err
}
