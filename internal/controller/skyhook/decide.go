package skyhook

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// Reasons of the condition Imported and of events. They are part of the API, and docs/migrate/skyhook.md lists them.
const (
	reasonImported     = "Imported"
	reasonWaiting      = "ImportWaiting"
	reasonRejected     = "ImportRejected"
	reasonEditRejected = "EditRejected"
	reasonSuperseded   = "Superseded"
	reasonNameTaken    = "NameTaken"
	reasonDeleted      = "NodeWrightDeleted"
	// reasonReleased is used only in events.
	reasonReleased = "NotUninstalled"
)

// outcome is the state of the import of one source.
type outcome struct {
	reason, message string
	// inSync is true if the target has the spec of the source.
	inSync bool
}

// hadTarget reports whether a source with this reason has or had a target.
func hadTarget(reason string) bool {
	return reason != "" && reason != reasonWaiting && reason != reasonRejected
}

// recordAnnotation marks a target that the import created. Its value is a record.
const recordAnnotation = "fettle.dev/imported"

// record describes the last import into a target, so that changes of the source and of the target can be distinguished.
type record struct {
	// Spec is a hash of the source's spec.
	Spec string `json:"spec"`
	// Generation is the generation of the target with that spec. A higher one means that a user has edited the target.
	Generation int64 `json:"generation"`
	// Annotations is the result of annotationsOf.
	Annotations map[string]string `json:"annotations,omitempty"`
}

// readRecord returns the record of a target, and whether the import created it.
func readRecord(target *unstructured.Unstructured) (r record, ours bool) {
	all := target.GetAnnotations()
	ours = all[nodewrightv1alpha1.MirroredFromAnnotation] == target.GetName() && json.Unmarshal([]byte(all[recordAnnotation]), &r) == nil
	return r, ours
}

// content is what the import writes to a target.
type content struct {
	// annotations are all annotations of the target.
	annotations map[string]string
	// spec is nil if it stays unchanged.
	spec map[string]any
}

// decision is the next step in the import of one source.
type decision struct {
	// outcome applies if the write succeeds.
	outcome
	// write is nil if the target needs no change.
	write *content
	// stop is what to write if write is rejected: a pause or disable must not depend on an edit. It may be nil.
	stop *content
}

// decide compares a source with its target, which is nil if it does not exist.
func decide(k kind, source, target *unstructured.Unstructured) decision {
	name, previous := k.targetKind+" "+source.GetName(), importReason(source)
	switch {
	case hadTarget(previous) && (target == nil || target.GetDeletionTimestamp() != nil):
		// Importing it again would reinstall the packages that the deletion uninstalls.
		return decision{reason: reasonDeleted, message: name + " was deleted, so this Skyhook has no effect; delete it, and create it again to repeat the import"}
	case target == nil:
		return decideCreate(k, source)
	case target.GetDeletionTimestamp() != nil:
		return decision{reason: reasonWaiting, message: "an earlier " + name + " is being deleted"}
	}
	same := reflect.DeepEqual(specOf(source), specOf(target))
	if last, ours := readRecord(target); ours && previous != reasonDeleted && previous != reasonNameTaken {
		return decideUpdate(k, source, target, last, same)
	}
	return decision{reason: reasonNameTaken, inSync: same, message: name +
		" was not created by Fettle's import and is left unchanged; the spec and the annotations of this legacy object have no effect, so delete it"}
}

func imported(k kind, name string) outcome {
	return outcome{reason: reasonImported, inSync: true, message: fmt.Sprintf("imported; see kubectl describe %s %s", k.target.GroupResource(), name)}
}

func decideCreate(k kind, source *unstructured.Unstructured) decision {
	spec := specOf(source)
	next := record{Spec: hash(spec), Generation: 1, Annotations: annotationsOf(source)}
	annotations := mergeAnnotations(map[string]string{nodewrightv1alpha1.MirroredFromAnnotation: source.GetName()}, record{}, next)
	d := decision{outcome: imported(k, source.GetName()), write: &content{annotations: annotations, spec: spec}}
	if isHalted(source) { // the batch state is not imported, so the rollout would continue
		annotations[nodewrightv1alpha1.PauseAnnotation] = annotationTrue
		d.message += "; the NodeWright is paused because the Skyhook's rollout was halted"
	}
	return d
}

// decideUpdate passes on the changes of a source since the last import. same is true if both objects have the same spec.
func decideUpdate(k kind, source, target *unstructured.Unstructured, last record, same bool) decision {
	spec, current := specOf(source), target.GetAnnotations()
	next := record{Spec: hash(spec), Generation: target.GetGeneration(), Annotations: annotationsOf(source)}
	d := decision{outcome: imported(k, source.GetName())}
	switch {
	case !same && target.GetGeneration() > last.Generation:
		next.Spec, next.Generation, spec = last.Spec, last.Generation, nil
		d.outcome = outcome{reason: reasonSuperseded, message: fmt.Sprintf(
			"%s %s was edited after the import, so the spec of this legacy object has no effect; delete it", k.targetKind, source.GetName())}
	case same || next.Spec == last.Spec:
		spec = nil
	default:
		next.Generation++ // if only defaults differ, the generation stays and the next pass corrects the record
	}
	if annotations := mergeAnnotations(current, last, next); spec != nil || !maps.Equal(annotations, current) {
		d.write = &content{annotations: annotations, spec: spec}
	}
	stopped := record{Spec: last.Spec, Generation: last.Generation, Annotations: map[string]string{}}
	maps.Copy(stopped.Annotations, last.Annotations)
	for _, key := range []string{nodewrightv1alpha1.PauseAnnotation, nodewrightv1alpha1.DisableAnnotation} {
		if next.Annotations[key] == annotationTrue {
			stopped.Annotations[key] = annotationTrue
		}
	}
	if spec != nil && !maps.Equal(stopped.Annotations, last.Annotations) {
		d.stop = &content{annotations: mergeAnnotations(current, last, stopped)}
	}
	return d
}

// mergeAnnotations returns a target's annotations with the new record and with the changes between the two records. A user's change
// of an annotation on the target therefore stays until the same annotation changes on the source.
func mergeAnnotations(current map[string]string, last, next record) map[string]string {
	merged := maps.Clone(current)
	for key := range last.Annotations {
		if next.Annotations[key] == "" {
			delete(merged, key)
		}
	}
	for key, value := range next.Annotations {
		if last.Annotations[key] != value {
			merged[key] = value
		}
	}
	merged[recordAnnotation] = string(mustMarshal(next))
	return merged
}

func hash(spec map[string]any) string {
	sum := sha256.Sum256(mustMarshal(spec))
	return hex.EncodeToString(sum[:12])
}

func mustMarshal(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // all values were decoded from JSON or are plain structs
	}
	return text
}
