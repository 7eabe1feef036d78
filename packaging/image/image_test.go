package main

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// source writes an input file with the given modification time.
func source(t *testing.T, dir, content string, mode os.FileMode, date time.Time) string {
	t.Helper()
	file := filepath.Join(dir, "source")
	if err := os.WriteFile(file, []byte(content), mode); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(file, date, date); err != nil {
		t.Fatal(err)
	}
	return file
}

func image(t *testing.T, args ...string) (stdout string) {
	t.Helper()
	var out bytes.Buffer
	if err := run(args, &out, io.Discard); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestBuildIsReproducible(t *testing.T) {
	var tarballs [][]byte
	for _, date := range []time.Time{time.Unix(1_000_000_000, 0), time.Unix(1_700_000_000, 0)} {
		dir := t.TempDir()
		binary := source(t, dir, "#!/bin/true\n", 0o700, date)
		output := filepath.Join(dir, "image.tar")
		image(t, "--output", output, "--tag", "fettle.dev/a:dev", "--tag", "fettle.dev/a:1", "--tag", "fettle.dev/a:2",
			"--file", binary+"=/usr/bin/a", "--file", binary+"=/usr/bin/b", "--entrypoint", "/usr/bin/a")
		content, err := os.ReadFile(output)
		if err != nil {
			t.Fatal(err)
		}
		tarballs = append(tarballs, content)
	}
	if !bytes.Equal(tarballs[0], tarballs[1]) {
		t.Error("the second build differs from the first")
	}
}

func TestOrderOfFilesDoesNotChangeTheImage(t *testing.T) {
	dir := t.TempDir()
	binary := source(t, dir, "x", 0o755, time.Now())
	forward := image(t, "--output", filepath.Join(dir, "o"), "--tag", "a.test/a:1", "--file", binary+"=/b", "--file", binary+"=/a/c", "--entrypoint", "/b")
	reversed := image(t, "--output", filepath.Join(dir, "o"), "--tag", "a.test/a:1", "--file", binary+"=/a/c", "--file", binary+"=/b", "--entrypoint", "/b")
	if forward != reversed {
		t.Errorf("got %q in one order and %q in the other", forward, reversed)
	}
}

func TestChangedContentChangesTheDigest(t *testing.T) {
	dir := t.TempDir()
	digest := func(content string) string {
		binary := source(t, dir, content, 0o755, time.Unix(0, 0))
		return image(t, "--output", filepath.Join(dir, "o"), "--tag", "a.test/a:1", "--file", binary+"=/a", "--entrypoint", "/a")
	}
	if one, two := digest("one"), digest("two"); one == two {
		t.Errorf("got digest %q for both contents", one)
	}
}

func TestImageMatchesFlags(t *testing.T) {
	dir := t.TempDir()
	output := filepath.Join(dir, "image.tar")
	binary := source(t, dir, "content", 0o700, time.Now())
	image(t, "--output", output, "--tag", "fettle.dev/nodeagent:dev", "--file", binary+"=/usr/bin/nodeagent",
		"--entrypoint", "/usr/bin/nodeagent", "--entrypoint", "run", "--user", "65532:65532", "--architecture", "arm64")

	tag, err := name.NewTag("fettle.dev/nodeagent:dev", name.StrictValidation)
	if err != nil {
		t.Fatal(err)
	}
	read, err := tarball.ImageFromPath(output, &tag)
	if err != nil {
		t.Fatal(err)
	}
	config, err := read.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(config.Config.Entrypoint, []string{"/usr/bin/nodeagent", "run"}) || config.Config.User != "65532:65532" ||
		config.OS != "linux" || config.Architecture != "arm64" {
		t.Errorf("configuration is %+v", config)
	}
	var entries []string
	for _, header := range layer(t, read) {
		if header.Uid != 0 || header.Gid != 0 || header.ModTime.Unix() != 0 || header.Mode != 0o755 {
			t.Errorf("%s: owner %d:%d, date %s, mode %o", header.Name, header.Uid, header.Gid, header.ModTime, header.Mode)
		}
		entries = append(entries, header.Name)
	}
	if want := []string{"usr/", "usr/bin/", "usr/bin/nodeagent"}; !slices.Equal(entries, want) {
		t.Errorf("got layer entries %q, want %q", entries, want)
	}
}

// layer returns the entries of an image's only layer.
func layer(t *testing.T, image v1.Image) []*tar.Header {
	t.Helper()
	layers, err := image.Layers()
	if err != nil || len(layers) != 1 {
		t.Fatalf("%d layers, error %v", len(layers), err)
	}
	content, err := layers[0].Uncompressed()
	if err != nil {
		t.Fatal(err)
	}
	defer content.Close()
	var entries []*tar.Header
	for archive := tar.NewReader(content); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return entries
		}
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, header)
	}
}

