package reload

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/must"
)

func TestFailedSaveIsRetried(t *testing.T) {
	path, state := filepath.Join(t.TempDir(), "nodeagent.yaml"), filepath.Join(t.TempDir(), "state")
	put(t, path, level("warn"))
	r := start(t, path, state)
	r.pollInterval = 20 * time.Millisecond
	r.run().reloadAndWait()
	must.NoError(t, os.Mkdir(state, 0o700))
	r.awaitReload("the file is saved", func() bool { return string(loadLastGood(state, path)) == level("warn") })
}

// No inotify event arrives when a disk recovers or file descriptors become available. A write through a hard link in
// another directory simulates that.
func TestFailedReadIsRetried(t *testing.T) {
	path, other := filepath.Join(t.TempDir(), "nodeagent.yaml"), filepath.Join(t.TempDir(), "other")
	put(t, path, level("warn"))
	must.NoError(t, os.Link(path, other))
	r := start(t, path, t.TempDir())
	r.pollInterval = 20 * time.Millisecond
	must.NoError(t, os.Truncate(other, 1<<30))
	r.run().awaitError("larger than")
	put(t, other, level("debug"))
	r.awaitLevel("debug")
}
