// Package manual reads recipes from the documentation, so that tests run them as they are printed.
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
	root, err := programs.RepoRoot()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, block, _ := strings.Cut(section, "```yaml\n")
	block, _, found := strings.Cut(block, "```")
	if !found {
		t.Fatalf("%s has no YAML under the heading %q", page, heading)
	}
	return block
}
