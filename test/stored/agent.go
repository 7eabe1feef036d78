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

// ForEachGPUServer runs a subtest for each commit whose AgentState is that of a GPU server.
func ForEachGPUServer(t *testing.T, test func(t *testing.T, commit string)) {
	for _, commit := range []string{"704b3b14", "44fdc58c", "c6275df4", "d2062c16"} {
		t.Run(commit, func(t *testing.T) { test(t, commit) })
	}
}

// AgentState returns a copy of the state directory that the agent of a commit has written.
//
// The host of 704b3b14 has four GPUs and four InfiniBand cards. GPU 0000:11:00.0 has logged Xid 54, and 0000:12:00.0 has a failed
// row remap. Port mlx5_2/1 flaps, and mlx5_3/1 is lost. The second fan and the second power supply have failed.
//
// The host of 44fdc58c has the same parts and faults, and is in a rack. Its array md0 has failed. Of its two further RoCE ports, one
// is in a bond and one in a pod. GPU 0000:10:00.0 has a silenced Xid 54. In the boot before, that GPU had ECC errors, and
// 0000:12:00.0 and 0000:13:00.0 logged Xid 54. The first of these two faults was released. GPU N has the pod team/N.
//
// The host of c6275df4 has the parts and faults of 704b3b14. Its disk nvme1n1 under /var/lib/containerd has vanished, and so has
// the card of eth0 in bond0. Xid 54 of GPU 0000:10:00.0 is silenced by its code and its serial number, and 0000:13:00.0 has logged
// Xid 119. A DRA driver has run.
//
// The host of d2062c16 has the parts and faults of 704b3b14, and its previous boot ended in a crash. Its failed fan and power supply
// are redundant. The row remap of 0000:12:00.0 was pending before it failed. Xid 54 of GPU 0000:10:00.0 is silenced by its code and
// its serial number. GPU N has the pod team/N, and the array md0 is one pod's volume. Both members of bond0, eth0 and eth1, have
// worked. flanneld has run below the thin plugin of Multus.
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
