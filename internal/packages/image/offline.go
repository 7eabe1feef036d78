package image

import (
	"fmt"
	"io"
	"os"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// refName is the annotation of an OCI layout's index that names a manifest.
const refName = "org.opencontainers.image.ref.name"

// FromFile finds an image in an OCI layout, a tar archive of one, or an archive written by docker save. It selects the
// manifest with the reference's digest, or else the one named after the version or the full reference. Failing
// that, it accepts the file's only image if that has no name.
func FromFile(path string, ref Reference) (*Image, error) { return fromFile(path, ref, false) }

// NamedInFile is like FromFile, but does not fall back to an unnamed image.
func NamedInFile(path string, ref Reference) (*Image, error) { return fromFile(path, ref, true) }

func fromFile(path string, ref Reference, named bool) (*Image, error) {
	var found *Image
	files, err := openLayout(path)
	switch {
	case err != nil:
	case files != nil:
		found, err = fromLayout(files, ref, named)
	default:
		found, err = fromArchive(path, ref, named)
	}
	if err != nil {
		return nil, newFailure(ref.String(), fmt.Errorf("in %s: %w", path, err))
	}
	found.Name = ref.String()
	return found, nil
}

// openLayout returns the files of an OCI layout, or nil for a file that is to be read as a Docker archive. Newer versions of
// Docker write both formats into one archive. It counts as a Docker archive, which determines its digest.
func openLayout(path string) (layoutFiles, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, reasonError{NotFound, err}
	case info.IsDir():
		return inDirectory(path), nil
	case !info.Mode().IsRegular(): // reading a pipe may block forever
		return nil, reasonErrorf(Malformed, "not a directory or a regular file")
	}
	if files := inArchive(path); files.has(layoutIndexFile) && !files.has("manifest.json") {
		return files, nil
	}
	return nil, nil
}

// IsLayout reports whether dir is the directory of an OCI layout.
func IsLayout(dir string) bool {
	files := inDirectory(dir)
	return files.has("oci-layout") && files.has(layoutIndexFile)
}

func fromLayout(files layoutFiles, ref Reference, named bool) (*Image, error) {
	index, err := files.index()
	if err != nil {
		return nil, err
	}
	manifest, err := index.IndexManifest()
	if err != nil {
		return nil, err
	}
	at, err := selectManifest(manifest.Manifests, ref, named)
	if err != nil {
		return nil, err
	}
	content, err := image(index, at)
	if err != nil {
		return nil, err
	}
	return newImage(at.Digest, content)
}

func selectManifest(from []v1.Descriptor, ref Reference, named bool) (v1.Descriptor, error) {
	var names []string
	for _, d := range from {
		switch as := d.Annotations[refName]; {
		case ref.Digest != "" && d.Digest.String() == ref.Digest,
			ref.Digest == "" && as != "" && (as == ref.Version || as == ref.String()):
			return d, nil
		case as != "":
			names = append(names, as)
		}
	}
	if !named && len(from) == 1 && ref.Digest == "" && from[0].Annotations[refName] == "" {
		return from[0], nil
	}
	return v1.Descriptor{}, reasonErrorf(NotFound, "no image %s among %d manifests with names %q", ref, len(from), names)
}

// image resolves a descriptor to the image for this platform.
func image(index *layoutManifest, at v1.Descriptor) (v1.Image, error) {
	if at.MediaType.IsImage() {
		return index.Image(at.Digest)
	}
	inner, err := index.child(at.Digest)
	if err != nil {
		return nil, err
	}
	if !at.MediaType.IsIndex() {
		return nil, reasonErrorf(Malformed, "media type %.200q is neither an image nor an index", at.MediaType)
	}
	if _, err := classify(inner.raw, at.MediaType); err != nil {
		return nil, err
	}
	matching, err := partial.FindManifests(inner, func(d v1.Descriptor) bool {
		return d.MediaType.IsImage() && d.Platform != nil && d.Platform.Satisfies(Platform)
	})
	if err != nil {
		return nil, reasonErrorf(Malformed, "read index: %w", err)
	}
	if len(matching) == 0 {
		return nil, reasonErrorf(NotFound, "no image for %s", Platform)
	}
	return image(inner, matching[0])
}

func fromArchive(path string, ref Reference, named bool) (*Image, error) {
	manifest, err := tarball.LoadManifest(func() (io.ReadCloser, error) { return os.Open(path) })
	if err != nil {
		return nil, reasonErrorf(Malformed, "not an image archive: %w", err)
	}
	tag, err := selectTag(manifest, ref, named)
	if err != nil {
		return nil, err
	}
	content, err := tarball.ImageFromPath(path, tag)
	if err != nil {
		return nil, reasonErrorf(Malformed, "read image: %w", err)
	}
	digest, err := content.Digest()
	if err != nil {
		return nil, reasonErrorf(Malformed, "read image: %w", err)
	}
	if ref.Digest != "" && ref.Digest != digest.String() {
		return nil, reasonErrorf(WrongDigest, "digest mismatch: the image has digest %s", digest)
	}
	return newImage(digest, content)
}

// selectTag returns the tag of the requested image. A nil tag selects the archive's only image.
func selectTag(from tarball.Manifest, ref Reference, named bool) (*name.Tag, error) {
	var tags []string
	versions := map[int]name.Tag{} // images with the requested version, in any repository
	for i, d := range from {
		for _, text := range d.RepoTags {
			tag, err := name.NewTag(text)
			if err != nil {
				return nil, reasonErrorf(Malformed, "parse image name: %w", err)
			}
			own, err := name.NewTag(ref.Repository + ":" + ref.Version)
			if err == nil && tag.Name() == own.Name() {
				return &tag, nil
			}
			if tags = append(tags, text); tag.TagStr() == ref.Version {
				versions[i] = tag
			}
		}
	}
	if len(versions) == 1 { // for example, an image that was pulled from a mirror
		for _, tag := range versions {
			return &tag, nil
		}
	}
	if len(from) == 1 && (ref.Digest != "" || len(tags) == 0 && !named) {
		return nil, nil //nolint:nilnil // the library treats a nil tag as the only image
	}
	return nil, reasonErrorf(NotFound, "no image %s among %d images with tags %q", ref, len(from), tags)
}
