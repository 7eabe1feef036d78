package bundle

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

const redacted = "[redacted]"

// minValue is the length from which a removed value is also searched for in free text. Shorter ones, such as "true" or "1",
// would match everywhere.
const minValue = 8

// credentials match text that looks like a secret. The first group stays.
var credentials = []*regexp.Regexp{
	regexp.MustCompile(`()-----BEGIN [A-Z ]*PRIVATE KEY-----(?s:.*?)(?:-----END [A-Z ]*PRIVATE KEY-----|$)`),
	regexp.MustCompile(`()eyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*`),
	regexp.MustCompile(`(://)[^/\s:@]*:[^/\s@]+@`),
	regexp.MustCompile(`((?:Bearer|Basic|bearer) )[\w.~+/=-]{8,}`),
	regexp.MustCompile(`(?i)((?:password|passwd|secret|token|credentials?|(?:api|access|private)[-_]?key)\\?"?(?:=|":\s?)\\?"?)[^\s"\\&]+`),
	regexp.MustCompile(`(?i)((?:password|passwd|api[-_]?key): )\S+`),
}

// ownAnnotations are the prefixes of the annotations that are kept. Others, such as kubectl's copy of the last applied
// manifest, can contain anything.
var ownAnnotations = []string{"fettle.dev/", "nodewright.nvidia.com/", "skyhook.nvidia.com/", "readiness.k8s.io/"}

// recordAnnotations have copies of a status, with its messages and its evidence.
var recordAnnotations = []string{fettlev1alpha1.RecordAnnotation, fettlev1alpha1.MaintenanceRecordsAnnotation, fettlev1alpha1.HaltRecordAnnotation}

// pathVariables are the variables of the agent's pod whose values are kept, because its log names these paths.
var pathVariables = []any{"FETTLE_HOST_ROOT", "FETTLE_STATE_DIR", "DBUS_SYSTEM_BUS_ADDRESS"}

// redactor removes values that can be secret. It remembers them, because a step or an error can repeat them.
type redactor struct {
	values map[string]bool
	// replacer replaces the values. It is nil if one was added since it was built.
	replacer *strings.Replacer
}

// hide remembers a value and each of its lines, and returns what replaces it.
func (r *redactor) hide(value any) string {
	text, _ := value.(string)
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); len(line) >= minValue && !r.values[line] {
			if r.values == nil {
				r.values = map[string]bool{}
			}
			r.values[line], r.replacer = true, nil
		}
	}
	return redacted
}

// text removes the remembered values and all that looks like a credential.
func (r *redactor) text(s string) string {
	if r.replacer == nil {
		var pairs []string
		for _, value := range slices.SortedFunc(maps.Keys(r.values), func(a, b string) int { return len(b) - len(a) }) {
			pairs = append(pairs, value, redacted)
		}
		r.replacer = strings.NewReplacer(pairs...)
	}
	s = r.replacer.Replace(s)
	for _, pattern := range credentials {
		s = pattern.ReplaceAllString(s, "${1}"+redacted)
	}
	return s
}

// fields removes the secret fields of a decoded API object, and those that only take room.
func (r *redactor) fields(value any) {
	walk(value, func(parent map[string]any, key string) {
		children, _ := parent[key].(map[string]any)
		switch key {
		case "managedFields", "images":
			if _, isList := parent[key].([]any); isList {
				delete(parent, key)
			}
		case "configMap", "sealed":
			if key == "configMap" && parent["version"] == nil { // a volume, not a package
				return
			}
			for name := range children {
				children[name] = r.hide(children[name])
			}
		case "maintenance": // the configMap of a step, in a HostWork
			files, _ := children["config"].(map[string]any)
			for name := range files {
				files[name] = r.hide(files[name])
			}
		case "annotations":
			for name := range children {
				if !slices.ContainsFunc(ownAnnotations, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
					children[name] = redacted
				}
			}
		case "env", "httpHeaders":
			variables, _ := parent[key].([]any)
			for _, v := range variables {
				if variable, _ := v.(map[string]any); variable["value"] != nil && !slices.Contains(pathVariables, variable["name"]) {
					variable["value"] = r.hide(variable["value"])
				}
			}
		}
	})
}

// messages applies text to the free text of a decoded API object.
func (r *redactor) messages(value any) {
	walk(value, func(parent map[string]any, key string) {
		switch content := parent[key].(type) {
		case string:
			if key == "message" || key == "note" || key == "summary" || key == "reason" || key == "unavailable" || key == fleet.NoteAnnotation {
				parent[key] = r.text(content)
			}
			if slices.Contains(recordAnnotations, key) {
				parent[key] = r.record(content)
			}
		case []any:
			for i := 0; i < len(content) && (key == "args" || key == "command" || key == "kernelLog"); i++ {
				if word, is := content[i].(string); is {
					content[i] = r.text(word)
				}
			}
		}
	})
}

// record applies messages to the JSON of one of recordAnnotations.
func (r *redactor) record(encoded string) string {
	var decoded any
	if json.Unmarshal([]byte(encoded), &decoded) != nil {
		return r.text(encoded)
	}
	r.messages(decoded)
	return record.Encode(decoded)
}

// walk calls visit for each key of each map in a decoded value, parents first.
func walk(value any, visit func(parent map[string]any, key string)) {
	switch v := value.(type) {
	case map[string]any:
		for key := range v {
			visit(v, key)
			walk(v[key], visit)
		}
	case []any:
		for _, item := range v {
			walk(item, visit)
		}
	}
}
