package nodemeta

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
)

// MirrorRecord is the annotation that holds a hash of the values last published for each NodeWright. It is used to
// detect edits.
const MirrorRecord = "fettle.dev/mirror"

const (
	// maxMirrorBytes limits the total size of package states on one node. Kubernetes rejects every write of an object
	// with more than 256 KiB of annotations. States that do not fit are omitted.
	maxMirrorBytes = 48 << 10
	// maxAdoptedBytes is the size of the largest state that a plan adopts from another controller.
	maxAdoptedBytes = 16 << 10
)

// operatorKeyPrefixes lists annotations of the NodeWright operator that Fettle does not use. They are removed with
// their NodeWright.
var operatorKeyPrefixes = []string{nodewrightv1alpha1.Prefix + "drainStart_", nodewrightv1alpha1.Prefix + "drainBlocked_"}

// mirrorValues holds what is published on a node for one NodeWright: the package states, the status annotation and the
// status label.
type mirrorValues struct{ state, status, label string }

func (t mirrorValues) hash() string {
	sum := sha256.Sum256([]byte(t.status + "\n" + t.label + "\n" + t.state))
	return hex.EncodeToString(sum[:6])
}

func mirrorValuesOf(node *corev1.Node, nodeWright string) mirrorValues {
	key := nodewrightv1alpha1.StatusKey(nodeWright)
	return mirrorValues{
		state:  node.Annotations[nodewrightv1alpha1.NodeStateAnnotation(nodeWright)],
		status: node.Annotations[key],
		label:  nodelabels.Set(node.Labels).Get(key),
	}
}

// readMirror parses the MirrorRecord annotation. A malformed record is treated as empty.
func readMirror(node *corev1.Node) map[string]string {
	record := map[string]string{}
	if json.Unmarshal([]byte(node.Annotations[MirrorRecord]), &record) != nil {
		return map[string]string{}
	}
	return record
}

// Adoptable returns the package states that another controller left on the node for a plan to adopt, or "". It ignores
// states that Fettle published.
func Adoptable(node *corev1.Node, nodeWright string) string {
	state, mirrored := foreignState(node, nodeWright), readMirror(node)[nodeWright]
	if len(state) > maxAdoptedBytes || mirrored == mirrorValuesOf(node, nodeWright).hash() {
		return ""
	}
	return state
}

// foreignState returns the state annotation of a NodeWright, or else that of the Skyhook with the same name.
func foreignState(node *corev1.Node, nodeWright string) string {
	return cmp.Or(mirrorValuesOf(node, nodeWright).state, node.Annotations[nodewrightv1alpha1.LegacyNodeStatePrefix+nodeWright])
}

// Malformed reports whether the package states that another controller left on the node cannot be parsed. It ignores
// edits to states that Fettle published, because those are overwritten.
func Malformed(node *corev1.Node, nodeWright string) bool {
	text := foreignState(node, nodeWright)
	return text != "" && readMirror(node)[nodeWright] == "" && json.Unmarshal([]byte(text), &nodewrightv1alpha1.NodeState{}) != nil
}

// publishProgress updates the mirror and the conditions when work starts, finishes or fails, but not at every stage.
func (d *decisionBuilder) publishProgress(want Desired) {
	record := readMirror(d.node)
	previous := maps.Clone(record)
	size := 0
	for _, w := range want.NodeWrights {
		d.setConditions(w)
		state := encode(w.Packages)
		if size += len(state); size > maxMirrorBytes {
			state = ""
		}
		switch {
		case d.settings.Mirror && w.Acknowledged:
			d.mirror(w, state, record)
		case !d.settings.Mirror && record[w.Name] != "":
			d.removeMirror(w.Name)
			delete(record, w.Name)
		}
	}
	for _, name := range want.Gone {
		d.removeMirror(name)
		delete(record, name)
		d.removeLegacy(name)
		for _, key := range operatorKeyPrefixes {
			d.annotate(key+name, "")
		}
		for _, c := range []string{notReady(name), erroring(name)} {
			if statusOf(d.node, c) != "" {
				d.Conditions = append(d.Conditions, Condition{Type: c})
			}
		}
	}
	if !maps.Equal(record, previous) || len(record) == 0 {
		d.annotate(MirrorRecord, encodeRecord(record))
	}
}

// mirror publishes the progress of one NodeWright.
func (d *decisionBuilder) mirror(w NodeWright, state string, record map[string]string) {
	current, status := mirrorValuesOf(d.node, w.Name), string(w.Status)
	edited := record[w.Name] != "" && record[w.Name] != current.hash()
	differs := record[w.Name] == "" || current.status != status || w.Status != nodewrightv1alpha1.StatusInProgress && current.state != state
	switch publish := differs && isPublished(w.Status); {
	case edited:
		d.note(noteEdited, w.Name)
	case !publish:
		return
	}
	key := nodewrightv1alpha1.StatusKey(w.Name)
	d.annotate(nodewrightv1alpha1.NodeStateAnnotation(w.Name), state)
	d.annotate(key, status)
	d.label(key, status)
	d.annotate(nodewrightv1alpha1.VersionAnnotation(w.Name), d.settings.Version)
	record[w.Name] = mirrorValues{state: state, status: status, label: status}.hash()
}

