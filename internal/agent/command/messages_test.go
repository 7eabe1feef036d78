package command

import (
	"os"
	"strings"
	"testing"
)

// Script authors need the docs to state the exit status of a degraded host.
func TestDocsMatchExitStatusesInHelp(t *testing.T) {
	const degraded = "healthy or degraded"
	for page, command := range map[string]string{"README.md": "check", "docs/install/standalone.md": "status"} {
		text, err := os.ReadFile("../../../" + page)
		if err != nil {
			t.Fatal(err)
		}
		help, _, _ := run(t, command, "--help")
		for where, content := range map[string]string{page: string(text), command + " --help": help} {
			if !strings.Contains(strings.Join(strings.Fields(content), " "), "healthy") || !strings.Contains(content, degraded) {
				t.Errorf("%s does not contain %q", where, degraded)
			}
		}
	}
}
