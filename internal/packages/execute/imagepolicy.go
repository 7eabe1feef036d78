package execute

import (
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// checkImagePolicy returns an *image.Failure if the node's policy rejects the name of the image, or the package's image file.
func (s *execution) checkImagePolicy(ref image.Reference) error {
	if onHost, err := s.Host.Resolve(s.pkg.File); s.pkg.File != "" && err == nil {
		if file, err := image.FileSource(s.Host.Path(s.pkg.File), onHost); err == nil { // the pull reports a missing file
			return s.Registry.CheckPolicy(ref.String(), file)
		}
	}
	return s.Registry.CheckPolicy(ref.String())
}

// useImageToFinish selects the image of a package that is partly applied on a drained node. Such a package may finish even if
// the policy now rejects it, because the node would otherwise stay out of service.
func (s *execution) useImageToFinish() (release func(), ok bool) {
	copied, _ := s.store.Copy(s.work.NodeWright, s.task.Name, s.task.Version)
	laterStage := s.task.Stage == stages.Config || s.task.Stage == stages.PostInterrupt
	if !laterStage || !s.work.Plan.Drained || copied.Resource != s.work.Resource(s.task) {
		return nil, false
	}
	return s.useStoredImage(copied.Digest)
}

// useAcceptedImage is useStoredImage for an image that may have been pulled by another name, which the policy must accept too.
func (s *execution) useAcceptedImage(digest string) (release func(), ok bool) {
	if stored, found := s.Images.Get(digest); !found || s.Registry.CheckPolicy(stored.Name) != nil {
		return nil, false
	}
	return s.useStoredImage(digest)
}
