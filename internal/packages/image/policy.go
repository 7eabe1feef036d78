package image

import (
	"path"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
)

// Source is the origin of an image, in the terms of containers-policy.json(5).
type Source struct {
	Transport string
	// Scopes are the scopes that contain the image, the most specific first.
	Scopes []string
}

// CheckPolicy returns a *Failure unless the node's policy accepts the name of an image and each of its other sources.
// As in CRI-O, the names of mirrors do not count.
func (r Registry) CheckPolicy(imageName string, others ...Source) error {
	if r.Node == nil {
		return nil
	}
	if err := r.Node.CheckPolicy(append([]Source{registrySource(imageName)}, others...)); err != nil {
		return &Failure{Reason: PolicyRejected, Image: imageName, Err: err}
	}
	return nil
}

func registrySource(imageName string) Source {
	source := Source{Transport: "docker"}
	ref, err := name.ParseReference(imageName)
	if repository, tag, found := strings.CutLast(imageName, ":"); err != nil && found { // a version such as 1.0.0+b1 is not a valid tag
		ref, err = name.NewTag(repository, name.WithDefaultTag(tag))
	}
	if err != nil { // the image of a file needs no valid name, and the policy's defaults apply to it
		return source
	}
	registry := ref.Context().RegistryStr()
	if registry == name.DefaultRegistry { // CRI-O does not treat other addresses of Docker Hub as the same registry
		registry = Namespace(registry)
	}
	repository := registry + "/" + ref.Context().RepositoryStr()
	tagOrDigest := strings.TrimPrefix(ref.Name(), ref.Context().Name())
	source.Scopes = append([]string{repository + tagOrDigest}, withParents(repository)...)
	host, _, _ := strings.Cut(registry, ":")
	for i, c := range host {
		if c == '.' {
			source.Scopes = append(source.Scopes, "*"+host[i:])
		}
	}
	return source
}

// FileSource returns the Source of a file that FromFile can read. onHost is its path on the host, without links.
func FileSource(file, onHost string) (Source, error) {
	files, err := openLayout(file)
	if err != nil {
		return Source{}, err
	}
	switch {
	case files == nil:
		return Source{Transport: "docker-archive"}, nil
	case inDirectory(file).has(layoutIndexFile):
		return Source{Transport: "oci", Scopes: withParents(onHost)}, nil
	}
	return Source{Transport: "oci-archive", Scopes: withParents(onHost)}, nil
}

// withParents returns a path and its parents below the root, the longest first.
func withParents(p string) (all []string) {
	for ; p != "/" && p != "."; p = path.Dir(p) {
		all = append(all, p)
	}
	return all
}
