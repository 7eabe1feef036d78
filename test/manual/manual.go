// Package manual reads recipes from the documentation, so that tests run them as they are printed, and keeps generated files
// up to date. It defines the flag -update, which `make generate` sets.
package manual

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/programs"
)

// YAML returns the first YAML block of a section. page is relative to the repository.
func YAML(t testing.TB, page, heading string) string {
	t.Helper()
	_, block, _ := strings.Cut(section(t, page, heading), "```yaml\n")
	block, _, found := strings.Cut(block, "```")
	if !found {
		t.Fatalf("%s has no YAML under the heading %q", page, heading)
	}
	return block
}

// YAMLWithKey returns the YAML block of a section that starts with a key.
func YAMLWithKey(t testing.TB, page, heading, key string) string {
	t.Helper()
	_, block, _ := strings.Cut(section(t, page, heading), "```yaml\n"+key+":")
	block, _, found := strings.Cut(block, "```")
	if !found {
		t.Fatalf("%s has no YAML that starts with %s under the heading %q", page, key, heading)
	}
	return key + ":" + block
}

// Commands returns the indented command lines of a section, with continued lines joined.
func Commands(t testing.TB, page, heading string) []string {
	t.Helper()
	var commands []string
	for line := range strings.Lines(strings.ReplaceAll(section(t, page, heading), "\\\n", "")) {
		if strings.HasPrefix(line, "    ") {
			commands = append(commands, strings.TrimSpace(line))
		}
	}
	if len(commands) == 0 {
		t.Fatalf("%s has no commands under the heading %q", page, heading)
	}
	return commands
}

func section(t testing.TB, page, heading string) string {
	t.Helper()
	root, err := programs.RepoRoot()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	_, body, _ := strings.Cut(string(text), "# "+heading+"\n")
	body, _, _ = strings.Cut(body, "\n## ")
	return body
}
