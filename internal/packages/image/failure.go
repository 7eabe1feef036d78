package image

import (
	"archive/tar"
	"compress/flate"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/fettle-dev/fettle/internal/reasons"
)

// Failure is the error for an image that could not be pulled or unpacked.
type Failure struct {
	// Reason is one of Reasons.
	Reason string
	// Image is the name of the requested image.
	Image string
	Err   error
	// RetryAfter is the delay that the registry requested before a retry, or zero.
	RetryAfter time.Duration
}

func (f *Failure) Error() string { return fmt.Sprintf("image %s: %v", f.Image, f.Err) }
func (f *Failure) Unwrap() error { return f.Err }

// CausedByImage reports whether the problem is in the image, and not in the network or on the host. If so, a retry
// helps only after the image is replaced.
func (f *Failure) CausedByImage() bool { return slices.Contains(imageReasons, f.Reason) }

// imageReasons are the reasons that only the image can cause.
var imageReasons = []string{NotFound, WrongDigest, Malformed, TooLarge, ArtifactRejected}

// Reasons of a Failure.
const (
	Unreachable  = "RegistryUnreachable"
	Unauthorized = "RegistryUnauthorized"
	NotFound     = "ImageNotFound"
	WrongDigest  = "ImageDigestMismatch"
	Malformed    = "ImageMalformed"
	TooLarge     = "ImageTooLarge"
	NoSpace      = "DiskFull"
	NotStored    = "ImageNotStored"
	TagMoved     = "ImageTagMoved"
	// PolicyRejected depends on the host, so it spends no retries, and the work continues once the policy changes.
	PolicyRejected = "ImagePolicyRejected"
	// ArtifactRejected has the name of NodeWright's condition for the same fault.
	ArtifactRejected = "PackageArtifactRejected"
)

// Reasons describes the reasons of a Failure.
var Reasons = reasons.Table{
	{Name: Unreachable, Severity: reasons.Degraded, Description: "neither the registry nor any mirror returns a valid response", Action: "check that the node can reach the registry, or provide a mirror or an image file; the pull is retried"},
	{Name: Unauthorized, Severity: reasons.Degraded, Description: "the registry requires credentials or rejects them", Action: "check the pull secret for packages"},
	{Name: NotFound, Severity: reasons.Degraded, Description: "the registry has no such image", Action: "check the package's image, version and containerSHA"},
	{Name: WrongDigest, Severity: reasons.Degraded, Description: "the image's content does not match its digest", Action: "check that nothing modifies the registry's responses, and that containerSHA matches the image"},
	{Name: TagMoved, Severity: reasons.Degraded, Description: "the tag names another image than the one that an earlier node of the rollout reported, so this node waits", Action: "set the package's containerSHA to the digest that you want, or restore the tag"},
	{Name: Malformed, Severity: reasons.Degraded, Description: "the image is invalid and cannot be unpacked", Action: "fix the problem in the message and rebuild the package"},
	{Name: TooLarge, Severity: reasons.Degraded, Description: "the image exceeds the limit on bytes or entries", Action: "make the image smaller, or raise the limit"},
	{Name: ArtifactRejected, Severity: reasons.Degraded, Description: "the package artifact breaks a rule of its format, or uses a feature that is not supported", Action: "fix the problem in the message and publish the artifact again"},
	{Name: PolicyRejected, Severity: reasons.Degraded, Description: "CRI-O's policy.json rejects the image, requires a signature, or cannot be read", Action: "allow the image in the policy; for a signature, set work.images.ignoreSignatures"},
	{Name: NoSpace, Severity: reasons.Degraded, Description: "the package's files do not fit on a disk beside its reserve", Action: "free the space that the message names, or set work.images.reserve; the agent continues when the files fit"},
	{Name: NotStored, Severity: reasons.Degraded, Description: "the image store cannot be written", Action: "check that the file system of the image store is mounted and writable"},
}

// reasonError is an error with the reason to report for it.
type reasonError struct {
	reason string
	err    error
}

func (f reasonError) Error() string { return f.err.Error() }
func (f reasonError) Unwrap() error { return f.err }

func reasonErrorf(reason, format string, args ...any) error {
	return reasonError{reason: reason, err: fmt.Errorf(format, args...)}
}

// newFailure wraps err in a Failure with the matching reason. It returns a cancellation unchanged.
func newFailure(image string, err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	f := &Failure{Reason: reasonOf(err), Image: image, Err: err}
	if busy, ok := errors.AsType[*busyError](err); ok {
		f.Reason, f.RetryAfter = Unreachable, busy.retryAfter
	}
	return f
}

func reasonOf(err error) string {
	var f reasonError
	var response *transport.Error
	var corrupt flate.CorruptInputError
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT): // takes precedence over the reason of a wrapping error
		return NoSpace
	case errors.As(err, &f):
		return f.reason
	case errors.Is(err, tar.ErrHeader):
		return Malformed
	case errors.As(err, &corrupt), errors.Is(err, gzip.ErrChecksum), errors.Is(err, gzip.ErrHeader), isMismatch(err):
		return WrongDigest
	case errors.As(err, &response) && (response.StatusCode == http.StatusUnauthorized || response.StatusCode == http.StatusForbidden):
		return Unauthorized
	case errors.As(err, &response) && response.StatusCode == http.StatusNotFound:
		return NotFound
	}
	return Unreachable
}

// isMismatch reports whether err is a digest, size or zstd integrity error. The libraries have no types for these, so
// it matches the text.
func isMismatch(err error) bool {
	for _, substring := range []string{
		"error verifying", "does not match requested digest", "does not match expected size",
		"invalid input: ", "CRC check failed", "unexpected block size", "frame size",
	} {
		if strings.Contains(err.Error(), substring) {
			return true
		}
	}
	return false
}

// isBadPath reports whether a path passes through a non-directory, has a symlink loop, or is too long.
func isBadPath(err error) bool {
	return errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ENAMETOOLONG) || errors.Is(err, syscall.ELOOP)
}
