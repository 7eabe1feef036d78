package execute

import (
	"os/exec"
	"path/filepath"
	"testing"
)

func TestCopyTree(t *testing.T) {
	const image = "mkdir -p from/d/empty outside; echo image > from/d/f; chmod 640 from/d/f; ln -s f from/d/link"
	const restored = `[ "$(cat to/d/link)" = image -a -d to/d/empty ]; `
	const mode = `stat -c %a to/d/f | grep -x `
	for _, tc := range []struct {
		name, change string
		policy       copyPolicy
		written      bool
		check        string
	}{
		{"nothing changed", "", restoreChanged, false, restored + mode + "640"},
		{"deleted", "rm -r to/d", restoreChanged, true, restored + mode + "640"},
		{"edited with the same size and time", "echo IMAGE > to/d/f; touch -r from/d/f to/d/f", restoreChanged, true, restored},
		{"link changed", "ln -sf g to/d/link", restoreChanged, true, restored},
		{"added files stay", "touch to/d/added; rm to/d/f", restoreChanged, true, restored + "ls to/d/added"},
		{"a changed mode stays", "chmod 755 to/d/f", restoreChanged, false, mode + "755"},
		{"the image's write access of others is dropped", "chmod 777 from/d from/d/f", replaceAll, true, mode + "755; stat -c %a to/d | grep -x 755"},
		{"so is that of an earlier copy", "chmod 666 to/d/f", restoreChanged, true, mode + "644"},
		{"a new image sets the mode", "chmod 755 to/d/f", replaceAll, true, mode + "640"},
		{"a directory became a link", "rm -r to/d; ln -s ../outside to/d", restoreChanged, true, restored + "rmdir outside"},
		{"a hard link is not written through", "echo host > outside/f; ln -f outside/f to/d/f", restoreChanged, true, restored + "grep host outside/f"},
		{"a crash left half a file", "rm to/d/f; echo ima > " + temporaryPath("to/d/f"), restoreChanged, true, restored + "diff -r from to"},
		{"only missing files", "echo edited > to/d/f; rm to/d/link", restoreMissing, true, "grep edited to/d/link"},
		{"only missing files, and a directory became a link", "rm -r to/d; ln -s ../outside to/d", restoreMissing, false, "rmdir outside"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			shell := func(script string) {
				t.Helper()
				cmd := exec.Command("sh", "-exc", script)
				cmd.Dir = dir
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%v: %s", err, out)
				}
			}
			from, to := filepath.Join(dir, "from"), filepath.Join(dir, "to")
			shell(image)
			if _, err := copyTree(from, to, replaceAll); err != nil {
				t.Fatal(err)
			}
			shell(tc.change)
			if written, err := copyTree(from, to, tc.policy); err != nil || written != tc.written {
				t.Errorf("got written %t and error %v", written, err)
			}
			shell(tc.check)
		})
	}
}
