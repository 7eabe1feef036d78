package repair

import (
	"encoding/json"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Annotation is a change of a Maintenance's metadata. An empty Value removes the key.
type Annotation struct {
	Maintenance *fettlev1alpha1.Maintenance
	Key, Value  string
}

// decode reads an annotation that has JSON, and reports whether it is valid.
func decode[T any](m *fettlev1alpha1.Maintenance, key string) (none T, found bool) {
	stored := m.Annotations[key]
	if stored == "" { // before value is allocated, because each pass reads the whole history
		return none, false
	}
	var value T
	err := json.Unmarshal([]byte(stored), &value)
	return value, err == nil
}
