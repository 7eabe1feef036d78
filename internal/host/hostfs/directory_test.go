package hostfs_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

func TestLinksInSysfsStayInTheRoot(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	err := errors.Join(os.MkdirAll(at("host/sys"), 0o755), os.WriteFile(at("file"), []byte("outside"), 0o644), os.WriteFile(at("host/file"), []byte("inside"), 0o644),
		os.Symlink("../file", at("host/sys/relative")), os.Symlink("../../file", at("host/sys/upward")), os.Symlink("/file", at("host/sys/absolute")))
	if err != nil {
		t.Fatal(err)
	}
	root, err := hostfs.Open(at("host"))
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	for _, link := range []string{"/sys/relative", "/sys/upward", "/sys/absolute"} {
		if got, err := root.ReadFile(link); string(got) != "inside" {
			t.Errorf("read %s: %q, %v", link, got, err)
		}
		if got, err := root.Resolve(link); got != "/file" {
			t.Errorf("resolve %s: %q, %v", link, got, err)
		}
	}
	if _, err := root.Stat("/sys/missing"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v for a missing file", err)
	}
}
