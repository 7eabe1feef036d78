package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/recording"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

func TestRecordingNeverSilentlyLosesTheFaultOfALog(t *testing.T) {
	const (
		named     = "Dec 05 04:23:20 gpu-17 kernel: "
		unnamed   = "[ 9.000000] "
		lostDisk  = "nvme nvme1: Removing after probe failure status: -19"
		rejection = "record on the node"
	)
	laptop := fakenvml.NewHost(t)
	server := newRecordedHost(t).Host
	for _, h := range []*fakenvml.Host{laptop, server} {
		h.Write("/etc/hostname", "")
		h.Write("/proc/1/mountinfo", "30 1 259:1 / /var/lib/kubelet/pods/a/volumes/kubernetes.io~csi/data/mount rw - xfs /dev/nvme1n1 rw\n")
	}
	for _, tc := range []struct {
		name            string
		host            *fakenvml.Host
		node, log, want string
		code            int
	}{
		{"an Xid without GPUs", laptop, "pc", named + lostGPU, rejection, 2},
		{"the same under the node's name", laptop, "gpu-17", named + lostGPU, rejection, 2},
		{"an Xid in dmesg", laptop, "pc", unnamed + lostGPU, rejection, 2},
		{"a disk that has another role here", laptop, "pc", unnamed + lostDisk, rejection, 2},
		{"a disk of another server", server, "gpu-18", named + lostDisk, rejection, 2},
		{"a disk of this server", server, "gpu-17.example", named + lostDisk, "for the log alone", 0},
		{"an Xid with GPUs", server, "gpu-18", named + lostGPU, "", 1},
		{"a fault that needs no device", laptop, "pc", named + "kernel BUG at mm/slub.c:42!", "", 1},
		{"a healthy log", laptop, "pc", named + "Linux version 6.8.0", "", 0},
	} {
		file := filepath.Join(t.TempDir(), "out")
		_, stderr, code := run(t, "check", "gpu-xid", "kernel-log", "storage-log", "--record", file,
			"--host-root", tc.host.Dir, "--node-name", tc.node, "--kernel-log", writeLog(t, nil, tc.log))
		if _, err := os.Stat(file); code != tc.code || !strings.Contains(stderr, tc.want) || (err != nil) != (code == 2) {
			t.Errorf("%s: exit status %d, file error %v\n%s", tc.name, code, err, stderr)
		}
	}
}

func TestOversizedLogIsRejectedBeforeItIsRecorded(t *testing.T) {
	unread := writeLog(t, nil, "") // reading it would find no kernel message
	if err := os.Truncate(unread, recording.MaxSize+1); err != nil {
		t.Fatal(err)
	}
	repeated := func(text string, lines int) string {
		return writeLog(t, nil, strings.Repeat("[ 1.000000] a "+strings.Repeat(text, 900)+"\n", lines))
	}
	for name, log := range map[string]string{"bytes": unread, "escaped bytes": repeated(`"`, 19_000), "values": repeated(",", 2300), "objects": repeated("{", 230)} {
		stdout, stderr, code := run(t, "check", "--record=-", "--host-root", hostRoot(t, nil), "--kernel-log", log)
		if code != 2 || stdout != "" || !strings.Contains(stderr, "the log is too large for a recording") {
			t.Errorf("too many %s: exit status %d: %s", name, code, stderr)
		}
	}
}
