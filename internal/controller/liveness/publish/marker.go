package publish

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/controller/hosts"
	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/controller/liveness/monitor"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
)

// nudgeAfter is how long the node of a live agent may show AgentSilent before the controller prompts the agent to
// report again.
const nudgeAfter = 5 * time.Second

const (
	silentMessage = "the node agent stopped renewing its lease"
	absentMessage = "no node agent has reported yet"
	// rebootedMessage is used when the agent's last report is from a previous boot.
	rebootedMessage = "the machine has booted, and its node agent has not reported since"
	nudgeMessage    = "the node agent is running; waiting for it to report again"
)

// Marker sets the conditions of silent agents to Unknown. Set all exported fields before use. It is safe for concurrent
// use, but only one caller at a time may mark a given node.
type Marker struct {
	Client client.Client
	Live   client.Reader
	Writer *nodewriter.Writer
	Events *events.Queue
	Agents *monitor.Monitor
	// Grace is how long an agent may be silent.
	Grace time.Duration
	// PlannedDowntime returns until when a node may be unavailable for an admitted reboot, or zero.
	PlannedDowntime func(node string) time.Time

	outages outageTracker
	boots   bootTracker
}

// Forget drops the state of a deleted node.
func (m *Marker) Forget(node string) {
	m.outages.forget(node)
	m.boots.forget(node)
}

// HostUpdate is the work that remains for a silent agent after the node's conditions are up to date.
type HostUpdate struct {
	// hostReason and hostMessage are set on the Host with Ready=Unknown. If they are empty, the Host is not updated.
	hostReason, hostMessage string
	// since is when an overdue outage started.
	since time.Time
	// RequeueAfter is the delay before the next reconcile, or 0 for none.
	RequeueAfter time.Duration
}

// Pending reports whether the Host must be written.
func (u HostUpdate) Pending() bool { return u.hostReason != "" }

// MarkNode sets the agent's conditions on the node to Unknown if they may be out of date: the agent is silent,
// or it has not reported since the node booted.
func (m *Marker) MarkNode(ctx context.Context, node *corev1.Node, host *fettlev1alpha1.Host) (*corev1.Node, HostUpdate, error) {
	if !hoststatus.BelongsTo(host, node) {
		return node, HostUpdate{}, nil
	}
	boots := m.boots.observe(node, host, m.Agents.Process(node.Name, host.UID), time.Now())
	verdict := m.Agents.Verdict(node.Name, host.UID)
	hostMarked := hoststatus.IsUnknown(host) || hoststatus.IsOverdue(host)
	if verdict.Withheld && !hostMarked && !m.outages.overdueShown(node.Name, verdict.Since) {
		return node, HostUpdate{hostReason: fettlev1alpha1.ReasonHeartbeatOverdue, hostMessage: eventAgentOverdue.description, since: verdict.Since}, nil
	}
	if verdict.State.TimedOut() && !m.Agents.Fleet().Verdict.AllowsMarking() { // marking was suspended in the meantime; the node is requeued when it resumes
		return node, HostUpdate{}, nil
	}
	switch {
	case verdict.State == liveness.Silent:
		return m.markSilent(ctx, node, host, outageCause{since: verdict.Since, event: eventAgentSilent, host: HostUpdate{hostReason: fettlev1alpha1.ReasonHostStatusUnknown, hostMessage: silentMessage}})
	case verdict.State == liveness.NeverReported:
		if host.Status.Agent != nil { // the agent has reported, and the verdict will catch up
			return node, HostUpdate{}, nil
		}
		// The node may still have conditions from an agent that died before it could report to this Host.
		return m.markSilent(ctx, node, host, outageCause{since: verdict.Since, event: eventAgentSilent, absent: true, host: HostUpdate{hostReason: fettlev1alpha1.ReasonHostNeverReported, hostMessage: absentMessage}})
	case !boots.UnreportedSince.IsZero():
		return m.markRebooted(ctx, node, host, boots.UnreportedSince)
	case boots.Undecided:
		return node, HostUpdate{RequeueAfter: undecidedBootInterval}, nil
	case verdict.State == liveness.Alive:
		if m.outages.finish(node.Name) {
			m.Events.Add(eventAgentBack.newEvent(readiness.NodeReference(node), eventAgentBack.description))
		}
		s, err := m.nudge(ctx, node, host)
		return node, s, err
	}
	return node, HostUpdate{}, nil
}

// MarkHost writes a pending update from MarkNode to the Host.
func (m *Marker) MarkHost(ctx context.Context, host *fettlev1alpha1.Host, s HostUpdate) error {
	if err := hosts.SetUnknown(ctx, m.Client, host, s.hostReason, s.hostMessage, time.Now()); err != nil {
		return client.IgnoreNotFound(err)
	}
	if s.hostReason == fettlev1alpha1.ReasonHeartbeatOverdue {
		m.outages.recordOverdue(host.Name, s.since)
		m.Events.Add(eventAgentOverdue.newEvent(corev1.ObjectReference{APIVersion: fettlev1alpha1.GroupVersion.String(), Kind: "Host", Name: host.Name, UID: host.UID}, s.hostMessage))
		return nil
	}
	m.outages.recordHostMarked(host.Name)
	return nil
}

