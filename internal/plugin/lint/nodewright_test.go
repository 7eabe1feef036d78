package lint

import (
	"fmt"
	"strings"
	"testing"
)

func TestNotesAConfigMapWithoutAnInterrupt(t *testing.T) {
	const manifest = `apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: tune}
spec:
  nodeSelectors: {matchLabels: {pool: a}}
  interruptionBudget: {count: 1}
  podNonInterruptConfig: {timeout: 48h, onTimeout: Drain}
  packages:
    tune:
      image: registry.example.com/tune
      version: 1.0.0
      interrupt: {type: reboot}
      configMap: {a.conf: "1", b.txt: "2"}
      configInterrupts: {%s}
`
	for interrupts, want := range map[string]string{
		``:                         "an edit of a.conf, b.txt causes no interrupt",
		`"*.conf": {type: reboot}`: "an edit of b.txt causes no interrupt",
		`"*": {type: reboot}`:      "",
	} {
		r := check(t, fmt.Sprintf(manifest, interrupts))
		notes := strings.Join(r.Notes, "\n")
		if len(r.Errors)+len(r.Warnings) > 0 || !strings.Contains(notes, want) || (notes == "") != (want == "") {
			t.Errorf("with {%s}: got %q, %q and %q", interrupts, r.Errors, r.Warnings, notes)
		}
	}
}
