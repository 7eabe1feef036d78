package reporter

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/jsonpatch"
)

// desiredConditions describes the conditions that a Node should have.
type desiredConditions struct {
	// decided holds the conditions to write.
	decided []health.Condition
	// pending lists types without a verdict. They keep their current value, and are not created if absent.
	pending []string
	// frozen lists types that always keep their current value, because the API server rejects both changing and
	// removing them.
	frozen []string
	// overdue is true once the wait for the pending types has expired.
	overdue bool
	// rebooted is true if the current values of the pending types are from a previous boot.
	rebooted bool
	// redated has the transition times that a step of the clock has made wrong.
	redated redatings
}

// conditions returns all of the agent's conditions to write at now, given the Node's existing ones. copied is true if
// some were copied from existing. The write must then fail if the Node has changed.
func (dc desiredConditions) conditions(existing []kubeclient.NodeCondition, now time.Time) (all []kubeclient.NodeCondition, copied bool) {
	all = NodeConditions(dc.redated.apply(existing), dc.decided, now)
	for _, name := range dc.pending {
		if c, ok := find(existing, name); ok {
			all, copied = append(all, dc.carryOver(c, now)), true
		}
	}
	for _, name := range dc.frozen {
		if c, ok := find(existing, name); ok {
			all, copied = append(all, c), true
		}
	}
	return all, copied
}

// carryOver returns the value to write for an existing condition of a pending type.
func (dc desiredConditions) carryOver(c kubeclient.NodeCondition, now time.Time) kubeclient.NodeCondition {
	if !dc.mustRetract(c) {
		return c
	}
	c.Reason, c.Message = health.ReasonPending, "the agent is running, but its checks have no verdict yet"
	c.LastHeartbeatTime = metav1.NewTime(now.UTC().Truncate(time.Second))
	if c.Status != string(health.StatusUnknown) {
		c.Status, c.LastTransitionTime = string(health.StatusUnknown), c.LastHeartbeatTime
	}
	return c
}

// mustRetract reports whether a pending condition must be reset because the wait has expired. There are two cases. With
// the reason AgentSilent, the controller would keep prompting the agent to report. With True from a previous boot, the
// Host is about to show the new boot ID, which would make the condition appear current.
func (dc desiredConditions) mustRetract(c kubeclient.NodeCondition) bool {
	return dc.overdue && (isMarkedSilent(c) || dc.rebooted && c.Status == string(health.StatusTrue))
}

func isMarkedSilent(c kubeclient.NodeCondition) bool {
	return c.Reason == fettlev1alpha1.ReasonAgentSilent
}

