package main

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"github.com/fettle-dev/fettle/test/must"
)

// tarballs builds one image for amd64 and one for arm64.
func tarballs(t *testing.T) []string {
	t.Helper()
	var paths []string
	for _, arch := range []string{"amd64", "arm64"} {
		dir := t.TempDir()
		path := filepath.Join(dir, arch+".tar")
		image(t, "--output", path, "--tag", "a.test/a:1", "--architecture", arch, "--file", source(t, dir, arch, 0o755, time.Now())+"=/a", "--entrypoint", "/a")
		paths = append(paths, path)
	}
	return paths
}

func checkIndex(t *testing.T, index v1.ImageIndex) {
	t.Helper()
	if err := validate.Index(index); err != nil {
		t.Error(err)
	}
	var platforms []string
	for _, entry := range must.Value(index.IndexManifest()).Manifests {
		platforms = append(platforms, entry.Platform.String())
		image := must.Value(index.Image(entry.Digest))
		if config := must.Value(image.ConfigFile()); config.Architecture != entry.Platform.Architecture || !slices.Equal(config.Config.Entrypoint, []string{"/a"}) {
			t.Errorf("configuration for %s: %+v", entry.Platform, config)
		}
		if m := must.Value(image.Manifest()); m.MediaType != types.OCIManifestSchema1 || m.Config.MediaType != types.OCIConfigJSON || m.Layers[0].MediaType != types.OCILayer {
			t.Errorf("manifest for %s has media types other than OCI: %+v", entry.Platform, m)
		}
	}
	if want := []string{"linux/amd64", "linux/arm64"}; !slices.Equal(platforms, want) {
		t.Errorf("platforms are %q, want %q", platforms, want)
	}
}

func TestIndexArchiveIsAReproducibleOCILayout(t *testing.T) {
	dir := t.TempDir()
	first, second := filepath.Join(dir, "first.tar"), filepath.Join(dir, "second.tar")
	for _, output := range []string{first, second} {
		image(t, append([]string{"index", "--output", output, "--tag", "a.test/a:1"}, tarballs(t)...)...)
	}
	if !bytes.Equal(must.Value(os.ReadFile(first)), must.Value(os.ReadFile(second))) {
		t.Error("the second build differs from the first")
	}
	if out, err := exec.Command("tar", "-xf", first, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	root := must.Value(layout.ImageIndexFromPath(dir))
	entries := must.Value(root.IndexManifest()).Manifests
	if len(entries) != 1 || entries[0].Annotations["io.containerd.image.name"] != "a.test/a:1" {
		t.Fatalf("entries of the layout: %+v", entries)
	}
	checkIndex(t, must.Value(root.ImageIndex(entries[0].Digest)))
}

func TestPushUsesDockerCredentials(t *testing.T) {
	backend := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "user" || password != "password" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		backend.ServeHTTP(w, r)
	}))
	defer server.Close()
	host, client := server.Listener.Addr().String(), server.Client().Transport
	tag, inputs := host+"/team/a:1", tarballs(t)
	args := append([]string{"--push", "--tag", tag}, inputs...)
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	configure := func(config string) {
		if err := os.WriteFile(filepath.Join(dir, "config.json"), []byte(config), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	configure("{}")
	if err := runIndex(args, client, io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), "docker login "+host) {
		t.Errorf("without credentials: error is %v, want a hint to log in", err)
	}

	configure(fmt.Sprintf(`{"auths": {%q: {"username": "user", "password": "password"}}}`, host))
	if err := runIndex(args, client, io.Discard, io.Discard); err != nil {
		t.Fatal(err)
	}
	pushed := must.Value(remote.Index(must.Value(name.NewTag(tag)), remote.WithTransport(client), remote.WithAuthFromKeychain(authn.DefaultKeychain)))
	checkIndex(t, pushed)
	archived := image(t, append([]string{"index", "--output", filepath.Join(dir, "a.tar"), "--tag", "a.test/a:1"}, inputs...)...)
	if digest := must.Value(pushed.Digest()).String(); !strings.HasPrefix(archived, digest) {
		t.Errorf("pushed %s, but the archive is %s", digest, archived)
	}
}

func TestIndexRejectsInvalidInput(t *testing.T) {
	amd64, output := tarballs(t)[0], filepath.Join(t.TempDir(), "index.tar")
	for _, tc := range []struct {
		name string
		args []string
		want string
	}{
		{"no destination", []string{"--tag", "a.test/a:1", amd64}, "either --output or --push"},
		{"no registry in the tag", []string{"--output", output, "--tag", "team/a:1", amd64}, "--tag team/a:1"},
		{"no images", []string{"--output", output, "--tag", "a.test/a:1"}, "one image tarball"},
		{"missing file", []string{"--output", output, "--tag", "a.test/a:1", amd64 + ".absent"}, "no such file"},
		{"same platform twice", []string{"--output", output, "--tag", "a.test/a:1", amd64, amd64}, "both for linux/amd64"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if err := run(append([]string{"index"}, tc.args...), io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("error is %v, want %q", err, tc.want)
			}
			if _, err := os.Stat(output); err == nil {
				t.Error("the output was written")
			}
		})
	}
}
