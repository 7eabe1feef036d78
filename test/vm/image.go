package vm

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/fettle-dev/fettle/test/programs"
)

// sandboxTag is the image of pods' sandboxes in guest/etc/containerd/config.toml.
const sandboxTag = "fettle.dev/pause:dev"

// Program is a Go program of the checkout that becomes an image.
type Program struct {
	Tag     string // of the image, for example fettle.dev/nodeagent:dev
	Package string // for Image: relative to the checkout, for example ./cmd/nodeagent
	Path    string // in the image, for example /usr/bin/nodeagent; the entrypoint
	User    string // user:group by number; empty is root
}

// Image builds a program statically and packs it. It returns the path of the tarball, which lies in dir, for
// Options.Images.
func Image(ctx context.Context, dir string, program Program) (string, error) {
	checkout, err := programs.RepoRoot()
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, program.fileName())
	if err := programs.Go(ctx, checkout, "build", "-o", binary, program.Package); err != nil {
		return "", err
	}
	tarball, err := Pack(ctx, dir, binary, program)
	return tarball, errors.Join(err, os.Remove(binary))
}

// Pack puts a static binary that is built already into an image of its own, as `make image` does. It returns the path
// of the tarball, which lies in dir, for Options.Images.
func Pack(ctx context.Context, dir, binary string, program Program) (string, error) {
	tool, err := programs.Find("tools/image")
	if err != nil {
		return "", err
	}
	tarball := filepath.Join(dir, program.fileName()+".tar")
	return tarball, command(ctx, tool,
		"--output", tarball, "--tag", program.Tag, "--file", binary+"="+program.Path, "--entrypoint", program.Path, "--user", program.User)
}

func (p Program) fileName() string { return strings.NewReplacer("/", "-", ":", "-").Replace(p.Tag) }
