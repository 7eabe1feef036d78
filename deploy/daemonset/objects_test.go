package daemonset

import (
	"encoding/json"
	"maps"
	"os"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

// with merges over into a copy of under. Lists are replaced, and a nil value removes the field when used as a patch.
func with(over, under object) object {
	merged := maps.Clone(under)
	for k, v := range over {
		inner, isObject := v.(object)
		below, wasObject := merged[k].(object)
		if isObject && wasObject {
			merged[k] = with(inner, below)
		} else {
			merged[k] = v
		}
	}
	return merged
}

func encode(t *testing.T, v any) []byte {
	t.Helper()
	text, err := json.Marshal(v)
	must.NoError(t, err)
	return text
}

// file writes content to a temporary file for kubectl. It avoids t.TempDir, because test names contain commas and
// kubectl splits paths at commas.
func file(t *testing.T, content string) string {
	t.Helper()
	f, err := os.CreateTemp("", "fettle-object-*.json")
	must.NoError(t, err)
	defer f.Close()
	t.Cleanup(func() { _ = os.Remove(f.Name()) })
	_, err = f.WriteString(content)
	must.NoError(t, err)
	return f.Name()
}
