package preflight

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/test/tier"
)

// The package checks must leave no files or directories behind, and must report a directory that is not writable.
func TestPreflightOfPackages(t *testing.T) {
	tier.Root(t)
	dir := t.TempDir()
	host, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { host.Close() })
	c := config.Work{PackageRoot: "/packages", LogRoot: "/logs"}
	if f := checkPackageDirs(host, c); !f.OK || f.Required {
		t.Errorf("%+v", f)
	}
	if f := checkFileOwnership(filepath.Join(dir, "state")); !f.OK || f.Required {
		t.Errorf("%+v", f)
	}
	if f := checkStateDir(filepath.Join(dir, "var/lib/state")); !f.OK {
		t.Errorf("%+v", f)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the host contains %v, %v, want it empty", left, err)
	}
	if err := os.WriteFile(filepath.Join(dir, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.LogRoot = "/file/logs"
	if f := checkPackageDirs(host, c); f.OK || f.Detail == "" {
		t.Errorf("%+v", f)
	}
	if f := checkFileOwnership(filepath.Join(dir, "file")); f.OK || f.Detail == "" {
		t.Errorf("%+v", f)
	}
}

// A file that has a name while it is in use would outlast a killed process.
func TestPreflightFileHasNoName(t *testing.T) {
	dir := t.TempDir()
	file, err := createUnnamed(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the directory contains %v, %v, want it empty", left, err)
	}
}
