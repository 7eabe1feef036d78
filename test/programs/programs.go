// Package programs provides the binaries that tests run. The shipped ones are built by the Makefile, so tests run what
// users get, and all packages of a test run share one copy in bin/.
//
// It must not import the product.
package programs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// made maps each make target to a function that builds it once.
var made sync.Map

// Make brings a make target up to date, once per process.
func Make(target string) error {
	once, _ := made.LoadOrStore(target, sync.OnceValue(func() error { return build(target) }))
	return once.(func() error)()
}

// build runs make for a target, and makes the cached result of the test depend on the target's sources.
func build(target string) error {
	root, err := RepoRoot()
	if err != nil {
		return err
	}
	command := filepath.Join(root, "cmd", strings.TrimPrefix(target, "bin/"))
	if _, err := os.Stat(command); err != nil { // not a shipped binary
		return errors.Join(trackSources(root), runMake(root, target))
	}
	if err := errors.Join(trackInputs(root, command), runMake(root, target)); err != nil {
		return err
	}
	// go build touches a binary that is up to date, which would expire the cached result of every test that has run it.
	return os.Chtimes(filepath.Join(root, target), time.Time{}, time.Unix(0, 0))
}

func runMake(root, target string) error {
	// The lock keeps the test processes of several packages from writing the same binary at once.
	lock, err := os.Open(filepath.Join(root, "Makefile"))
	if err != nil {
		return fmt.Errorf("make %s: %w", target, err)
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("make %s: lock the Makefile: %w", target, err)
	}
	cmd := exec.Command("make", "--silent", target) //nolint:noctx // other tests share the result, so no test may cancel it
	cmd.Dir, cmd.Env = root, WithoutMake(os.Environ())
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("make %s: %w\n%s", target, err, out)
	}
	return nil
}

// TrackSources makes Go's cached result of the test's package expire when a source file or a script changes. Go tracks
// what a test opens, but not what TestMain or a child process opens. Make, Find, Path and Copy do that for the sources of
// their target.
func TrackSources(t testing.TB) {
	t.Helper()
	root, err := RepoRoot()
	if err == nil {
		err = trackSources(root)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func trackSources(root string) error {
	for _, dir := range []string{"api", "cmd", "deploy", "examples", "internal", "packaging", "test", "tools"} {
		// Opening a directory tracks the size and the modification time of each entry.
		if err := filepath.WalkDir(filepath.Join(root, dir), func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
			return fmt.Errorf("list the sources: %w", err)
		}
	}
	return nil
}

// trackInputs tracks only the packages that a command links, so that a change of the controller does not repeat the tests of the
// agent.
func trackInputs(root, command string) error {
	inputs, err := inputsOf(command)
	if err != nil {
		return err
	}
	for _, path := range append(inputs, filepath.Join(root, "go.mod")) {
		if err := track(path); err != nil {
			return fmt.Errorf("list the sources of %s: %w", command, err)
		}
	}
	return nil
}

func track(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return file.Close()
}

// inputsOf returns the directories and the embedded files of this module's packages that a command links.
func inputsOf(command string) ([]string, error) {
	const format = `{{if and .Module .Module.Main}}{{println .Dir}}{{range .EmbedFiles}}{{$.Dir}}/{{println .}}{{end}}{{end}}`
	cmd := exec.Command("go", "list", "-deps", "-f", format) //nolint:noctx // other tests share the result
	cmd.Dir = command
	cmd.Env = append(os.Environ(), "CGO_ENABLED=1") // for nvmlprobe
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages of %s: %w", command, err)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}

// WithoutMake removes the variables through which a calling make passes its options to sub-makes.
func WithoutMake(env []string) []string {
	return slices.DeleteFunc(env, func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return name == "MAKEFLAGS" || name == "MAKELEVEL" || name == "MFLAGS"
	})
}

// Find returns the absolute path of bin/<name>, for example "nodeagent" or "tools/image", and builds it first if it is
// out of date. The caller must not change the file.
func Find(name string) (string, error) {
	root, err := RepoRoot()
	if err != nil {
		return "", err
	}
	return filepath.Join(root, "bin", name), Make("bin/" + name)
}

// Path is Find for a test.
func Path(t testing.TB, name string) string {
	t.Helper()
	if name == "nvmlprobe" {
		NeedsCompiler(t)
	}
	path, err := Find(name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// Copy copies bin/<name> into dir and returns the path of the copy.
func Copy(t testing.TB, name, dir string) string {
	t.Helper()
	to := filepath.Join(dir, name)
	// A separate process writes the file. If this one did, a child that another test forks meanwhile would inherit the
	// descriptor, and executing the copy would fail with ETXTBSY.
	if out, err := exec.CommandContext(t.Context(), "install", "-D", Path(t, name), to).CombinedOutput(); err != nil {
		t.Fatalf("copy %s: %v\n%s", name, err, out)
	}
	return to
}

// Go runs `go <verb> <args>` in dir ("" is the working directory) with the flags of the shipped binaries, so that it reuses
// their compiled dependencies. Use it for binaries that are not shipped. The result is static.
func Go(ctx context.Context, dir, verb string, args ...string) error {
	return runGo(ctx, dir, []string{"CGO_ENABLED=0"}, verb, args...)
}

// goWithNVML is Go with the further flags of nvmlprobe, for a binary that loads NVIDIA's library.
func goWithNVML(ctx context.Context, dir, verb string, args ...string) error {
	env := []string{"CGO_ENABLED=1", "CGO_CFLAGS=-Wno-deprecated-declarations"}
	return runGo(ctx, dir, env, verb, append([]string{"-ldflags=-s -w -extldflags=-Wl,-z,lazy"}, args...)...)
}

func runGo(ctx context.Context, dir string, env []string, verb string, args ...string) error {
	flags := []string{verb, "-trimpath", "-tags=grpcnotrace,kustomize_disable_go_plugin_support", "-gcflags=all=-dwarf=false", "-ldflags=-s -w"}
	cmd := exec.CommandContext(ctx, "go", append(flags, args...)...)
	cmd.Dir = dir
	cmd.Env = slices.Concat(os.Environ(), env, []string{"GOWORK=off", "GOGC=400"})
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go %s %s: %w\n%s", verb, strings.Join(args, " "), err, out)
	}
	return nil
}

var moduleLine = regexp.MustCompile(`(?m)^module github\.com/fettle-dev/fettle$`)

// RepoRoot returns the absolute path of the checkout that contains the working directory.
func RepoRoot() (string, error) {
	start, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("find the checkout: %w", err)
	}
	for dir := start; ; dir = filepath.Dir(dir) {
		text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
		if err == nil && moduleLine.Match(text) {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("find the checkout: no go.mod of github.com/fettle-dev/fettle in %s or above; run it inside the checkout", start)
		}
	}
}
