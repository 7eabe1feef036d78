package fleet

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// bootID returns the host's current boot ID.
func (a *agent) bootID() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.bootIDLocked()
}

func (a *agent) bootIDLocked() string {
	return cmp.Or(a.givenBootID, fmt.Sprintf("%.40s-boot-%d", a.fleet.opts.Machines+a.name, a.boots))
}

func (a *agent) nodeUID() types.UID {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.uid
}

// Boots returns how often node i has rebooted, for any reason.
func (f *Fleet) Boots(i int) int {
	a := f.agents[i]
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.boots
}

// Reboot reboots node i as someone other than its agent would, and clears the checks in cures. It returns when the node is back,
// or with the error of ctx.
func (f *Fleet) Reboot(ctx context.Context, i int, downtime time.Duration, cures ...string) error {
	a := f.agents[i]
	a.reboot(ctx, downtime, func() { _ = a.clearChecks(ctx, cures...) }) // the agent is down, so this writes nothing
	return ctx.Err()
}

// KillNode stops node i as a power failure would: its agent is silent, its work stops, and Ready is Unknown.
func (f *Fleet) KillNode(ctx context.Context, i int) error {
	a := f.agents[i]
	a.powerMu.Lock()
	defer a.powerMu.Unlock()
	a.shutdowns++
	a.setDown(true)
	return a.setNodeReady(ctx, corev1.ConditionUnknown, "NodeStatusUnknown", "Kubelet stopped posting node status.")
}

// RestoreNode starts node i with a new boot ID after KillNode. It returns when the node is back, or with the error of ctx.
func (f *Fleet) RestoreNode(ctx context.Context, i int) error {
	a := f.agents[i]
	a.boot(ctx, a.shutDown(), 0, func() {})
	return ctx.Err()
}

// reboot simulates a reboot that lasts for downtime, or until ctx is done. The kubelet reports NotReady at the start.
// It reports the new boot ID after four fifths of the time, because a real kubelet starts before the agent's pod. The
// agent writes nothing during the reboot. It then calls booted, and publishes everything.
func (a *agent) reboot(ctx context.Context, downtime time.Duration, booted func()) {
	shutdown := a.shutDown()
	stopping := func() error {
		return a.setNodeReady(ctx, corev1.ConditionFalse, "KubeletNotReady", "node is shutting down")
	}
	if a.runPhase(ctx, shutdown, stopping) && sleep(ctx, downtime-downtime/5) {
		a.boot(ctx, shutdown, downtime/5, booted)
	}
}

// shutDown stops the agent, and returns the number of this shutdown.
func (a *agent) shutDown() int {
	a.powerMu.Lock()
	defer a.powerMu.Unlock()
	a.shutdowns++
	a.setDown(true)
	return a.shutdowns
}

// boot starts the kubelet with a new boot ID, and the agent after a delay.
func (a *agent) boot(ctx context.Context, shutdown int, delay time.Duration, booted func()) {
	startKernel := func() error {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.boots++
		a.givenBootID = ""
		a.started = time.Now()
		return nil
	}
	startKubelet := func() error { return a.setNodeReady(ctx, corev1.ConditionTrue, "KubeletReady", "") }
	startAgent := func() error {
		booted()
		a.setDown(false)
		return nil
	}
	if !a.runPhase(ctx, shutdown, startKernel) || !a.runPhase(ctx, shutdown, startKubelet) || !sleep(ctx, delay) {
		return
	}
	if notify := a.fleet.opts.Booted; notify != nil {
		notify(a.index)
	}
	if !a.runPhase(ctx, shutdown, startAgent) {
		return
	}
	retryUntilSuccess(ctx, func() error { return a.renew(ctx) })
	retryUntilSuccess(ctx, func() error {
		return a.change(ctx, func() {
			a.unpublished = true
			a.runChecksAfterGrace(ctx)
		})
	})
	a.work.wakeUp()
}

// runPhase retries one phase of a reboot until it succeeds. It returns false if ctx is done or a later shutdown has taken over.
func (a *agent) runPhase(ctx context.Context, shutdown int, phase func() error) (current bool) {
	retryUntilSuccess(ctx, func() error {
		a.powerMu.Lock()
		defer a.powerMu.Unlock()
		if current = a.shutdowns == shutdown; !current {
			return nil
		}
		return phase()
	})
	return current && ctx.Err() == nil
}

func (a *agent) isDown() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.down
}

func (a *agent) setDown(down bool) {
	a.leaseMu.Lock()
	defer a.leaseMu.Unlock()
	a.mu.Lock()
	a.down = down
	a.mu.Unlock()
	a.noteHeartbeat()
}

// setNodeReady writes the node's Ready condition and boot ID, as the kubelet does.
func (a *agent) setNodeReady(ctx context.Context, ready corev1.ConditionStatus, reason, message string) error {
	now := metav1.Now()
	patch, err := json.Marshal(map[string]any{"status": map[string]any{
		"conditions": []corev1.NodeCondition{{
			Type: corev1.NodeReady, Status: ready, Reason: reason, Message: message, LastHeartbeatTime: now, LastTransitionTime: now,
		}},
		"nodeInfo": map[string]any{"bootID": a.bootID()},
	}})
	if err != nil {
		return fmt.Errorf("encode status of node %s: %w", a.name, err)
	}
	return a.fleet.record.measure(ctx, "kubelet", func() error {
		_, err := a.fleet.kubelets.CoreV1().Nodes().Patch(ctx, a.name, types.StrategicMergePatchType, patch, metav1.PatchOptions{}, "status")
		if err != nil {
			return fmt.Errorf("patch status of node %s: %w", a.name, err)
		}
		return nil
	})
}

// retryUntilSuccess calls try until it succeeds or ctx is done.
func retryUntilSuccess(ctx context.Context, try func() error) {
	for try() != nil {
		if !sleep(ctx, retryInterval) {
			return
		}
	}
}

// sleep waits for d. It returns false if ctx is done first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
