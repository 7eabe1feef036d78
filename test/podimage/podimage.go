// Package podimage builds images of Go programs from this repository, for the pods of nodes that cannot reach a public registry.
package podimage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/fettle-dev/fettle/test/programs"
)

// Program describes a Go binary and the image to build for it.
type Program struct {
	Tag     string // image tag, for example fettle.dev/nodeagent:dev
	Package string // relative to the checkout, for example ./cmd/nodeagent
	Path    string // entrypoint path in the image, for example /usr/bin/nodeagent
}

// Sandbox returns the program that holds the namespaces of a pod.
func Sandbox(tag string) Program {
	return Program{Tag: tag, Package: "./test/podimage/pause", Path: "/pause"}
}

// Build builds a static binary and packs it into an image tarball in dir, as `make image` does. It returns the tarball's path.
func Build(ctx context.Context, dir string, program Program) (string, error) {
	checkout, err := programs.RepoRoot()
	if err != nil {
		return "", err
	}
	tool, err := programs.Find("tools/image")
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, strings.NewReplacer("/", "-", ":", "-").Replace(program.Tag))
	if err := programs.Go(ctx, checkout, "build", "-o", binary, program.Package); err != nil {
		return "", err
	}
	tarball := binary + ".tar"
	pack := exec.CommandContext(ctx, tool, "--output", tarball, "--tag", program.Tag, "--file", binary+"="+program.Path, "--entrypoint", program.Path)
	out, err := pack.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("pack image %s: %w\n%s", program.Tag, err, out)
	}
	return tarball, errors.Join(err, os.Remove(binary))
}
