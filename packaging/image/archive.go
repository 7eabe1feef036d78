package main

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"io"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// writeArchive writes a docker-archive tarball of an image with one or more tags. tarball.MultiWrite is not reproducible,
// because it lists the tags in random order.
func writeArchive(w io.Writer, image v1.Image, tags []name.Tag) error {
	source, sink := io.Pipe()
	defer func() { _ = source.Close() }() // stops the writer after an error
	go func() { sink.CloseWithError(tarball.Write(tags[0], image, sink)) }()
	in := tar.NewReader(source)
	out := tar.NewWriter(w)
	for {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			// tarball.Write ends the archive also if it fails, so its error comes last.
			_, err = io.Copy(io.Discard, source)
			return errors.Join(err, out.Close())
		}
		if err != nil {
			return err
		}
		if header.Name == "manifest.json" {
			err = addTags(out, header, in, tags[1:])
		} else if err = out.WriteHeader(header); err == nil {
			_, err = io.CopyN(out, in, header.Size)
		}
		if err != nil {
			return err
		}
	}
}

func addTags(out *tar.Writer, header *tar.Header, in io.Reader, tags []name.Tag) error {
	var manifest [1]tarball.Descriptor
	if err := json.NewDecoder(in).Decode(&manifest); err != nil {
		return err
	}
	for _, tag := range tags {
		manifest[0].RepoTags = append(manifest[0].RepoTags, tag.String())
	}
	content, err := json.Marshal(manifest)
	if err != nil {
		return err
	}
	header.Size = int64(len(content))
	if err := out.WriteHeader(header); err != nil {
		return err
	}
	_, err = out.Write(content)
	return err
}
