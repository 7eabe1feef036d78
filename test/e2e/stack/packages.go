package stack

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// PackageLayout builds an image with the given files under /skyhook-package, and returns the directory of its OCI layout.
func PackageLayout(t testing.TB, files map[string]string) string {
	t.Helper()
	var content bytes.Buffer
	w := tar.NewWriter(&content)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		header := &tar.Header{Name: "skyhook-package/" + name, Mode: 0o755, Size: int64(len(files[name]))}
		if err := w.WriteHeader(header); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, files[name]); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content.Bytes())), nil })
	if err != nil {
		t.Fatal(err)
	}
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"}})
	if err != nil {
		t.Fatal(err)
	}
	image, err = mutate.AppendLayers(image, layer)
	if err != nil {
		t.Fatal(err)
	}
	path, err := layout.Write(t.TempDir(), empty.Index)
	if err != nil {
		t.Fatal(err)
	}
	if err := path.AppendImage(image); err != nil {
		t.Fatal(err)
	}
	return string(path)
}

// ScriptsPackage builds a package similar to shellscript. Each mode has one step, which appends the mode to the host file ran.
// The step then runs the mode's script from the configuration, such as post_interrupt_check.sh, if it exists.
func ScriptsPackage(t testing.TB, version, ran string) string {
	t.Helper()
	var modes []string
	for _, mode := range []string{"apply", "config", "post-interrupt", "uninstall"} {
		for _, m := range []string{mode, mode + "-check"} {
			modes = append(modes, fmt.Sprintf(`%q: [{"name": %q, "path": "run.sh", "arguments": [%q], "returncodes": [0], "on_host": true, "idempotence": true, "upgrade_step": false}]`,
				m, m, strings.ReplaceAll(m, "-", "_")))
		}
	}
	return PackageLayout(t, map[string]string{
		"config.json":        fmt.Sprintf(`{"schema_version": "v1", "package_name": "scripts", "package_version": %q, "expected_config_files": [], "modes": {%s}}`, version, strings.Join(modes, ", ")),
		"skyhook_dir/run.sh": "#!/bin/sh\necho \"$1\" >> " + ran + "\necho \"$1 on boot $(cat /proc/sys/kernel/random/boot_id)\"\nf=$SKYHOOK_DIR/configmaps/$1.sh\n[ ! -f \"$f\" ] || . \"$f\"\n",
	})
}
