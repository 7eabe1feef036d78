package packaging

import (
	"debug/elf"
	"encoding/pem"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	version = "v1.2.3-rc.1"
	semver  = "1.2.3-rc.1"
)

// architectures maps GOARCH to the ELF machine type and to the name that rpm and QEMU use.
var architectures = map[string]struct {
	machine elf.Machine
	uname   string
}{
	"amd64": {elf.EM_X86_64, "x86_64"},
	"arm64": {elf.EM_AARCH64, "aarch64"},
}

func expect(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in:\n%s", part, text)
		}
	}
}

func expectBinaries(t *testing.T, root, arch string, names ...string) {
	t.Helper()
	for _, name := range names {
		file, err := elf.Open(filepath.Join(root, "usr/bin", name))
		if err != nil {
			t.Fatal(err)
		}
		if file.Machine != architectures[arch].machine {
			t.Errorf("%s for %s has the machine type %s", name, arch, file.Machine)
		}
		file.Close()
	}
}

func TestDist(t *testing.T) {
	tier.Full(t)
	tier.Root(t)
	run(t, "tools/prepare")
	sources := strings.Fields(run(t, "packaging/glibc-source", "packages", "x86_64-linux-gnu-gcc", "aarch64-linux-gnu-gcc"))
	useMirror(t, sources...)
	dist, stage := t.TempDir(), t.TempDir()
	settings := []string{"make", "VERSION=" + version, "DIST=" + dist, "STAGE=" + stage}
	run(t, "touch", filepath.Join(dist, "fettle-nodeagent_0.0.1_amd64.deb"), filepath.Join(dist, "kubectl-fettle_0.0.1_linux_amd64.tar.gz"))
	run(t, append(settings, "dist")...)

	t.Run("checksums cover all artifacts and no old ones", func(t *testing.T) {
		verified := run(t, "env", "--chdir="+dist, "LC_ALL=C", "sha256sum", "--check", "SHA256SUMS")
		if sums, files := strings.Count(verified, ": OK"), len(must.Value(os.ReadDir(dist))); sums != 15 || files != 16 {
			t.Errorf("%d checksums and %d files, want 15 and 16:\n%s", sums, files, verified)
		}
	})
	t.Run("source of each glibc", func(t *testing.T) {
		files := run(t, "tar", "-tf", filepath.Join(dist, sourceArchive))
		expect(t, strings.ReplaceAll(files, "_", "="), sources...)
	})
	t.Run("chart", func(t *testing.T) {
		chart := filepath.Join(dist, "fettle-"+semver+".tgz")
		expect(t, run(t, "bin/tools/helm", "template", "fettle", chart, "--namespace=kube-system"), "fettle.dev/nodeagent:"+version, "fettle.dev/controller:"+version)
	})
	for arch := range architectures {
		t.Run("packages for "+arch, func(t *testing.T) { checkPackages(t, filepath.Join(dist, "fettle-nodeagent_"+semver+"_"+arch), arch) })
		for _, goos := range []string{"linux", "darwin", "windows"} {
			t.Run("plugin for "+goos+" on "+arch, func(t *testing.T) { checkPlugin(t, dist, goos, arch) })
		}
	}
	digests := map[string]v1.Hash{}
	for _, image := range []string{"nodeagent", "controller"} {
		t.Run("image of "+image, func(t *testing.T) {
			digests[image] = checkImages(t, filepath.Join(dist, "fettle-"+image+"_"+semver+"_oci.tar"), image)
		})
	}
	t.Run("push uploads the same images", func(t *testing.T) {
		server := httptest.NewTLSServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
		defer server.Close()
		dir := t.TempDir()
		for file, content := range map[string][]byte{
			"ca.pem":      pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
			"config.json": []byte("{}"),
		} {
			if err := os.WriteFile(filepath.Join(dir, file), content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		t.Setenv("SSL_CERT_FILE", filepath.Join(dir, "ca.pem"))
		t.Setenv("DOCKER_CONFIG", dir)
		team := server.Listener.Addr().String() + "/team"
		out := run(t, append(settings, "push", "REGISTRY="+team+"/")...)
		want := "\nhelm upgrade --install fettle deploy/chart --namespace kube-system --set image.registry=" + team + " --set-string image.tag=" + version
		if !strings.HasSuffix(out, want) {
			t.Errorf("the output does not end with %q:\n%s", want, out)
		}
		for image, digest := range digests {
			index := must.Value(remote.Index(must.Value(name.NewTag(team+"/"+image+":"+version)), remote.WithTransport(server.Client().Transport)))
			if pushed := must.Value(index.Digest()); pushed != digest {
				t.Errorf("%s: pushed %s, but the archive has %s", image, pushed, digest)
			}
		}
	})
}

// checkPackages checks the deb and the rpm whose paths start with base.
func checkPackages(t *testing.T, base, arch string) {
	deb, rpm := t.TempDir(), t.TempDir()
	expect(t, run(t, "dpkg-deb", "--field", base+".deb"), "Architecture: "+arch, "Version: 1.2.3~rc.1\n")
	run(t, "dpkg-deb", "--extract", base+".deb", deb)
	expect(t, run(t, "rpm", "--query", "--package", base+".rpm"), "fettle-nodeagent-1.2.3~rc.1-1."+architectures[arch].uname)
	expect(t, run(t, "rpm", "--query", "--package", "--configfiles", base+".rpm"), "/etc/fettle/nodeagent.yaml")
	run(t, "bash", "-o", "pipefail", "-c", `rpm2archive - <"$0" | tar -xz -C "$1"`, base+".rpm", rpm)
	expectLicenses(t, deb+"/usr/share/doc/fettle-nodeagent/copyright", binariesIn(deb)...)
	expectLicenses(t, rpm+"/usr/share/licenses/fettle-nodeagent/LICENSE", binariesIn(rpm)...)
	for _, root := range []string{deb, rpm} {
		expectBinaries(t, root, arch, "nodeagent", "fettle-step", "nvmlprobe")
		expect(t, run(t, "find", root, "-type", "f", "-size", "+0"), "/usr/lib/systemd/system/nodeagent.service", "/etc/fettle/nodeagent.yaml",
			"/man8/nodeagent.8.gz", "/man8/nodeagent-run.8.gz", "/completions/nodeagent", "/_nodeagent", "/nodeagent.fish")
	}
}

// checkImages runs the binaries of each architecture in an OCI archive, and returns the digest of its index.
func checkImages(t *testing.T, archive, program string) v1.Hash {
	dir := t.TempDir()
	run(t, "tar", "-xf", archive, "-C", dir)
	top := must.Value(layout.ImageIndexFromPath(dir))
	digest := must.Value(top.IndexManifest()).Manifests[0].Digest
	index := must.Value(top.ImageIndex(digest))
	var platforms []string
	for _, entry := range must.Value(index.IndexManifest()).Manifests {
		platforms = append(platforms, entry.Platform.String())
		arch, root := entry.Platform.Architecture, t.TempDir()
		for _, layer := range must.Value(must.Value(index.Image(entry.Digest)).Manifest()).Layers {
			run(t, "tar", "-xzf", filepath.Join(dir, "blobs/sha256", layer.Digest.Hex), "-C", root)
		}
		expectImageLicenses(t, root, program, arch)
		runner := `chroot "$0" `
		if arch != runtime.GOARCH {
			runner = "qemu-" + architectures[arch].uname + ` -L "$0" "$0"`
		}
		inImage := func(command string) string {
			return run(t, "sh", "-c", "echo sample | "+runner+"/usr/bin/"+command, root)
		}
		if program == "controller" {
			expectBinaries(t, root, arch, "controller")
			expect(t, inImage("controller --version"), version)
			continue
		}
		expectBinaries(t, root, arch, "nodeagent", "fettle-step", "nvmlprobe")
		expect(t, inImage("nodeagent version"), version, "linux/"+arch)
		expect(t, inImage("nvmlprobe"), "libnvidia-ml.so.1: cannot open")
	}
	if want := []string{"linux/amd64", "linux/arm64"}; !slices.Equal(platforms, want) {
		t.Errorf("platforms are %q, want %q", platforms, want)
	}
	return digest
}
