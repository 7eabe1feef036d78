package command

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/work"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir/edit"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/imagebuild"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/authoring"
	"github.com/fettle-dev/fettle/internal/packages/space"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// imageFilesDir, in the work state directory, contains the image archives that the plan uses.
const imageFilesDir = "image-files"

// idLength is the number of hexadecimal digits of a hash in the name of an archive.
const idLength = 32

// storeImage keeps the image for a package of the document as an archive in imageFilesDir, and returns its path. The
// name is derived from the content. source is an archive, an OCI layout or a package directory.
func (p *localPlan) storeImage(cmd *cobra.Command, source string, d edit.Document, pkg string) (kept string, err error) {
	dir := filepath.Join(p.config.Work.StateDir, imageFilesDir)
	if err := statefile.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	if err := p.checkRoom(dir, source, d, pkg); err != nil {
		return "", fmt.Errorf("no room for a copy of %s: %w", source, err)
	}
	to, err := os.CreateTemp(dir, ".copy-*")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.Remove(to.Name()) }() // already renamed on success
	defer to.Close()                            // synced on success
	if isPackageDirectory(source) {
		kept, err = archiveDirectory(cmd, to, source, d, pkg)
	} else {
		kept, err = archiveImage(cmd.Context(), to, source)
	}
	if err != nil {
		return "", err
	}
	if err := to.Sync(); err != nil {
		return "", err
	}
	kept = filepath.Join(dir, kept)
	p.explainRerun(cmd.ErrOrStderr(), d, pkg, kept)
	return kept, os.Rename(to.Name(), kept)
}

// checkRoom returns an error unless an archive of source fits into dir beside the agent's reserve.
func (p *localPlan) checkRoom(dir, source string, d edit.Document, pkg string) error {
	source, _ = filepath.EvalSymlinks(source) // the copy reports an error
	size := space.OfTree(source, func(_ string, info fs.FileInfo) space.Size { return space.Size{Bytes: info.Size()} })
	need, settings := space.Need{Dir: dir, Size: size}, p.config.Work.Images
	if space.IsSmall(need) {
		return nil // the agent decides whether the package may run
	}
	host, err := hostfs.Open(p.config.HostRoot)
	if err != nil {
		return err
	}
	defer func() { _ = host.Close() }() // only read from
	reserve := space.Reserve{Bytes: int64(settings.Reserve), Watched: work.WatchedDirs(settings, host)}
	at, _ := p.dir.Locate(d.Object.Name) // apply reports an error
	isDowngrade := at.Current != nil && stages.CompareVersions(d.Object.Spec.Packages[pkg].Version, at.Current.Spec.Packages[pkg].Version) < 0
	if isDowngrade {
		reserve = reserve.ForFix()
	}
	return reserve.Check(need)
}

// archiveImage copies an archive, or archives an OCI layout. It returns the name for the result.
func archiveImage(ctx context.Context, to io.Writer, source string) (string, error) {
	sum := sha256.New()
	to = io.MultiWriter(to, sum)
	info, err := os.Stat(source)
	switch {
	case err != nil:
		return "", err
	case info.IsDir():
		var entries []imagebuild.Entry
		if entries, err = imagebuild.Tree(source, "/", "manifest.json"); err == nil { // that file would make it a Docker archive
			err = imagebuild.WriteTar(ctx, to, entries)
		}
	case info.Mode().IsRegular():
		var from *os.File
		if from, err = os.Open(source); err == nil {
			defer from.Close()
			defer context.AfterFunc(ctx, func() { from.Close() })() // ends the copy at Ctrl-C
			_, err = io.Copy(to, from)
		}
	default:
		return "", fmt.Errorf("%s is not an archive: not a regular file", source)
	}
	if err != nil {
		return "", fmt.Errorf("copy %s: %w", source, err)
	}
	return hex.EncodeToString(sum.Sum(nil))[:idLength] + ".tar", nil
}

// archiveDirectory builds a package directory, and returns the name for the result. The image has no tag, so that it
// matches any version in the manifest.
func archiveDirectory(cmd *cobra.Command, to *os.File, dir string, d edit.Document, pkg string) (string, error) {
	if err := checkBeforeBuild(cmd.ErrOrStderr(), dir, nil); err != nil {
		return "", statusError{2, err} // for apply, 1 means that the work failed
	}
	built, err := authoring.Build(cmd.Context(), dir, authoring.BuildOptions{ScratchDir: filepath.Dir(to.Name())})
	if err != nil {
		return "", err
	}
	defer built.Close()
	digest, err := built.Digest()
	if err != nil {
		return "", err
	}
	spec := d.Object.Spec.Packages[pkg]
	if spec.ContainerSHA != "" && spec.ContainerSHA != digest.String() {
		return "", fmt.Errorf("%s has the digest %s, but package %s has containerSHA %s; remove or update containerSHA", dir, digest, pkg, spec.ContainerSHA)
	}
	if spec.Version != built.Config.Version {
		fmt.Fprintf(cmd.ErrOrStderr(), "nodeagent: warning: package %s has version %s, but config.json in %s has package_version %s\n", pkg, spec.Version, dir, built.Config.Version)
	}
	return built.ContentID[:idLength] + plan.DirectoryArchiveSuffix, tarball.Write(name.Repository{}.Digest(digest.String()), built.Image, to)
}

// explainRerun reports whether stages run again if a package gets another image under the same version.
func (p *localPlan) explainRerun(stderr io.Writer, d edit.Document, pkg, kept string) {
	at, err := p.dir.Locate(d.Object.Name)
	if err != nil || at.Current == nil { // apply reports the error
		return
	}
	version := d.Object.Spec.Packages[pkg].Version
	switch {
	case at.Current.Spec.Packages[pkg].Version != version, at.Current.Annotations[nodewright.ImageFileAnnotation+pkg] == kept:
	case strings.HasSuffix(kept, plan.DirectoryArchiveSuffix):
		fmt.Fprintf(stderr, "nodeagent: package %s: its files have changed, so it runs again from stage apply, including its interrupt\n", pkg)
	default:
		fmt.Fprintf(stderr, "nodeagent: package %s has a new image but still version %s, so completed stages do not run again; "+
			"change the version, or run: nodeagent rerun %s --nodewright %s --stage apply\n", pkg, version, pkg, d.Object.Name)
	}
}
