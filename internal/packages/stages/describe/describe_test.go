package describe_test

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/stages/describe"
)

func page(t *testing.T) string {
	t.Helper()
	var b strings.Builder
	if err := describe.Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestPageListsRequiredStageOrders(t *testing.T) {
	got := page(t)
	for _, want := range []string{
		"| a package without an interrupt | apply → config |",
		"| a package with an interrupt | apply → config → interrupt → post-interrupt |",
		"| a higher version | upgrade → config → interrupt → post-interrupt |",
		"| a new value for any other key | config |",
		"| uninstall of a package with an interrupt | uninstall → uninstall-interrupt |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page does not contain %s\n%s", want, got)
		}
	}
}

func TestEveryRowHasAllColumns(t *testing.T) {
	columns := 0
	for line := range strings.SplitSeq(page(t), "\n") {
		switch {
		case !strings.HasPrefix(line, "|"):
			columns = 0
		case columns == 0:
			columns = strings.Count(line, "|")
		case strings.Count(line, "|") != columns:
			t.Errorf("row has the wrong number of columns, want %d: %s", columns-1, line)
		}
	}
}
