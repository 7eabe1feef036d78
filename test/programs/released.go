package programs

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/fettle-dev/fettle/test/cache"
)

// Released returns a directory with the sources of a commit, and its agent and controller in bin/. They are built once from
// the history of the checkout, and report the commit as their version. The caller must not change the files.
func Released(ctx context.Context, commit string) (string, error) {
	root, err := RepoRoot()
	if err != nil {
		return "", err
	}
	return cache.Get(ctx, "released", commit, func(ctx context.Context, dir string) error {
		archive := filepath.Join(dir, "sources.tar")
		if err := runIn(ctx, root, "git", "archive", "--output="+archive, commit); err != nil {
			return fmt.Errorf("read commit %s (in a shallow clone, run git fetch --unshallow): %w", commit, err)
		}
		if err := runIn(ctx, dir, "tar", "--extract", "--file="+archive); err != nil {
			return err
		}
		if err := os.Remove(archive); err != nil {
			return fmt.Errorf("remove the archive of %s: %w", commit, err)
		}
		return runIn(ctx, dir, "make", "--silent", "VERSION="+commit, "bin/nodeagent", "bin/fettle-step", "bin/controller")
	})
}

// ReleasedPlugin returns the path of a commit's kubectl-fettle. It has its own cache entry, because most users of Released do
// not need it.
func ReleasedPlugin(ctx context.Context, commit string) (string, error) {
	sources, err := Released(ctx, commit)
	if err != nil {
		return "", err
	}
	dir, err := cache.Get(ctx, "released", commit+"-plugin", func(ctx context.Context, dir string) error {
		return Go(ctx, sources, "build", "-buildvcs=false", "-o", dir, "./cmd/kubectl-fettle")
	})
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, "kubectl-fettle"), nil
}

func runIn(ctx context.Context, dir, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Env = WithoutMake(os.Environ())
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
