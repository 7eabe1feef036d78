// Package gpureset_test runs the example's script against stand-ins for nvidia-smi, systemctl and chroot.
package gpureset_test

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/programs"
)

// nvidiaSMI has the GPUs 17, with persistence mode, and 3b. It logs the calls that change something. RESET selects how a reset ends.
const nvidiaSMI = `#!/bin/sh
case "$*" in
"-i 0000:17:00.0 --query-gpu"*) echo Enabled; exit ;;
"-i 0000:3b:00.0 --query-gpu"*) echo "${MODE:-Disabled}"; exit ;;
*--query-gpu*) echo "No devices were found"; exit 6 ;;
esac
echo "$*" >> "$GPU_RESET_ROOT/calls"
[ "$1" = --gpu-reset ] || exit 0
case ${RESET:-} in
busy) echo "GPU 00000000:17:00.0: In use by another client"; exit 255 ;;
busy-once) [ -e "$GPU_RESET_ROOT/tried" ] || { : > "$GPU_RESET_ROOT/tried"; echo "In use by another client"; exit 255; } ;;
old-driver) echo "GPU 00000000:17:00.0 is currently in use by another process."; exit 255 ;;
broken) echo "Unknown Error"; exit 255 ;;
stopped) kill -TERM "$(cat "$GPU_RESET_ROOT/pid")"; exit 143 ;;
esac
`

// With DGX, systemctl has the services of NVSM, which all stop with the first.
const systemctl = `#!/bin/sh
case "${DGX:-} $*" in "1 is-active --quiet nvsm"*) ! grep -q "stop nvsm" "$GPU_RESET_ROOT/calls"; exit ;; esac
[ "$1" != is-active ] || { [ "$3" = nvidia-dcgm ] || [ "$3" = nvidia-persistenced ]; exit; }
echo "$*" >> "$GPU_RESET_ROOT/calls"
`

const chroot = `#!/bin/sh
dir=$1 program=$2; shift 2; exec "$dir/usr/bin/$program" "$@"
`

func TestReset(t *testing.T) {
	programs.TrackSources(t)
	const (
		first, second = "0000:17:00.0", "0000:3b:00.0"
		before        = "-i " + first + " -pm 0\nstop nvidia-dcgm\nstop nvidia-persistenced\n"
		reset         = "--gpu-reset -i " + first + "\n"
		after         = "start nvidia-persistenced\nstart nvidia-dcgm\n-i " + first + " -pm 1\n"
		record        = "fettle: GPU reset: " + first + "\n"
	)
	for _, tc := range []struct {
		name, subjects, env, at, mode string
		calls, kmsg, failure          string
	}{
		{name: "one GPU", subjects: first, calls: before + reset + after, kmsg: record},
		{name: "two GPUs", subjects: first + "\n" + second, calls: before + "--gpu-reset -i " + first + "," + second + "\n" + after, kmsg: record + "fettle: GPU reset: " + second + "\n"},
		{name: "driver container", subjects: first, at: "run/nvidia/driver/usr/bin", calls: before + reset + after, kmsg: record},
		{name: "GKE", subjects: first, at: "home/kubernetes/bin/nvidia/bin", calls: before + reset + after, kmsg: record},
		{name: "no nvidia-smi", subjects: first, at: "elsewhere", failure: "nvidia-smi is not in"},
		{name: "no subjects", failure: "names no GPU"},
		{name: "blank subjects", subjects: " \n", failure: "names no GPU"},
		{name: "subject is a unit", subjects: first + "\nnvidia-fabricmanager.service", failure: "not a PCI address"},
		{name: "subject is a pattern", subjects: "*", failure: "* is not a PCI address"},
		{name: "subject is not a GPU", subjects: first + "\n0000:05:00.0", failure: "No devices were found"},
		{name: "in use for a moment", subjects: first, env: "RESET=busy-once", calls: before + reset + reset + after, kmsg: record},
		{name: "stays in use", subjects: first, env: "RESET=busy", calls: before + reset + reset + reset + after, failure: "In use by another client"},
		{name: "in use with an old driver", subjects: first, env: "RESET=old-driver", calls: before + reset + reset + reset + after, failure: "a GPU open: monitor (42)\n"},
		{name: "DGX", subjects: second, env: "DGX=1", kmsg: "fettle: GPU reset: " + second + "\n",
			calls: "stop nvsm\nstop nvsm-mqtt\nstop nvsm-core\nstop nvsm-api-gateway\nstop nvsm-notifier\nstop nvidia-dcgm\nstop nvidia-persistenced\n" +
				"--gpu-reset -i " + second + "\n" +
				"start nvidia-persistenced\nstart nvidia-dcgm\nstart nvsm-notifier\nstart nvsm-api-gateway\nstart nvsm-core\nstart nvsm-mqtt\nstart nvsm\n"},
		{name: "reset fails", subjects: first, env: "RESET=broken", calls: before + reset + after, failure: "Unknown Error"},
		{name: "step is stopped", subjects: first, env: "RESET=stopped", calls: before + reset + after, failure: "resetting"},
		{name: "check passes", mode: "check", subjects: first},
		{name: "check fails", mode: "check", subjects: second, env: "MODE=[GPU requires reset]", failure: "still requires a reset"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			root := fakeHost(t, cmp.Or(tc.at, "bin"))
			cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", `echo $$ > "$GPU_RESET_ROOT/pid"; exec package/skyhook_dir/gpu-reset.sh "$0"`, cmp.Or(tc.mode, "reset"))
			cmd.Env = []string{
				"PATH=" + root + "/bin", "GPU_RESET_ROOT=" + root, "GPU_RESET_TRIES=3", "GPU_RESET_PAUSE=0", "FETTLE_REPAIR_SUBJECTS=" + tc.subjects, cmp.Or(tc.env, "RESET="),
			}
			out, err := cmd.CombinedOutput()
			if (err != nil) != (tc.failure != "") || !strings.Contains(string(out), tc.failure) {
				t.Errorf("got %v with output %q, want the failure %q", err, out, tc.failure)
			}
			for file, want := range map[string]string{"calls": tc.calls, "dev/kmsg": tc.kmsg} {
				if got, err := os.ReadFile(filepath.Join(root, file)); err != nil || string(got) != want {
					t.Errorf("%s has (error %v):\n%swant:\n%s", file, err, got, want)
				}
			}
		})
	}
}

// fakeHost returns a directory with nvidia-smi in smiDir. Its bin is the whole PATH, so that the script cannot find a real
// nvidia-smi or systemctl.
func fakeHost(t *testing.T, smiDir string) string {
	t.Helper()
	root := t.TempDir()
	for name, content := range map[string]string{smiDir + "/nvidia-smi": nvidiaSMI, "bin/systemctl": systemctl, "bin/chroot": chroot, "calls": "", "dev/kmsg": "", "proc/42/comm": "monitor", "proc/42/fd/0": "", "proc/43/fd/0": ""} {
		file := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(content), 0o700)); err != nil {
			t.Fatal(err)
		}
	}
	for _, tool := range []string{"cat", "grep", "readlink", "sleep", "tr"} {
		at, err := exec.LookPath(tool)
		if err = errors.Join(err, os.Symlink(at, filepath.Join(root, "bin", tool))); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("/dev/nvidia0", root+"/proc/42/fd/3"); err != nil {
		t.Fatal(err)
	}
	return root
}
