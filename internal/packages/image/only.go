package image

import (
	"fmt"
	"io"
	"os"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// Content is a v1.Image or a v1.ImageIndex.
type Content interface {
	RawManifest() ([]byte, error)
	Digest() (v1.Hash, error)
}

// OnlyInFile returns the single image, artifact or index in a file that FromFile can read. tag is the tag under which it
// is stored, or "".
func OnlyInFile(path string) (content Content, tag string, err error) {
	var name string
	files, err := openLayout(path)
	switch {
	case err != nil:
	case files != nil:
		content, name, err = onlyInLayout(files)
	default:
		content, name, err = onlyInArchive(path)
	}
	if err != nil {
		return nil, "", fmt.Errorf("read %s: %w", path, err)
	}
	// The name is a tag or a full reference.
	if tag = name[strings.LastIndex(name, ":")+1:]; strings.Contains(tag, "/") || strings.Contains(name, "@") {
		tag = ""
	}
	return content, tag, nil
}

func notOne(count int) error { return fmt.Errorf("it has %d images, but must have exactly one", count) }

func onlyInLayout(files layoutFiles) (content Content, name string, err error) {
	index, err := files.index()
	if err != nil {
		return nil, "", err
	}
	listed, err := index.IndexManifest()
	if err != nil {
		return nil, "", err
	}
	if len(listed.Manifests) != 1 {
		return nil, "", notOne(len(listed.Manifests))
	}
	d := listed.Manifests[0]
	child, err := index.child(d.Digest)
	if err != nil {
		return nil, "", err
	}
	if _, err := classify(child.raw, d.MediaType); err != nil {
		return nil, "", err
	}
	if content = child; !d.MediaType.IsIndex() {
		content, err = index.Image(d.Digest)
	}
	return content, d.Annotations[refName], err
}

func onlyInArchive(path string) (content Content, name string, err error) {
	listed, err := tarball.LoadManifest(func() (io.ReadCloser, error) { return os.Open(path) })
	if err != nil {
		return nil, "", fmt.Errorf("not an image archive: %w", err)
	}
	if len(listed) != 1 {
		return nil, "", notOne(len(listed))
	}
	if tags := listed[0].RepoTags; len(tags) == 1 {
		name = tags[0]
	}
	content, err = tarball.ImageFromPath(path, nil)
	return content, name, err
}
