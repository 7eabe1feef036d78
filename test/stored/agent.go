package stored

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/test/programs"
)

// BootID is the boot in which the files of AgentState were written.
const BootID = "7d0c1f0e-52a1-4c57-9a43-0b6f3a1d8e21"

// AgentState returns a copy of the state directory that the agent of a commit has written.
//
// The host of 704b3b14 has four GPUs and four InfiniBand cards. GPU 0000:11:00.0 has logged Xid 54, and 0000:12:00.0 has a failed
// row remap. Port mlx5_2/1 flaps, and mlx5_3/1 is lost. The second fan and the second power supply have failed.
func AgentState(t testing.TB, commit string) string {
	t.Helper()
	root, err := programs.RepoRoot()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(root, "internal/agent/testdata", commit))); err != nil {
		t.Fatal(err)
	}
	return dir
}

// DecodeState is Decode for the content of a state file, or for the value below some of its keys.
func DecodeState(t testing.TB, path string, into any, keys ...string) {
	t.Helper()
	var file map[string]json.RawMessage
	Decode(t, path, &file)
	raw := file["content"]
	for _, key := range keys {
		var object map[string]json.RawMessage
		decode(t, path, raw, &object)
		raw = object[key]
	}
	decode(t, path, raw, into)
}
