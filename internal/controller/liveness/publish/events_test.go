package publish

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestEventsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/operations/agent-liveness.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, note := range outageEvents {
		about := "the Node"
		if strings.HasPrefix(note.reason, "Fleet") {
			about = "the FleetPolicy"
		}
		if note == eventAgentOverdue {
			about = "the Host"
		}
		row := fmt.Sprintf("\n| `%s` | %s | %s |\n", note.reason, about, note.description)
		if !strings.Contains(string(page), row) {
			t.Errorf("the page lacks: %s", row)
		}
	}
}
