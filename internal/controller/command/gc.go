package command

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/fettle-dev/fettle/internal/backoff"
)

const (
	// headroom is the garbage, in bytes, that may build up between two collections. It is kept between minGCPercent and
	// maxGCPercent of the live data.
	headroom                   = 40 << 20
	minGCPercent, maxGCPercent = 35, 150
	// containerLimitVariable holds the container's memory limit. The manifests set it through the downward API.
	containerLimitVariable = "FETTLE_MEMORY_LIMIT"
	// defaultContainerLimit is the chart's default.
	defaultContainerLimit = "1280Mi"
)

// memoryTarget returns the memory of the Go runtime, in bytes, at which collections become more frequent. It leaves a quarter of
// the container's limit for the binary's pages and for bursts.
func memoryTarget(containerLimit string) (int64, error) {
	limit, err := resource.ParseQuantity(cmp.Or(containerLimit, defaultContainerLimit))
	if err != nil || limit.Sign() <= 0 {
		return 0, fmt.Errorf("%s must be a positive size such as 512Mi, not %q", containerLimitVariable, containerLimit)
	}
	return limit.Value() / 4 * 3, nil
}

// tuneGC adapts the collector to the live data and the target, until the context is cancelled. GOGC or GOMEMLIMIT turns it off.
func tuneGC(ctx context.Context, target int64) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for ok := true; ok; ok = backoff.Sleep(ctx, time.Second) {
		metrics.Read(live)
		size := int64(live[0].Value.Uint64())
		debug.SetGCPercent(gcPercent(size))
		debug.SetMemoryLimit(memoryLimit(target, size))
	}
}

// gcPercent returns the GOGC for this much live data. It does not depend on the container's limit, which is sized for the largest
// clusters.
func gcPercent(live int64) int {
	return int(min(max(100*headroom/max(live, 1), minGCPercent), maxGCPercent))
}

// memoryLimit returns the soft limit for this much live data. It rises in a cluster that is too large for the target, where a
// fixed limit would keep the collector running all the time.
func memoryLimit(target, live int64) int64 { return max(target, live*4/3) }
