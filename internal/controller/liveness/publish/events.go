package publish

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/controller/events"
)

// outageEvent is a kind of event about silent agents. Reasons and actions are API, because alerts match on them.
type outageEvent struct {
	reason, action, eventType string
	// description is the event's note. For notes that contain numbers and names, it describes their content.
	description string
}

// These are the events about silent agents.
var (
	eventAgentSilent     = outageEvent{"AgentSilent", "SetConditionsUnknown", corev1.EventTypeWarning, silentMessage}
	eventAgentBehindBoot = outageEvent{"AgentBehindBoot", "SetConditionsUnknown", corev1.EventTypeNormal, rebootedMessage}
	eventAgentOverdue    = outageEvent{"AgentOverdue", "SetHostUnknown", corev1.EventTypeWarning, "the node agent stopped renewing its lease; too many agents stopped at once, so the Node keeps its last conditions"}
	eventAgentBack       = outageEvent{"AgentBack", "HearAgent", corev1.EventTypeNormal, "the node agent renews its lease again"}

	eventVerdictChanged    = outageEvent{"FleetVerdictChanged", "JudgeFleet", corev1.EventTypeWarning, "the new fleet state, the previous one, and the cause"}
	eventVerdictOverridden = outageEvent{"FleetVerdictOverridden", "OverrideVerdict", corev1.EventTypeWarning, "the fleet state that an operator set, its expiry time, and the given reason"}
	eventOverrideEnded     = outageEvent{"FleetOverrideEnded", "EndOverride", corev1.EventTypeNormal, "the override ended, and the fleet state that now applies"}
)

// outageEvents lists all of these events. docs/operations/agent-liveness.md must match it.
var outageEvents = []outageEvent{eventAgentSilent, eventAgentOverdue, eventAgentBehindBoot, eventAgentBack, eventVerdictChanged, eventVerdictOverridden, eventOverrideEnded}

func (s outageEvent) newEvent(object corev1.ObjectReference, note string) events.Event {
	return events.Event{Regarding: object, Type: s.eventType, Reason: s.reason, Action: s.action, Note: note, At: time.Now()}
}
