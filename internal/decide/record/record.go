// Package record encodes the progress of a request for an annotation, because backups keep metadata and lose the status and the
// UID. It knows no kind of request and does no I/O.
package record

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/text"
)

// Retention is how long after its deletion a request with the same name and content counts as the same one.
const Retention = time.Hour

// Record is the progress of a request whose status has the type S. Later releases must be able to read it.
type Record[S any] struct {
	// Key identifies the request by its name and content.
	Key string `json:"key"`
	// UID and Created are those of the first object that had the request.
	UID     types.UID   `json:"uid"`
	Created metav1.Time `json:"created"`
	Status  S           `json:"status"`
}

// Key returns a hash of the values that identify a request.
func Key(values ...any) string {
	sum := sha256.Sum256([]byte(Encode(values)))
	return hex.EncodeToString(sum[:12])
}

// Encode returns the value of an annotation.
func Encode(value any) string {
	encoded, _ := json.Marshal(value) // records consist of API types, which always encode
	return string(encoded)
}

// Of returns the record in an object's annotation. If that is missing, malformed or has another key, it returns a new record
// without a status.
func Of[S any](o metav1.Object, key string) (_ Record[S], stored bool) {
	var r Record[S]
	if err := json.Unmarshal([]byte(o.GetAnnotations()[fettlev1alpha1.RecordAnnotation]), &r); err == nil && r.Key == key {
		return r, true
	}
	return New[S](o, key), false
}

// New returns the record of an object that is the first with its request.
func New[S any](o metav1.Object, key string) Record[S] {
	return Record[S]{Key: key, UID: o.GetUID(), Created: o.GetCreationTimestamp()}
}

// NotRepeated adds to the message of a finished request that its recreation had no effect.
func NotRepeated(message string) string {
	const note = "; the request was recreated and did not run again; to repeat it, use another name"
	const maxMessage = 1024 // the limit of the CRDs
	return text.Truncate(strings.TrimSuffix(message, note), maxMessage-len(note)) + note
}
