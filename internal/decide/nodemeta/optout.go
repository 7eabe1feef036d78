package nodemeta

import (
	"encoding/json"
	"maps"

	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/racks"
)

// These annotations have the opt-out labels and annotations that Fettle has set, with their earlier values.
const (
	OptOutRecord           = "fettle.dev/opt-out-labels"
	OptOutAnnotationRecord = "fettle.dev/opt-out-annotations"
)

// autoscalerOptOuts keep Karpenter and cluster-autoscaler from removing a node because a drain has emptied it.
var autoscalerOptOuts = map[string]string{
	"karpenter.sh/do-not-disrupt":                          annotationTrue,
	"cluster-autoscaler.kubernetes.io/scale-down-disabled": annotationTrue,
}

// IsNeighbourAnnotation reports whether Fettle changes this annotation of another controller.
func IsNeighbourAnnotation(key string) bool {
	return autoscalerOptOuts[key] != "" || key == SlurmReasonAnnotation || key == FoundCordonedAnnotation
}

// optOut is an entry of a record. Was is nil if the node did not have the key.
type optOut struct {
	Set string  `json:"set"`
	Was *string `json:"was,omitempty"`
}

// setOptOuts sets the opt-out labels and annotations during a disruption, and restores them afterwards.
func (d *decisionBuilder) setOptOuts(w *Disruption) {
	labels := map[string]string{}
	annotations := map[string]string{}
	if w.Active {
		maps.Copy(labels, w.Labels)
	}
	if w.Active || d.decidedAnnotation(racks.CordonAnnotation) == string(racks.InProgress) {
		maps.Copy(annotations, autoscalerOptOuts)
	}
	d.skipDriverUpgrade(w, labels)
	if reason := d.slurmReason(w); reason != "" {
		annotations[SlurmReasonAnnotation] = reason
	}
	if len(labels) > 0 || d.node.Annotations[OptOutRecord] != "" { // spare other nodes the unpacking
		d.override(OptOutRecord, &d.Labels, nodelabels.Set(d.node.Labels).Unpack(), labels)
	}
	d.override(OptOutAnnotationRecord, &d.Annotations, d.node.Annotations, annotations)
}

// readOptOuts returns a record. A malformed one restores nothing.
func (d *decisionBuilder) readOptOuts(recordKey string) (record map[string]optOut) {
	_ = json.Unmarshal([]byte(d.node.Annotations[recordKey]), &record)
	return record
}

// override sets each wanted key. It updates and restores only keys that it has changed and that no one has changed since.
func (d *decisionBuilder) override(recordKey string, changes *map[string]*string, has, wanted map[string]string) {
	stored := d.node.Annotations[recordKey]
	if len(wanted) == 0 && stored == "" {
		return
	}
	previous := d.readOptOuts(recordKey)
	record := map[string]optOut{}
	maps.Copy(record, previous)
	for key, entry := range previous {
		if _, stays := wanted[key]; stays {
			continue
		}
		if delete(record, key); has[key] == entry.Set {
			if *changes == nil {
				*changes = map[string]*string{}
			}
			(*changes)[key] = entry.Was
		}
	}
	for key, value := range wanted {
		was, had := has[key]
		entry, recorded := record[key]
		if recorded && was != entry.Set || was == value {
			continue
		}
		entry.Set = value
		if had && !recorded {
			entry.Was = &was
		}
		record[key] = entry
		setChange(changes, has, key, value)
	}
	text, err := json.Marshal(record)
	if err != nil || len(record) == 0 { // strings can always be marshalled
		text = nil
	}
	d.annotate(recordKey, string(text))
}
