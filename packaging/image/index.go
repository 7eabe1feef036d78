package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/fettle-dev/fettle/internal/imagebuild"
)

// runIndex combines single-architecture tarballs into a multi-arch index, writes or pushes it, and prints its digest.
func runIndex(args []string, client http.RoundTripper, stdout, stderr io.Writer) error {
	set := flag.NewFlagSet("image index", flag.ContinueOnError)
	set.SetOutput(stderr)
	tagName := set.String("tag", "", "`registry/name:tag` of the index")
	output := set.String("output", "", "write an OCI archive to this `file`")
	push := set.Bool("push", false, "push to the registry in --tag, with the credentials of docker login")
	if err := set.Parse(args); err != nil {
		return err
	}
	if *push == (*output != "") {
		return errors.New("set either --output or --push")
	}
	tag, err := name.NewTag(*tagName, name.StrictValidation)
	if err != nil {
		return fmt.Errorf("--tag %s: %w", *tagName, err)
	}
	index, err := buildIndex(set.Args())
	if err != nil {
		return err
	}
	ctx, destination := context.Background(), *output
	if *push {
		// The scheme is http for a loopback or private address.
		destination, err = tag.String(), imagebuild.Push(ctx, tag, index, imagebuild.PushOptions{Transport: client, PlainHTTP: tag.Scheme() == "http"})
	} else {
		err = imagebuild.WriteFile(ctx, *output, func(w io.Writer) error { return imagebuild.WriteOCIArchive(w, tag, index) })
	}
	if err != nil {
		return err
	}
	digest, err := index.Digest()
	if err != nil {
		return fmt.Errorf("compute index digest: %w", err)
	}
	_, err = fmt.Fprintf(stdout, "%s %s\n", digest, destination)
	return err
}

// buildIndex returns an OCI index of the images in the tarballs, which must all have different platforms.
func buildIndex(tarballs []string) (v1.ImageIndex, error) {
	if len(tarballs) == 0 {
		return nil, errors.New("specify one image tarball for each architecture")
	}
	var index v1.ImageIndex = empty.Index
	sources := map[string]string{}
	for _, path := range tarballs {
		image, platform, err := readAsOCI(path)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		if other, found := sources[platform.String()]; found {
			return nil, fmt.Errorf("%s and %s are both for %s", other, path, platform)
		}
		sources[platform.String()] = path
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Platform: platform})
	}
	return index, nil
}

// readAsOCI converts the image in a docker-archive tarball to OCI media types and compressed layers.
func readAsOCI(path string) (v1.Image, *v1.Platform, error) {
	source, err := tarball.ImageFromPath(path, nil)
	if err != nil {
		return nil, nil, err
	}
	config, err := source.ConfigFile()
	if err != nil {
		return nil, nil, err
	}
	if config.OS == "" || config.Architecture == "" {
		return nil, nil, errors.New("the image has no platform")
	}
	layers, err := source.Layers()
	if err != nil {
		return nil, nil, err
	}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	for _, layer := range layers {
		compressed, err := tarball.LayerFromOpener(layer.Uncompressed, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
		if err != nil {
			return nil, nil, err
		}
		if image, err = mutate.AppendLayers(image, compressed); err != nil {
			return nil, nil, err
		}
	}
	image, err = mutate.ConfigFile(image, config)
	return image, config.Platform(), err
}
