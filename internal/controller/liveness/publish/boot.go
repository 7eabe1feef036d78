package publish

import (
	"context"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/controller/liveness/monitor"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// After a reboot, the kubelet can start pods before the agent has reported, while the conditions are still from the
// previous boot. The Lease would reveal this only after a grace period. The boot ID that the kubelet reports reveals it
// immediately.

// undecidedBootInterval is the requeue delay for a node whose current boot is not known yet.
const undecidedBootInterval = time.Second

// staleCacheDelay gives the cache time to receive what a live read has found.
const staleCacheDelay = 200 * time.Millisecond

// bootTracker records the boot IDs that the kubelet and the agent of each node have reported.
type bootTracker struct {
	mu     sync.Mutex
	byNode map[string]nodeBoots // guarded by mu
}

type nodeBoots struct {
	uid types.UID
	liveness.Boots
}

// observe updates the node's boot history from the Node, the Host and the process that holds the agent's Lease.
func (b *bootTracker) observe(node *corev1.Node, host *fettlev1alpha1.Host, process monitor.Process, now time.Time) liveness.Boots {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.byNode[node.Name]
	if before.uid != node.UID {
		before = nodeBoots{uid: node.UID}
	}
	after := liveness.ObserveBoots(before.Boots, node.Status.NodeInfo.BootID, hoststatus.BootID(host), processStateOf(host.Status.Agent, process, now), now)
	if b.byNode == nil {
		b.byNode = map[string]nodeBoots{}
	}
	b.byNode[node.Name] = nodeBoots{uid: node.UID, Boots: after}
	return after
}

// processStateOf determines whether the process that last reported to the Host is the one that renews the Lease.
func processStateOf(agent *fettlev1alpha1.HostAgent, process monitor.Process, now time.Time) liveness.ProcessState {
	switch {
	case agent == nil || process == monitor.Process{}:
		return liveness.ProcessUnknown
	case process.Holder != "" && process.Holder != agent.ID: // a new process is running and has not reported yet
		return liveness.ProcessGone
	case process.HeartbeatSeen:
		return liveness.ProcessAlive
	case now.After(process.HeartbeatDeadline):
		return liveness.ProcessGone
	}
	return liveness.ProcessUnknown
}

func (b *bootTracker) forget(node string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.byNode, node)
}

// markRebooted sets the conditions from before the reboot to Unknown. It reads Node and Host live first, because they
// are cached through separate watches and the agent may already have reported.
//
// A node that a rollout has cordoned and rebooted is skipped during its planned downtime. It gets no pods until its
// agent has reported anyway.
func (m *Marker) markRebooted(ctx context.Context, node *corev1.Node, host *fettlev1alpha1.Host, since time.Time) (*corev1.Node, HostUpdate, error) {
	if !anyAgentCondition(node, host, isReported) && hoststatus.IsUnknown(host) {
		return node, HostUpdate{}, nil
	}
	if left := time.Until(m.PlannedDowntime(node.Name)); left > 0 && nodemeta.IsClosed(node) {
		return node, HostUpdate{RequeueAfter: left}, nil
	}
	liveNode, liveHost, err := m.readLive(ctx, node.Name)
	if err != nil {
		return node, HostUpdate{}, client.IgnoreNotFound(err)
	}
	if !hoststatus.BelongsTo(liveHost, liveNode) || hoststatus.BootID(liveHost) != hoststatus.BootID(host) {
		return node, HostUpdate{RequeueAfter: staleCacheDelay}, nil
	}
	return m.markSilent(ctx, liveNode, liveHost, outageCause{
		since: since, event: eventAgentBehindBoot, host: HostUpdate{hostReason: fettlev1alpha1.ReasonHostStatusUnknown, hostMessage: rebootedMessage},
	})
}