// outageCause describes why an agent's conditions are out of date, and how to report that.
type outageCause struct {
	since time.Time
	event outageEvent
	host  HostUpdate
	// absent is true if no agent has ever reported.
	absent bool
}

func (m *Marker) markSilent(ctx context.Context, node *corev1.Node, host *fettlev1alpha1.Host, s outageCause) (*corev1.Node, HostUpdate, error) {
	nodeNeedsMark, hostNeedsMark := anyAgentCondition(node, host, isReported), !hoststatus.IsUnknown(host)
	if again := m.outages.markDelay(node.Name, s.since, nodeNeedsMark, hostNeedsMark, m.Grace, time.Now()); again > 0 {
		return node, HostUpdate{RequeueAfter: again}, nil
	}
	if !s.absent {
		m.outages.recordHadAgent(node.Name)
	}
	if nodeNeedsMark {
		written, err := m.Writer.SetUnknown(ctx, node, agentConditionTypes(node, host), fettlev1alpha1.ReasonAgentSilent, s.event.description, time.Now())
		if err != nil {
			m.outages.recordFailedWrite(node.Name)
			return node, HostUpdate{}, client.IgnoreNotFound(err)
		}
		node = written
	}
	if nodeNeedsMark || m.outages.isEventPending(node.Name) {
		m.outages.recordNodeMarked(node.Name)
		m.Events.Add(s.event.newEvent(readiness.NodeReference(node), s.event.description))
	}
	if hostNeedsMark {
		return node, s.host, nil
	}
	return node, HostUpdate{}, nil
}

// agentConditionTypes returns the types of the agent's conditions: those that its Host lists, and those on the node
// with Fettle's prefix. The Host may not list them all, because it is new or the agent died before updating it. A
// HeartbeatImpaired condition is excluded. It comes from a live agent that cannot renew its Lease, so it is accurate
// and explains the outage.
func agentConditionTypes(node *corev1.Node, host *fettlev1alpha1.Host) []string {
	types := slices.Clone(host.Status.ConditionTypes)
	for _, c := range node.Status.Conditions {
		if name := string(c.Type); strings.HasPrefix(name, fettlev1alpha1.ConditionPrefix) && !slices.Contains(types, name) {
			types = append(types, name)
		}
	}
	return slices.DeleteFunc(types, func(name string) bool {
		return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
			return string(c.Type) == name && c.Status == corev1.ConditionFalse && c.Reason == fettlev1alpha1.ReasonHeartbeatImpaired
		})
	})
}

// anyAgentCondition reports whether any of the agent's conditions on the node satisfies match.
func anyAgentCondition(node *corev1.Node, host *fettlev1alpha1.Host, match func(corev1.NodeCondition) bool) bool {
	types := agentConditionTypes(node, host)
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return slices.Contains(types, string(c.Type)) && match(c)
	})
}

// HasReportedConditions reports whether a node has conditions that would change if its agent became silent.
func HasReportedConditions(node *corev1.Node) bool {
	return anyAgentCondition(node, &fettlev1alpha1.Host{}, isReported)
}

func isMarkedSilent(c corev1.NodeCondition) bool { return c.Reason == fettlev1alpha1.ReasonAgentSilent }
func isReported(c corev1.NodeCondition) bool     { return !isMarkedSilent(c) }

// nudge prompts a live agent to report again if its node still shows AgentSilent. That happens when the controller's
// Unknown write races with the agent's report. It first confirms the state with a live read.
func (m *Marker) nudge(ctx context.Context, node *corev1.Node, host *fettlev1alpha1.Host) (HostUpdate, error) {
	stale := func(node *corev1.Node, host *fettlev1alpha1.Host) bool {
		return !hoststatus.IsUnknown(host) && anyAgentCondition(node, host, isMarkedSilent)
	}
	if again := m.outages.nudgeDelay(node.Name, stale(node, host), time.Now()); again != 0 {
		return HostUpdate{RequeueAfter: max(again, 0)}, nil
	}
	liveNode, liveHost, err := m.readLive(ctx, node.Name)
	if err != nil {
		return HostUpdate{}, client.IgnoreNotFound(err)
	}
	if !stale(liveNode, liveHost) {
		return HostUpdate{RequeueAfter: nudgeAfter}, nil
	}
	return HostUpdate{hostReason: fettlev1alpha1.ReasonHostStatusUnknown, hostMessage: nudgeMessage, RequeueAfter: nudgeAfter}, nil
}

// readLive reads a node and then its Host from the API server, in the order in which an agent writes them.
func (m *Marker) readLive(ctx context.Context, name string) (*corev1.Node, *fettlev1alpha1.Host, error) {
	node, err := m.Writer.ReadLive(ctx, name)
	if err != nil {
		return nil, nil, fmt.Errorf("read node %s: %w", name, err)
	}
	host := &fettlev1alpha1.Host{}
	if err := m.Live.Get(ctx, client.ObjectKey{Name: name}, host); err != nil {
		return nil, nil, fmt.Errorf("read host %s: %w", name, err)
	}
	return node, host, nil
}
