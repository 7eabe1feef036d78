package statefile_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// All concurrent writes to a file succeed, and the file ends up with the complete content of one of them.
func TestConcurrentWrites(t *testing.T) {
	tier.Integration(t)
	const writers, times = 8, 25
	for name, write := range map[string]func(path, content string) error{
		"Write":          func(path, content string) error { return statefile.Write(path, 1, note{content}) },
		"WriteForBoot":   func(path, content string) error { return statefile.WriteForBoot(path, 1, note{content}) },
		"Replace":        func(path, content string) error { return statefile.Replace(path, []byte(content), 0o644) },
		"ReplaceForBoot": func(path, content string) error { return statefile.ReplaceForBoot(path, []byte(content), 0o644) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "START")
			var all sync.WaitGroup
			for w := range writers {
				all.Go(func() {
					for range times {
						if err := write(path, strings.Repeat(fmt.Sprint(w), 1000*(w+1))); err != nil {
							t.Error(err)
							return
						}
					}
				})
			}
			all.Wait()
			content, err := os.ReadFile(path)
			must.NoError(t, err)
			whole := false
			for w := range writers {
				whole = whole || strings.Count(string(content), fmt.Sprint(w)) >= 1000*(w+1)
			}
			if !whole {
				t.Errorf("got %.40q (%d bytes), want the complete content of one writer", content, len(content))
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
				t.Errorf("got entries %v, %v; want only the file", left, err)
			}
		})
	}
}
