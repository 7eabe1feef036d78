// Command image builds a container image from static binaries, without a container engine. It writes a docker-archive
// tarball that `ctr images import`, `docker load` and `skopeo` can read.
//
//	image --output bin/nodeagent-image.tar --tag fettle.dev/nodeagent:dev \
//	      --file bin/nodeagent=/usr/bin/nodeagent --entrypoint /usr/bin/nodeagent
//
// An image that is only unpacked, such as a package, has no entrypoint:
//
//	image --output bin/hello-package.tar --tag fettle.dev/examples/hello:1.0.0 --folder examples/hello/package=/skyhook-package
//
// The index command combines one such tarball per architecture into a multi-arch index. It writes an OCI archive or
// pushes to a registry:
//
//	image index --output nodeagent.tar --tag fettle.dev/nodeagent:v1.0.0 amd64.tar arm64.tar
//	image index --push --tag example.com/team/nodeagent:v1.0.0 amd64.tar arm64.tar
//
// The output is reproducible: the image contains no timestamps or file owners from the build host. The Makefile builds
// this command as bin/tools/image. It shares its builder with `nodeagent package build`.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/fettle-dev/fettle/internal/imagebuild"
)

func main() {
	if err := run(os.Args[1:], os.Stdout, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

// run builds the image that the arguments describe, and prints its digest and the tarball's path to stdout.
func run(args []string, stdout, stderr io.Writer) error {
	if len(args) > 0 && args[0] == "index" {
		return runIndex(args[1:], remote.DefaultTransport, stdout, stderr)
	}
	o, err := parse(args, stderr)
	if err != nil {
		return err
	}
	ctx := context.Background()
	// The layer is not compressed, because the result would depend on the compressor's version. The index command
	// compresses it.
	layer, err := imagebuild.NewLayer(ctx, o.entries, types.DockerUncompressedLayer, filepath.Dir(o.output))
	if err != nil {
		return err
	}
	defer layer.Close()
	built, err := imagebuild.Image(layer, o.config)
	if err != nil {
		return err
	}
	if err := imagebuild.WriteFile(ctx, o.output, func(w io.Writer) error { return writeArchive(w, built, o.tags) }); err != nil {
		return err
	}
	digest, err := built.Digest()
	if err != nil {
		return fmt.Errorf("compute image digest: %w", err)
	}
	_, err = fmt.Fprintf(stdout, "%s %s\n", digest, o.output)
	return err
}

// options holds the flags that describe a single-layer image.
type options struct {
	output  string
	tags    []name.Tag
	entries []imagebuild.Entry
	config  imagebuild.Config
}

func parse(args []string, stderr io.Writer) (options, error) {
	var o options
	empty := true
	set := flag.NewFlagSet("image", flag.ContinueOnError)
	set.SetOutput(stderr)
	set.StringVar(&o.output, "output", "", "write the tarball to this `file`")
	set.Func("tag", "`name:tag` of the image; repeatable", func(s string) error {
		tag, err := name.NewTag(s, name.StrictValidation)
		if err != nil {
			return fmt.Errorf("--tag %s: %w", s, err)
		}
		o.tags = append(o.tags, tag)
		return nil
	})
	set.StringVar(&o.config.Architecture, "architecture", runtime.GOARCH, "architecture the binaries were built for")
	set.StringVar(&o.config.User, "user", "", "numeric user[:group] of the entrypoint (default root)")
	set.Func("file", "add a file as `source=/path/in/image`; an executable gets mode 0755, other files keep theirs; repeatable", func(s string) error {
		source, target, err := parseMapping(s)
		if err != nil {
			return err
		}
		file, err := imagebuild.File(source, target)
		if file.Mode&0o111 != 0 { // --user must be able to run it, whatever the umask of the compiler was
			file.Mode = 0o755
		}
		o.entries, empty = append(o.entries, file), false
		return err
	})
	set.Func("folder", "add a directory as `source=/path/in/image`, keeping modes, empty directories and symbolic links; repeatable", func(s string) error {
		source, target, err := parseMapping(s)
		if err != nil {
			return err
		}
		tree, err := imagebuild.Tree(source, target)
		o.entries, empty = slices.Concat(o.entries, tree), empty && len(tree) == 1
		return err
	})
	set.Func("entrypoint", "one `word` of the entrypoint; repeatable; omit for an image that is only unpacked", func(s string) error {
		o.config.Entrypoint = append(o.config.Entrypoint, s)
		return nil
	})
	if err := set.Parse(args); err != nil {
		return options{}, err
	}
	switch {
	case set.NArg() > 0:
		return options{}, fmt.Errorf("unexpected argument %q: only flags are accepted", set.Arg(0))
	case o.output == "":
		return options{}, errors.New("--output is required: specify the tarball to write")
	case len(o.tags) == 0 || empty:
		return options{}, errors.New("an image needs a --tag, and at least one --file or a non-empty --folder")
	}
	return o, nil
}

// parseMapping parses source=/path/in/image.
func parseMapping(s string) (source, target string, err error) {
	source, target, found := strings.Cut(s, "=")
	if !found || source == "" || !path.IsAbs(target) || path.Clean(target) != target || target == "/" {
		return "", "", fmt.Errorf("%q: want source=/path/in/image with a clean absolute path", s)
	}
	return source, target, nil
}
