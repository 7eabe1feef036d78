package agent

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

const (
	// reconnectTime is how long the API server's other clients, such as kube-proxy, may need after an outage. client-go
	// waits for up to a minute before it restarts a watch.
	reconnectTime = 90 * time.Second
	// reachableFor is how long one response counts as evidence, which limits the requests of failing checks.
	reachableFor = 3 * time.Second
)

// outageDetector lets checks distinguish a local fault from an outage of the API server. It is safe for concurrent use.
type outageDetector struct {
	mu sync.Mutex
	// unreachableAt is when the heartbeat or the search for a server last failed, and respondedAt when a request of
	// inOutage last succeeded.
	unreachableAt, respondedAt time.Time
	// unreachable is true from such a failure until the next success.
	unreachable bool
}

// setReachable records the state of the agent's own connection.
func (d *outageDetector) setReachable(reachable bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.unreachable || !reachable {
		d.unreachableAt = time.Now()
	}
	d.unreachable = !reachable
}

// inOutage implements probes.Env.InOutage. The heartbeat needs up to two intervals to detect an outage, so responds makes
// a request.
func (d *outageDetector) inOutage(ctx context.Context, responds func(context.Context) bool) bool {
	d.mu.Lock()
	recent := d.unreachable || time.Since(d.unreachableAt) < reconnectTime
	confirmed := time.Since(d.respondedAt) < reachableFor
	d.mu.Unlock()
	switch {
	case recent:
		return true
	case confirmed:
		return false
	case !responds(ctx):
		return true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.respondedAt = time.Now()
	return false
}

// inOutage implements probes.Env.InOutage. It uses the heartbeat's connection, which outlasts a failure of the service
// proxy. If that connection is lost too, the agent is silent, and the controller decides whether the node is the cause.
func (c *cluster) inOutage(ctx context.Context) bool {
	s, standalone, _ := c.current()
	if standalone {
		return noServerListens(ctx, c.o.source)
	}
	return s == nil || c.outages.inOutage(ctx, s.heartbeat.APIReachable)
}

// DetectOutage returns the value of probes.Env.APIServerOutage for a process that does not join the cluster.
func DetectOutage(c config.Config, host *hostfs.Root, getenv func(string) string) func(context.Context) bool {
	source := kubeclient.NewSource(c.Kubeconfig, getenv, host.ReadFile)
	return func(ctx context.Context) bool { return noServerListens(ctx, source) }
}

// noServerListens reports whether the API server has direct addresses, and none of them accepts a connection.
func noServerListens(ctx context.Context, source kubeclient.Source) bool {
	addresses := source.DirectAddresses()
	for _, address := range addresses {
		if conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address); err == nil {
			conn.Close()
			return false
		}
	}
	return len(addresses) > 0
}
