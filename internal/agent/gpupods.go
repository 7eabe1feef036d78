package agent

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

const (
	// gpuPodsInterval is how often the pods of a faulty GPU are listed again, because a new pod can get it.
	gpuPodsInterval = 15 * time.Second
	gpuPodsTimeout  = 10 * time.Second
)

// gpuPodLister returns the pods that have each of the parts.
type gpuPodLister func(ctx context.Context, parts []string) (health.GPUPods, error)

// gpuPodWatch queries the kubelet for the pods of faulty GPUs. It has its own goroutine, so that no report waits for the kubelet.
type gpuPodWatch struct {
	list     gpuPodLister
	log      *slog.Logger
	newFault chan struct{}

	mu     sync.Mutex
	faults []health.GPUFault
}

func newGPUPodWatch(list gpuPodLister, log *slog.Logger) *gpuPodWatch {
	return &gpuPodWatch{list: list, log: log, newFault: make(chan struct{}, 1)}
}

// setFaults starts a query if a fault is new. It does not block.
func (w *gpuPodWatch) setFaults(faults []health.GPUFault) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if slices.ContainsFunc(faults, func(f health.GPUFault) bool { return !slices.Contains(w.faults, f) }) {
		select {
		case w.newFault <- struct{}{}:
		default:
		}
	}
	w.faults = faults
}

func (w *gpuPodWatch) faultyParts() (_ []health.GPUFault, parts []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.faults {
		parts = append(parts, f.Part)
	}
	return w.faults, parts
}

// run passes each response or failure to note until ctx is canceled.
func (w *gpuPodWatch) run(ctx context.Context, note func(health.GPUPods)) {
	var again <-chan time.Time
	var failing bool
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.newFault:
		case <-again:
		}
		faults, parts := w.faultyParts()
		if len(parts) == 0 {
			failing = false
			continue
		}
		again = time.After(gpuPodsInterval)
		limited, cancel := context.WithTimeout(ctx, gpuPodsTimeout)
		pods, err := w.list(limited, parts)
		cancel()
		pods.Queried = faults
		note(pods)
		if err != nil && !failing && ctx.Err() == nil {
			w.log.Warn("cannot list the pods of a faulty GPU, retrying", "error", err, "retryAfter", gpuPodsInterval)
		}
		failing = err != nil
	}
}

func (p *components) listGPUPods(ctx context.Context, parts []string) (health.GPUPods, error) {
	return gpu.ListPods(ctx, p.env, p.hardware.Current(), parts)
}

// notePods calls Engine.NotePods. It returns immediately and may be called from any goroutine.
func (d *healthLoop) notePods(found health.GPUPods) {
	d.scheduler.Do(func() { d.afterUpdate(d.engine.NotePods(found, time.Now())) })
}