// types returns the sorted types of the conditions to write. The result is never nil.
func (dc desiredConditions) types(existing []kubeclient.NodeCondition) []string {
	all := conditionTypes(dc.decided)
	for _, name := range slices.Concat(dc.pending, dc.frozen) {
		if _, ok := find(existing, name); ok {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return append([]string{}, slices.Compact(all)...)
}

// satisfiedBy reports whether the existing conditions need no write now. wait is how long a message-only change is
// deferred, or 0 if there is none.
func (dc desiredConditions) satisfiedBy(existing []kubeclient.NodeCondition, written messageTimes, now time.Time) (met bool, wait time.Duration) {
	if slices.ContainsFunc(dc.pending, func(name string) bool { c, ok := find(existing, name); return ok && dc.mustRetract(c) }) {
		return false, 0
	}
	met = true
	for _, d := range dc.decided {
		c, ok := find(existing, d.Type)
		switch {
		case !ok || c.Status != string(d.Status) || c.Reason != d.Reason || dc.redated.isDue(c):
			return false, 0
		case c.Message == health.Normalise(d.Message):
		default:
			left := written.wait(d.Type, now)
			met, wait = met && left > 0, soonest(wait, left)
		}
	}
	if !met {
		wait = 0
	}
	return met, wait
}

// messageInterval is the minimum time between writes that change only the message of a condition type.
const messageInterval = time.Minute

// messageTimes records when each condition type's message was last written.
type messageTimes map[string]time.Time

func (m messageTimes) wait(name string, now time.Time) time.Duration {
	at, ok := m[name]
	if !ok {
		return 0
	}
	return max(messageInterval-now.Sub(at), 0)
}

// afterWrite returns the times after a write. It updates changed messages and drops removed types.
func (m messageTimes) afterWrite(before, after []kubeclient.NodeCondition, now time.Time) messageTimes {
	next := messageTimes{}
	for _, c := range after {
		old, ok := find(before, c.Type)
		at, known := m[c.Type]
		switch {
		case !ok || old.Message != c.Message:
			next[c.Type] = now
		case known:
			next[c.Type] = at
		}
	}
	return next
}

// NodeConditions converts the wanted conditions to Node conditions, given the existing ones. A condition whose status
// is unchanged keeps its lastTransitionTime. lastHeartbeatTime is set to now.
func NodeConditions(existing []kubeclient.NodeCondition, wanted []health.Condition, now time.Time) []kubeclient.NodeCondition {
	at := metav1.NewTime(now.UTC().Truncate(time.Second))
	var all []kubeclient.NodeCondition
	for _, w := range wanted {
		c := kubeclient.NodeCondition{
			Type: w.Type, Status: string(w.Status), Reason: w.Reason, Message: health.Normalise(w.Message),
			LastHeartbeatTime: at, LastTransitionTime: at,
		}
		if old, ok := find(existing, w.Type); ok && old.Status == c.Status && !old.LastTransitionTime.IsZero() {
			c.LastTransitionTime = old.LastTransitionTime
		}
		all = append(all, c)
	}
	return all
}

func find(conditions []kubeclient.NodeCondition, name string) (kubeclient.NodeCondition, bool) {
	i := slices.IndexFunc(conditions, func(c kubeclient.NodeCondition) bool { return c.Type == name })
	if i < 0 {
		return kubeclient.NodeCondition{}, false
	}
	return conditions[i], true
}

func conditionTypes(wanted []health.Condition) []string {
	var all []string
	for _, w := range wanted {
		all = append(all, w.Type)
	}
	slices.Sort(all)
	return all
}

// AgentConditionTypes returns the sorted types of a Node's conditions that an agent published. These are the types that
// the agent's field manager owns, and the types that only agents publish, regardless of their current owner.
func AgentConditionTypes(node kubeclient.Node) []string {
	var all []string
	for _, c := range node.Conditions {
		if slices.Contains(node.Owned, c.Type) || strings.HasPrefix(c.Type, fettlev1alpha1.ConditionPrefix) {
			all = append(all, c.Type)
		}
	}
	slices.Sort(all)
	return all
}

// Leftovers returns the agent's condition types that are not in keep and that omitting from an apply would not fully
// remove. Another field manager owns part of them, such as the controller after it marked the agent as silent.
func Leftovers(node kubeclient.Node, keep []string) []string {
	return slices.DeleteFunc(AgentConditionTypes(node), func(name string) bool {
		soleOwner := slices.Contains(node.Owned, name) && !slices.Contains(node.Shared, name)
		return soleOwner || slices.Contains(keep, name)
	})
}

// RemovePatch builds a JSON patch that removes the named conditions from the Node. Its test operations fail if a
// condition has moved or the Node was replaced since it was read.
func RemovePatch(node kubeclient.Node, names []string) ([]byte, error) {
	patch := []jsonpatch.Operation{jsonpatch.Test("/metadata/uid", node.UID)}
	for i, c := range slices.Backward(node.Conditions) { // go backwards, so that the remaining indexes stay valid
		if slices.Contains(names, c.Type) {
			item := fmt.Sprintf("/status/conditions/%d", i)
			patch = append(patch, jsonpatch.Test(item+"/type", c.Type), jsonpatch.Remove(item))
		}
	}
	body, err := json.Marshal(patch)
	if err != nil {
		return nil, fmt.Errorf("encode condition removal for node %s: %w", node.Name, err)
	}
	return body, nil
}

// NodeStatus builds the apply request for all of the agent's conditions on a Node. The API server removes previously
// applied types that are missing from it. With no conditions, the agent no longer owns any field of the Node.
func NodeStatus(name string, uid types.UID, conditions []kubeclient.NodeCondition) ([]byte, error) {
	return nodeStatusAt(name, uid, "", conditions)
}

// nodeStatusAt is like NodeStatus, with a resourceVersion precondition unless that is empty.
func nodeStatusAt(name string, uid types.UID, resourceVersion string, conditions []kubeclient.NodeCondition) ([]byte, error) {
	body, err := json.Marshal(applyBody[nodeStatus]{
		APIVersion: "v1", Kind: "Node",
		Metadata: applyMetadata{Name: name, UID: uid, ResourceVersion: resourceVersion},
		Status:   nodeStatus{Conditions: conditions},
	})
	if err != nil {
		return nil, fmt.Errorf("encode conditions of node %s: %w", name, err)
	}
	return body, nil
}

// applyBody is a server-side apply request for the status of an object.
type applyBody[Status any] struct {
	APIVersion string        `json:"apiVersion"`
	Kind       string        `json:"kind"`
	Metadata   applyMetadata `json:"metadata"`
	Status     Status        `json:"status,omitzero"`
}

// applyMetadata identifies an object. The UID makes the API server reject the write if the object was replaced. See
// kubeclient.IsGoneOrReplaced.
type applyMetadata struct {
	Name            string    `json:"name"`
	UID             types.UID `json:"uid,omitempty"`
	ResourceVersion string    `json:"resourceVersion,omitempty"`
}

type nodeStatus struct {
	Conditions []kubeclient.NodeCondition `json:"conditions,omitempty"`
}
