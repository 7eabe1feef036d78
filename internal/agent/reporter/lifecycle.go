package reporter

import (
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/text"
)

// LifecycleEvent is an event about the agent itself. It is emitted on the Host, if there is one.
type LifecycleEvent struct {
	// Reason is part of the public API, like the reasons of checks.
	Reason string
	// Type is Normal or Warning. Action is what the agent did.
	Type, Action string
	// Description explains the event. Advice is what the user should do.
	Description, Advice string
}

// Lifecycle events. None is periodic: each results from a start, a configuration change or a failure.
var (
	AgentStarted       = LifecycleEvent{"AgentStarted", eventNormal, "Start", "an agent started and holds the node's Lease; the note has its version and mode", "nothing; many in a row mean that the agent is crashing"}
	ConfigurationTaken = LifecycleEvent{"ConfigurationTaken", eventNormal, "Reconfigure", "a new configuration was applied; the note has its generation and file", "nothing, if the change was intended"}
	StateLost          = LifecycleEvent{"StateLost", eventWarning, "StartOver", "the saved check state is unusable: latched faults and hold times are lost, and all checks start again", "find the cause in the agent's log; check whether any latched fault was repaired"}
	LatchedFaultLost   = LifecycleEvent{"LatchedFaultLost", eventWarning, "ForgetFault", "a fault that only a reboot clears is no longer reported, because its check was changed or removed", "repair the fault named in the note, or reboot, unless it was a false alarm"}
)

// Lifecycle queues a lifecycle event with the message note. It replaces a queued event with the same reason and topic.
func (e *Events) Lifecycle(l LifecycleEvent, topic, note string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	about := subject{topic: l.Reason + " " + topic, lifecycle: true}
	e.dropQueued(about)
	e.enqueue(pendingEvent{subject: about, event: kubeclient.Event{
		Type: l.Type, Reason: l.Reason, Action: l.Action, Note: text.Truncate(health.Normalise(note), maxNote),
	}})
}