func TestModesEmptyDirectoriesAndLinksAreKept(t *testing.T) {
	dir, output := t.TempDir(), filepath.Join(t.TempDir(), "image.tar")
	if err := errors.Join(
		os.Mkdir(filepath.Join(dir, "empty"), 0o700), os.Mkdir(filepath.Join(dir, "steps"), 0o700), os.Symlink("steps", filepath.Join(dir, "link")),
		os.WriteFile(filepath.Join(dir, "key"), nil, 0o600), os.WriteFile(filepath.Join(dir, "steps/apply.sh"), nil, 0o700),
	); err != nil {
		t.Fatal(err)
	}
	image(t, "--output", output, "--tag", "fettle.dev/hello:1.0.0", "--folder", dir+"=/p", "--file", dir+"/key=/etc/key")
	read, err := tarball.ImageFromPath(output, nil)
	if err != nil {
		t.Fatal(err)
	}
	var entries []string
	for _, header := range layer(t, read) {
		entries = append(entries, strings.TrimSpace(fmt.Sprintf("%s %o %s", header.Name, header.Mode, header.Linkname)))
	}
	want := []string{"etc/ 755", "etc/key 600", "p/ 755", "p/empty/ 700", "p/key 600", "p/link 777 steps", "p/steps/ 700", "p/steps/apply.sh 700"}
	if !slices.Equal(entries, want) {
		t.Errorf("got layer entries %q, want %q", entries, want)
	}
}

func TestInvalidInputIsRejectedWithoutOutput(t *testing.T) {
	source := source(t, t.TempDir(), "x", 0o755, time.Now())
	good := []string{"--tag", "a.test/a:1", "--file", source + "=/a", "--entrypoint", "/a"}
	for _, tc := range []struct {
		name string
		args []string
		want string
	}{
		{name: "no tag", args: good[2:], want: "--tag"},
		{name: "no file", args: []string{"--tag", "a.test/a:1", "--entrypoint", "/a"}, want: "--file"},
		{name: "missing directory", args: []string{"--tag", "a.test/a:1", "--folder", "/nowhere=/a"}, want: "/nowhere"},
		{name: "empty directory", args: []string{"--tag", "a.test/a:1", "--folder", t.TempDir() + "=/a"}, want: "--folder"},
		{name: "a tag without a version", args: append(slices.Clone(good), "--tag", "a.test/b"), want: "--tag a.test/b"},
		{name: "a relative path in the image", args: append([]string{"--file", source + "=a"}, good...), want: "clean absolute path"},
		{name: "a path that contains ..", args: append([]string{"--file", source + "=/../a"}, good...), want: "clean absolute path"},
		{name: "missing source", args: append([]string{"--file", source + ".absent=/b"}, good...), want: "no such file"},
		{name: "source is a directory", args: append([]string{"--file", filepath.Dir(source) + "=/b"}, good...), want: "not a regular file"},
		{name: "duplicate path", args: append([]string{"--file", source + "=/a"}, good...), want: "given twice"},
		{name: "path is both a file and a directory", args: append([]string{"--file", source + "=/a/b"}, good...), want: "/a is both a file and a directory"},
		{name: "a stray argument", args: append(slices.Clone(good), "stray"), want: "unexpected argument"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			err := run(append([]string{"--output", filepath.Join(dir, "image.tar")}, tc.args...), io.Discard, io.Discard)
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got error %v, want one containing %q", err, tc.want)
			}
			left, err := os.ReadDir(dir)
			if err != nil || len(left) > 0 {
				t.Errorf("left behind: %v (error %v)", left, err)
			}
		})
	}
	t.Run("no output", func(t *testing.T) {
		if err := run(good, io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), "--output") {
			t.Errorf("got error %v, want one that mentions --output", err)
		}
	})
}
