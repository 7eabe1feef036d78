package controller

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/breaker"
)

func TestRuleDocsLinks(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^)#:]+)[^)]*\)`)
	for _, page := range []string{"guides/readiness-rules.md", "reference/rules.md", "migrate/node-readiness-controller.md"} {
		path := filepath.Join("../../docs", page)
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		links := link.FindAllStringSubmatch(string(text), -1)
		if len(links) == 0 {
			t.Errorf("found no links in %s; the pattern may be out of date", page)
		}
		for _, to := range links {
			if _, err := os.Stat(filepath.Join(filepath.Dir(path), to[1])); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
}

// readPage returns a page of the manual and its YAML examples.
func readPage(t *testing.T, name string) (page string, examples []string) {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?ms)^```yaml\n(.*?)^```").FindAllStringSubmatch(string(text), -1) {
		examples = append(examples, block[1])
	}
	return string(text), examples
}

// TestLivenessPage compares docs/operations/agent-liveness.md with the tables and defaults in the code.
func TestLivenessPage(t *testing.T) {
	page, _ := readPage(t, "operations/agent-liveness.md")
	has := func(t *testing.T, line string) {
		t.Helper()
		if !strings.Contains(page, line) {
			t.Errorf("the page lacks: %s", line)
		}
	}
	t.Run("verdicts", func(t *testing.T) {
		for _, v := range breaker.Verdicts {
			has(t, fmt.Sprintf("\n| `%s` | ", v))
		}
	})
	t.Run("flags", func(t *testing.T) {
		o := DefaultOptions()
		short := func(d time.Duration) string {
			return regexp.MustCompile(`([hm])0[ms](0s)?$`).ReplaceAllString(d.String(), "$1")
		}
		has(t, fmt.Sprintf("| `--host-lifecycle-grace-period` | `%s` |", short(o.HostLifecycleGracePeriod)))
		has(t, fmt.Sprintf("| `--host-startup-grace-period` | `%s` |", short(o.HostStartupGracePeriod)))
	})
}
