package helm

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// ChartAt returns the path of the chart of a commit, as an archive.
func (c *Client) ChartAt(t testing.TB, commit string) string {
	t.Helper()
	archive := filepath.Join(t.TempDir(), "fettle.tgz")
	git(t, "archive", "--prefix=fettle/", "--output="+archive, commit+":deploy/chart")
	return archive
}

// FileAt returns the content of a file in the chart of a commit.
func FileAt(t testing.TB, commit, name string) string {
	t.Helper()
	return git(t, "show", commit+":deploy/chart/"+name)
}

func git(t testing.TB, args ...string) string {
	t.Helper()
	root, err := programs.RepoRoot()
	must.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), "git", args...)
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("git %v (in a shallow clone, run git fetch --unshallow): %v\n%s", args, err, out)
	}
	return string(out)
}