// isPublished reports whether a status is written to the node. The other statuses only mean that the node is waiting.
func isPublished(s nodewrightv1alpha1.Status) bool {
	return slices.Contains([]nodewrightv1alpha1.Status{
		nodewrightv1alpha1.StatusInProgress, nodewrightv1alpha1.StatusComplete, nodewrightv1alpha1.StatusErroring,
	}, s)
}

// removeMirror removes the published progress of a NodeWright.
func (d *decisionBuilder) removeMirror(name string) {
	key := nodewrightv1alpha1.StatusKey(name)
	d.annotate(nodewrightv1alpha1.NodeStateAnnotation(name), "")
	d.annotate(key, "")
	d.label(key, "")
	d.annotate(nodewrightv1alpha1.VersionAnnotation(name), "")
}

// encode serializes package states in the format of the NodeWright operator.
func encode(packages nodewrightv1alpha1.NodeState) string {
	if len(packages) == 0 {
		return "{}"
	}
	text, err := json.Marshal(packages)
	if err != nil { // cannot happen with strings, numbers and a bool
		return ""
	}
	return string(text)
}

func encodeRecord(record map[string]string) string {
	if len(record) == 0 {
		return ""
	}
	text, err := json.Marshal(record)
	if err != nil { // cannot happen with strings
		return ""
	}
	return string(text)
}

// IsWorkCondition reports whether a node condition is one of the two that describe a NodeWright's progress.
func IsWorkCondition(conditionType string) bool {
	name, _, _ := strings.Cut(strings.TrimPrefix(conditionType, nodewrightv1alpha1.Prefix), "/")
	return conditionType == notReady(name) || conditionType == erroring(name)
}

func notReady(nodeWright string) string {
	return nodewrightv1alpha1.Prefix + nodeWright + "/NotReady"
}

func erroring(nodeWright string) string {
	return nodewrightv1alpha1.Prefix + nodeWright + erroringSuffix
}

const erroringSuffix = "/Erroring"

// Failures returns since when the work of each NodeWright has failed on a node.
func Failures(node *corev1.Node) map[string]time.Time {
	all := map[string]time.Time{}
	for _, c := range node.Status.Conditions {
		name, isErroring := strings.CutSuffix(string(c.Type), erroringSuffix)
		if name, ours := strings.CutPrefix(name, nodewrightv1alpha1.Prefix); ours && isErroring && c.Status == corev1.ConditionTrue {
			all[name] = c.LastTransitionTime.Time
		}
	}
	return all
}

// conditionsByStatus holds the node conditions for each published status.
var conditionsByStatus = map[nodewrightv1alpha1.Status]struct{ notReady, erroring Condition }{
	nodewrightv1alpha1.StatusInProgress: {Condition{Status: corev1.ConditionTrue, Reason: "Incomplete"}, Condition{Status: corev1.ConditionFalse, Reason: "Not Erroring"}},
	nodewrightv1alpha1.StatusErroring:   {Condition{Status: corev1.ConditionTrue, Reason: "Incomplete"}, Condition{Status: corev1.ConditionTrue, Reason: "Package(s) Erroring or Unknown"}},
	nodewrightv1alpha1.StatusComplete:   {Condition{Status: corev1.ConditionFalse, Reason: "Complete"}, Condition{Status: corev1.ConditionFalse, Reason: "Not Erroring"}},
}

// setConditions sets the conditions of one NodeWright. During the first work on a node they are omitted until the work
// finishes or fails, because the write would add no information.
func (d *decisionBuilder) setConditions(w NodeWright) {
	expected, known := conditionsByStatus[w.Status]
	if !known || !w.Acknowledged {
		return
	}
	expected.notReady.Type, expected.erroring.Type = notReady(w.Name), erroring(w.Name)
	for _, c := range []Condition{expected.notReady, expected.erroring} {
		current := statusOf(d.node, c.Type)
		if current == c.Status || current == "" && w.Status == nodewrightv1alpha1.StatusInProgress {
			continue
		}
		d.Conditions = append(d.Conditions, c)
	}
}

func statusOf(node *corev1.Node, conditionType string) corev1.ConditionStatus {
	for i := range node.Status.Conditions {
		if string(node.Status.Conditions[i].Type) == conditionType {
			return node.Status.Conditions[i].Status
		}
	}
	return ""
}
