package authoring

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/imagebuild"
	"github.com/fettle-dev/fettle/internal/packages/artifact"
	"github.com/fettle-dev/fettle/internal/packages/format"
)

// ManifestFile is the NodeWright manifest at the top of a package directory.
const ManifestFile = "nodewright.yaml"

// leftOut are the names at the top of a directory that are not part of the package. The manifest may hold secrets and
// the package's own digest.
var leftOut = []string{ManifestFile, ".git"}

// architecture is fixed, so that the digest does not depend on the build host. The agent compares architectures only in
// an index, so the image runs on every node.
const architecture = "amd64"

// checkDirectory returns an error if dir is clearly not meant as a package, so that no tool reads an unrelated tree.
func checkDirectory(dir string) error {
	if info, err := os.Stat(dir); err != nil {
		return err
	} else if !info.IsDir() {
		return fmt.Errorf("%s is not a directory", dir)
	}
	for _, name := range []string{format.ConfigFile, format.StepDir} {
		if _, err := os.Lstat(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	hint := "to create a package, run: nodeagent package init DIRECTORY"
	if below, _ := fs.Glob(os.DirFS(dir), "*/"+format.StepDir); len(below) == 1 { // the pattern is valid
		hint = fmt.Sprintf("did you mean %s?", filepath.Join(dir, filepath.Dir(below[0])))
	}
	return fmt.Errorf("%s is not a package directory: it has no %s; %s", dir, format.ConfigFile, hint)
}

// readConfig returns the content of config.json. As on a node, a link cannot leave the package.
func readConfig(dir string) ([]byte, error) {
	root, err := hostfs.Open(dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }() // only read from
	return root.ReadFile("/" + format.ConfigFile)
}

// BuildOptions select the form of a built package.
type BuildOptions struct {
	// Artifact selects an OCI artifact instead of a container image.
	Artifact bool
	// Uninstall is the artifact's declaration. Empty means artifact.Supported if the package has uninstall steps.
	Uninstall string
	// ScratchDir holds the layer until Close. Empty means the system's temporary directory.
	ScratchDir string
}

// Built is a package image or artifact.
type Built struct {
	v1.Image
	Config *format.Package
	// ContentID identifies the names, contents and modes of the files. Unlike the digest, it does not depend on the
	// version of the compressor.
	ContentID string

	layer *imagebuild.Layer
}

// Close frees the temporary file.
func (b *Built) Close() { b.layer.Close() }

// Build builds the package in dir. The caller must Close the result.
func Build(ctx context.Context, dir string, o BuildOptions) (*Built, error) {
	if err := checkDirectory(dir); err != nil {
		return nil, err
	}
	config, err := readConfig(dir)
	if err != nil {
		return nil, fmt.Errorf("read package %s: %w", dir, err)
	}
	b := &Built{}
	if b.Config, err = format.Parse(filepath.Join(dir, format.ConfigFile), config); err != nil {
		return nil, err
	}
	target, mediaType := format.ImageDir, types.DockerLayer
	if o.Artifact {
		target, mediaType = "/", artifact.PayloadType
	}
	entries, err := imagebuild.Tree(dir, target, leftOut...)
	if err != nil {
		return nil, err
	}
	if b.layer, err = imagebuild.NewLayer(ctx, entries, mediaType, o.ScratchDir); err != nil {
		return nil, err
	}
	id, _ := b.layer.DiffID() // never fails
	b.ContentID = id.Hex
	if o.Artifact {
		b.Image, err = b.asArtifact(dir, config, o.Uninstall)
	} else {
		b.Image, err = imagebuild.Image(b.layer, imagebuild.Config{Architecture: architecture})
	}
	if err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

func (b *Built) asArtifact(dir string, config []byte, uninstall string) (v1.Image, error) {
	file := filepath.Join(dir, format.ConfigFile)
	if _, err := os.Readlink(file); err == nil {
		return nil, fmt.Errorf("%s is a link, which an artifact does not allow; replace it with a copy", file)
	}
	if uninstall == "" {
		if uninstall = artifact.Supported; len(b.Config.Steps[format.Uninstall]) == 0 {
			uninstall = artifact.Unsupported
		}
	}
	metadata, err := artifact.EncodeMetadata(uninstall, config)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return imagebuild.Artifact(b.layer, artifact.Type, artifact.MetadataType, metadata)
}

// Contains reports whether the existing directory other is dir or is below it.
func Contains(dir, other string) bool {
	outer, err := os.Stat(dir)
	if err != nil {
		return false
	}
	var previous fs.FileInfo
	for ; ; other += "/.." { // the kernel resolves the links
		info, err := os.Stat(other)
		if err != nil || previous != nil && os.SameFile(info, previous) {
			return false
		}
		if os.SameFile(info, outer) {
			return true
		}
		previous = info
	}
}
