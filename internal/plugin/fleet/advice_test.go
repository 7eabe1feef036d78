//go:build linux

package fleet

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/probes"
)

var update = flag.Bool("update", false, "regenerate advice.tsv")

func TestAdvicePageIsCurrent(t *testing.T) {
	var want strings.Builder
	for _, kind := range append([]probes.Kind{{Name: "any", Reasons: probes.Common}}, catalogue.Kinds()...) {
		for _, reason := range kind.Reasons {
			fmt.Fprintf(&want, "%s\t%s\t%s\n", kind.Name, reason.Name, reason.Action)
		}
	}
	if *update {
		if err := os.WriteFile("advice.tsv", []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if checkAdvice != want.String() {
		t.Error("advice.tsv is out of date: run 'make generate'")
	}
}
