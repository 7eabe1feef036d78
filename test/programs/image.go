package programs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Image describes the image of a Go program, for the pods of nodes that cannot reach a public registry.
type Image struct {
	Tag     string // image tag, for example fettle.dev/nodeagent:dev
	Package string // relative to the checkout, for example ./cmd/nodeagent
	Path    string // entrypoint path in the image, for example /usr/bin/nodeagent
}

// SandboxImage returns the image that holds the namespaces of a pod.
func SandboxImage(tag string) Image {
	return Image{Tag: tag, Package: "./test/cmd/pause", Path: "/pause"}
}

// BuildImage builds a static binary and packs it into an image tarball in dir, as `make image` does. It returns the tarball's path.
func BuildImage(ctx context.Context, dir string, image Image) (string, error) {
	checkout, err := RepoRoot()
	if err != nil {
		return "", err
	}
	tool, err := Find("tools/image")
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, strings.NewReplacer("/", "-", ":", "-").Replace(image.Tag))
	if err := Go(ctx, checkout, "build", "-o", binary, image.Package); err != nil {
		return "", err
	}
	tarball := binary + ".tar"
	pack := exec.CommandContext(ctx, tool, "--output", tarball, "--tag", image.Tag, "--file", binary+"="+image.Path, "--entrypoint", image.Path)
	out, err := pack.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("pack image %s: %w\n%s", image.Tag, err, out)
	}
	return tarball, errors.Join(err, os.Remove(binary))
}
