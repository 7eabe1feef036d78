package fakenvml

import (
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/fettle-dev/fettle/test/programs"
)

//go:embed library
var sources embed.FS

// Library is a fake libnvidia-ml.so.1 together with the scenario file that defines its responses.
type Library struct {
	t   testing.TB
	dir string
	// Path is the path of the shared library.
	Path string

	mu    sync.Mutex
	lines []string
}

// NewLibrary builds the library for a driver branch, such as 550, in a temporary directory.
func NewLibrary(t testing.TB, branch int) *Library {
	t.Helper()
	dir := t.TempDir()
	l := &Library{t: t, dir: dir, Path: filepath.Join(dir, "libnvidia-ml.so.1")}
	Compile(t, branch, l.Path)
	l.Set()
	return l
}

// AddCUDA puts a fake libcuda.so.1 beside the library. It reads the same scenario.
func (l *Library) AddCUDA() {
	l.t.Helper()
	CompileCUDA(l.t, filepath.Join(l.dir, "libcuda.so.1"))
}

// build is a source file and the driver branch for which it is compiled.
type build struct {
	source, soname string
	branch         int
}

// compiled maps each build to the content of its library.
var compiled sync.Map

// Compile writes the library with the symbols of a driver branch to path. Later calls reuse the compiler's output.
func Compile(t testing.TB, branch int, path string) {
	t.Helper()
	build{"fakenvml.c", "libnvidia-ml.so.1", branch}.write(t, path)
}

// CompileCUDA writes the fake libcuda to path.
func CompileCUDA(t testing.TB, path string) {
	t.Helper()
	build{"fakecuda.c", "libcuda.so.1", 550}.write(t, path)
}

func (b build) write(t testing.TB, path string) {
	t.Helper()
	programs.NeedsCompiler(t)
	library, ok := compiled.Load(b)
	if !ok {
		library = b.compile(t)
		compiled.Store(b, library)
	}
	// A running process may have mapped the old file, so it is replaced and not overwritten.
	if err := os.WriteFile(path+".next", library.([]byte), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".next", path); err != nil {
		t.Fatal(err)
	}
}

func (b build) compile(t testing.TB) []byte {
	t.Helper()
	dir := t.TempDir()
	code, path := filepath.Join(dir, "library", b.source), filepath.Join(dir, b.soname)
	if err := os.CopyFS(dir, sources); err != nil {
		t.Fatal(err)
	}
	compiler := exec.CommandContext(t.Context(), "cc", "-shared", "-fPIC", "-O1", "-Wall", "-Wno-format-truncation", fmt.Sprintf("-DDRIVER=%d", b.branch), "-Wl,-Bsymbolic,-soname,"+b.soname, "-o", path, code, "-ldl")
	if out, err := compiler.CombinedOutput(); err != nil {
		t.Fatalf("compile the library: %v\n%s", err, out)
	}
	library, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return library
}

// Set replaces the scenario with lines. The change takes effect at the next device count call.
func (l *Library) Set(lines ...string) {
	l.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = lines
	l.write()
}

// Add appends lines to the scenario. If a key is repeated, the last line wins.
func (l *Library) Add(lines ...string) {
	l.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, lines...)
	l.write()
}

// write replaces the file atomically, because the library may be reading it.
func (l *Library) write() {
	l.t.Helper()
	next := filepath.Join(l.dir, "scenario.next")
	if err := os.WriteFile(next, []byte(strings.Join(l.lines, "\n")+"\n"), 0o600); err != nil {
		l.t.Fatal(err)
	}
	if err := os.Rename(next, filepath.Join(l.dir, "scenario")); err != nil {
		l.t.Fatal(err)
	}
}

// Healthy returns a scenario with healthy GPUs at the given addresses. Each has 18 NVLinks, is registered with the
// fabric, and has ECC enabled and no errors.
func Healthy(addresses ...string) []string {
	lines := []string{fmt.Sprintf("count %d", len(addresses))}
	for i, address := range addresses {
		for _, line := range []string{
			"pci " + address, "ecc 1", "ecc.volatile 0", "ecc.aggregate 0",
			"remap.correctable 0", "remap.uncorrectable 0", "remap.pending 0", "remap.failed 0",
			"links 18", "field.161 0", "field.162 0", "field.163 0", "fabric 3", "fabric.health 0x11aa",
			"field.230 0", "field.82 50", "temperature 41", "threshold.0 92", "threshold.1 89", "threshold.2 95", "mig 0",
		} {
			lines = append(lines, fmt.Sprintf("%d.%s", i, line))
		}
	}
	return lines
}
