package command

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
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

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/fettle-dev/fettle/internal/packages/image"
)

// inEmptyHome changes to an empty directory, and hides the registry credentials of the user.
func inEmptyHome(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	t.Chdir(dir)
	for _, variable := range []string{"HOME", "DOCKER_CONFIG", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME", "REGISTRY_AUTH_FILE"} {
		t.Setenv(variable, dir)
	}
}

func runShell(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.Command("sh", "-euc", script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// runPackage runs a subcommand of package, checks its exit status and messages, and returns its standard output.
func runPackage(t *testing.T, command string, status int, messages ...string) string {
	t.Helper()
	out, stderr, code := run(t, strings.Fields("package "+command)...)
	if code != status {
		t.Fatalf("%s: exit status %d, want %d\n%s%s", command, code, status, out, stderr)
	}
	containsAll(t, out+stderr, messages...)
	return strings.TrimSpace(out)
}

func TestPackageInit(t *testing.T) {
	inEmptyHome(t)
	runPackage(t, "init a/tuning", 0, "created a/tuning/config.json", "apply -f a/tuning/nodewright.yaml --image tuning=a/tuning")
	runPackage(t, "lint a/tuning --strict", 0, "0 errors, 0 warnings")

	runShell(t, "mkdir used; echo mine > used/nodewright.yaml")
	runPackage(t, "init used", 2, "nothing was written", "used/nodewright.yaml")
	runShell(t, `test "$(ls used)" = nodewright.yaml; grep -qx mine used/nodewright.yaml`)

	runPackage(t, "init odd,[1] --name odd", 0)
	runShell(t, "sed -i s/1.0.0/2.0.0/ odd*/nodewright.yaml")
	runPackage(t, "lint odd,[1]", 0, "VersionMismatch")

	runPackage(t, "init My_Package", 64, "--name")
	runPackage(t, "init new --version 1.0", 64, "--version")
	runPackage(t, "init new --image registry.test/a:1", 64, "--image")
	runShell(t, "test ! -e new; test ! -e My_Package")
}

func TestPackageLint(t *testing.T) {
	inEmptyHome(t)
	runPackage(t, "init tuning", 0)
	runShell(t, "sed s/1.0.0/2.0.0/ tuning/nodewright.yaml > other.yaml; mkdir empty")
	runPackage(t, "lint tuning -f other.yaml", 0, "other.yaml: warning: package tuning of NodeWright tuning has version 2.0.0", "[VersionMismatch]\n  fix: ")
	runPackage(t, "lint tuning -f other.yaml --strict", 1)
	runPackage(t, "lint tuning --host-root empty", 1, "tuning/skyhook_dir/apply.sh:1: error: needs the interpreter \"/bin/sh\"", "6 errors")
	runPackage(t, "lint tuning --host-root empty --ignore InterpreterMissing -o json", 0, `"findings": []`)
	runPackage(t, "lint tuning --ignore Typo", 64, "InterpreterMissing")
	runPackage(t, "lint tuning -o yaml", 64)
	runPackage(t, "lint tuning -f absent.yaml", 2, "absent.yaml")
	runPackage(t, "lint empty", 2, "not a package directory")

	runShell(t, `sed -i 's/$/\r/' tuning/skyhook_dir/config.sh`)
	var got bytes.Buffer
	if err := json.Compact(&got, []byte(runPackage(t, "lint tuning -o json", 1))); err != nil {
		t.Fatal(err)
	}
	want := `{"errors":1,"warnings":0,"findings":[{"severity":"error","reason":"CRLF","file":"tuning/skyhook_dir/config.sh","line":1,` +
		`"message":"has Windows (CRLF) line endings","fix":"convert the line endings to LF, for example with dos2unix"}]}`
	if got.String() != want {
		t.Errorf("got %s", &got)
	}
}

func TestExamplePackageHasNoFindings(t *testing.T) {
	runPackage(t, "lint ../../../examples/hello/package -f ../../../examples/hello/nodewright.yaml --strict", 0)
	runPackage(t, "lint ../../../examples/gpu-reset/package --strict", 0)
	runPackage(t, "lint ../../../examples/gpu-bug-report/package --strict", 0)
	runPackage(t, "lint ../../../examples/gpu-test/package --strict", 0)
}

func TestPackageBuild(t *testing.T) {
	inEmptyHome(t)
	runPackage(t, "init tuning", 0)
	digest := runPackage(t, "build tuning", 0, "wrote localhost/tuning:1.0.0 to tuning-1.0.0.tar")
	runShell(t, "mv tuning-1.0.0.tar first.tar")

	t.Chdir("tuning")
	runPackage(t, "build", 0, digest)
	runPackage(t, "build -o skyhook_dir/a.tar", 64, "in the package directory")
	t.Chdir("..")
	runShell(t, "cmp first.tar tuning-1.0.0.tar")

	t.Run("the agent accepts the digest on another architecture", func(t *testing.T) {
		defer func(architecture string) { image.Platform.Architecture = architecture }(image.Platform.Architecture)
		image.Platform.Architecture = "riscv64"
		for file, digest := range map[string]string{"first.tar": digest, "artifact.tar": runPackage(t, "build tuning --artifact -o artifact.tar", 0)} {
			for _, pinned := range []string{"", digest} {
				found, err := image.FromFile(file, image.Reference{Repository: "registry.test/tuning", Version: "1.0.0", Digest: pinned})
				if err != nil || found.Pinned != digest {
					t.Errorf("%s: got %+v, %v; want %s", file, found, err, digest)
				}
			}
		}
	})
	runPackage(t, "build tuning --uninstall unsupported", 64, "--artifact")
	runPackage(t, "build tuning --tag tuning", 64, "REGISTRY/REPOSITORY")
	runShell(t, "chmod -x tuning/skyhook_dir/apply.sh; rm tuning/nodewright.yaml")
	runPackage(t, "build tuning", 0, "warning: is not executable")
	runShell(t, "rm tuning/skyhook_dir/apply.sh")
	runPackage(t, "build tuning -o broken.tar", 1, "[ScriptMissing]")
	runShell(t, "test ! -e broken.tar")
}

func newRegistryHandler() http.Handler {
	return registry.New(registry.Logger(log.New(io.Discard, "", 0)))
}

func TestPackagePush(t *testing.T) {
	inEmptyHome(t)
	server := httptest.NewServer(newRegistryHandler())
	defer server.Close()
	host := server.Listener.Addr().String()
	runPackage(t, "init tuning", 0)
	asImage := runPackage(t, "build tuning -o image.tar", 0)
	asArtifact := runPackage(t, "build tuning -o artifact.tar --artifact", 0)
	runShell(t, "mkdir layout; tar -xf artifact.tar -C layout")
	for source, want := range map[string]string{"tuning": asImage, "image.tar": asImage, "tuning --artifact": asArtifact, "artifact.tar": asArtifact, "layout": asArtifact} {
		repository := host + "/team/" + strings.ReplaceAll(source, " ", "")
		if got := runPackage(t, "push "+source+" "+repository, 0, "containerSHA: "+want); got != want {
			t.Errorf("%s: printed %q, want %s", source, got, want)
		}
		if found, err := (image.Registry{}).Find(t.Context(), image.Reference{Repository: repository, Version: "1.0.0"}); err != nil || found.Pinned != want {
			t.Errorf("%s: the registry has %+v, %v", source, found, err)
		}
	}
	runPackage(t, "push image.tar "+host+"/tuning:2.0.0", 0, "differs from the package's version 1.0.0")
	runPackage(t, "push image.tar "+host+"/tuning --artifact", 64, "package directory")
	runPackage(t, "push tuning/config.json "+host+"/tuning", 2, "not an image archive")
	for _, reference := range []string{"tuning", "team/tuning", "https://" + host + "/tuning", host + "/tuning@" + asImage} {
		if tag, err := parseTag(reference, "1.0.0"); err == nil {
			t.Errorf("%s was read as %s", reference, tag.Name())
		}
	}
}

func TestPackagePushWithPrivateCAAndCredentialHelper(t *testing.T) {
	inEmptyHome(t)
	backend := newRegistryHandler()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "user" || password != "secret" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		backend.ServeHTTP(w, r)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	host := server.Listener.Addr().String()
	if err := os.WriteFile("ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	runPackage(t, "init tuning", 0)
	push := "push tuning " + host + "/tuning"
	runPackage(t, push, 2, "pass --ca-file")
	runPackage(t, push+" --ca-file tuning/config.json", 2, "no certificate")
	runPackage(t, push+" --ca-file ca.pem", 2, "docker login "+host)
	runShell(t, `echo '{"credsStore": "test"}' > config.json
		printf '%s\n' '#!/bin/sh' "echo '{\"Username\": \"user\", \"Secret\": \"secret\"}'" > docker-credential-test; chmod +x docker-credential-test`)
	t.Setenv("PATH", os.Getenv("HOME")+":"+os.Getenv("PATH"))
	runPackage(t, push+" --ca-file ca.pem", 0, "sha256:")
}

func TestApplyFromDirectory(t *testing.T) {
	p := newPlanFixture(t, nil)
	inEmptyHome(t)
	runPackage(t, "init tuning --version 1.1.0", 0)
	kept := filepath.Join(filepath.Dir(p.dir), "work", imageFilesDir)
	apply := func(source string, status int, messages ...string) (archives []string) {
		t.Helper()
		out, stderr, code := p.run(t, "apply", "-f", p.file, "--image=tuning="+source)
		if code != status {
			t.Fatalf("exit status %d: %s%s", code, out, stderr)
		}
		containsAll(t, out+stderr, messages...)
		archives = names(t, kept)
		if len(archives) != 1 {
			t.Fatalf("got archives %q", archives)
		}
		if _, err := image.FromFile(filepath.Join(kept, archives[0]), image.Reference{Repository: "registry.test/tuning", Version: "1.0.0"}); err != nil {
			t.Error(err)
		}
		return archives
	}
	first := apply("tuning", 0, "has version 1.0.0, but config.json in tuning has package_version 1.1.0")
	apply("tuning", 0, "unchanged in")
	runShell(t, "sed -i s/1.1.0/1.0.0/ tuning/config.json")
	if second := apply("tuning", 0, "runs again from stage apply"); slices.Equal(first, second) {
		t.Errorf("the edit kept the archive %q", first)
	}

	digest := runPackage(t, "build tuning", 0)
	runPackage(t, "build tuning --artifact -o artifact.tar", 0)
	runShell(t, "mkdir layout; tar -xf artifact.tar -C layout")
	apply("layout", 0, "completed stages do not run again", "nodeagent rerun tuning --nodewright gpu --stage apply")

	p.write(t, p.file, gpu+"      containerSHA: "+digest+"\n")
	apply("tuning", 0)
	runShell(t, "echo >> tuning/skyhook_dir/apply.sh")
	apply("tuning", 2, "remove or update containerSHA")
	runShell(t, `sed -i 's/$/\r/' tuning/skyhook_dir/apply.sh`)
	apply("tuning", 2, "tuning/skyhook_dir/apply.sh:1: error: has Windows (CRLF) line endings")
}
