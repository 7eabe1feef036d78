// Package builtin gives the controller and the plugin the table of reasons of the built-in checks, and with it the meaning of a
// reported check. They must not link the checks, so `make generate` copies the table into this package. It does no I/O.
package builtin

import (
	_ "embed" // for encoded
	"encoding/json"
	"strings"
	"sync"

	"github.com/fettle-dev/fettle/internal/reasons"
)

// encoded has a row for each kind, followed by a row for each of its reasons.
//
//go:embed table.jsonl
var encoded string

type row struct {
	Kind *Kind `json:"kind,omitempty"`
	reasons.Reason
}

// Kind is a kind of check. Its fields are those of probes.Kind. The one without a name has the reasons of every check.
type Kind struct {
	Name        string        `json:"name"`
	Condition   string        `json:"condition,omitempty"`
	Template    bool          `json:"template,omitempty"`
	Replaceable bool          `json:"replaceable,omitempty"`
	Reasons     reasons.Table `json:"-"`
}

// Kinds returns all kinds of checks. The caller must not modify them.
var Kinds = sync.OnceValue(func() (kinds []Kind) {
	for line := range strings.Lines(encoded) {
		var r row
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			panic("builtin: " + err.Error()) // cannot happen: a test generates the file
		}
		if r.Kind != nil {
			kinds = append(kinds, *r.Kind)
			continue
		}
		last := &kinds[len(kinds)-1]
		last.Reasons = append(last.Reasons, r.Reason)
	}
	return kinds
})

// declaration is a reason and the first kind that has it.
type declaration struct {
	reason reasons.Reason
	kind   Kind
}

var declarations = sync.OnceValue(func() map[string]declaration {
	byName := map[string]declaration{}
	for _, kind := range Kinds() {
		for _, r := range kind.Reasons {
			if _, known := byName[r.Name]; !known {
				byName[r.Name] = declaration{r, kind}
			}
		}
	}
	return byName
})

// Reason returns a reason without its description, or the zero value if no check declares it. Only Closes can differ
// between checks.
func Reason(name string) reasons.Reason { return declarations()[name].reason }
