package command

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/recording"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/programs"
)

// recordedHost is a host with eight GPUs and eight InfiniBand ports, whose checks are recorded.
type recordedHost struct {
	*fakenvml.Host
	*fakenvml.Library
	t *testing.T
	// checks are more entries of the configuration, and messages are those in the kernel log.
	checks   string
	messages []string
}

func newRecordedHost(t *testing.T) *recordedHost {
	for _, kind := range catalogue.Kinds() { // no verdict may depend on the speed of the machine
		if !kind.Template {
			prefix := "FETTLE_CHECKS_" + strings.ToUpper(strings.ReplaceAll(kind.Name, "-", "_"))
			t.Setenv(prefix+"_INTERVAL", "24h")
			t.Setenv(prefix+"_TIMEOUT", "1h")
		}
	}
	h := &recordedHost{Host: fakenvml.NewDGX(t, "550.54.15"), Library: fakenvml.NewLibrary(t, 565), t: t}
	h.Set(fakenvml.Healthy(fakenvml.EightGPUs...)...)
	for i := range 8 {
		h.setPort(i, "4: ACTIVE", "5: LinkUp")
	}
	return h
}

func (h *recordedHost) setPort(i int, state, physical string) {
	for file, content := range map[string]string{"state": state, "phys_state": physical, "rate": "400 Gb/sec (4X NDR)"} {
		h.Write(fmt.Sprintf("/sys/class/infiniband/mlx5_%d/ports/1/%s", i, file), content+"\n")
	}
}

// record returns the recording and the report. It then deletes the host.
func (h *recordedHost) record() (content string, report checkReport) {
	content, report = h.recordAndKeep()
	h.Remove("/")
	h.Set()
	return content, report
}

func (h *recordedHost) recordAndKeep() (content string, report checkReport) {
	log := "[ 0.1] Linux version 6.8.0\n"
	for i, message := range h.messages {
		log += fmt.Sprintf("[ %d.000000] %s\n", 1000+i, message)
	}
	h.Write("/dmesg", log)
	h.Write("/config", fmt.Sprintf("stateDir: %s\nchecks:\n- {name: gpu-nvml, program: %s, library: %s}\n%s", h.Dir, programs.Path(h.t, "nvmlprobe"), h.Path, h.checks))
	report, _ = checkAsJSON(h.t, "--record="+h.Dir+"/out", "--config="+h.Dir+"/config", "--host-root="+h.Dir, "--kernel-log="+h.Dir+"/dmesg", "--node-name=kube-rack7")
	saved, err := os.ReadFile(h.Dir + "/out")
	if err != nil {
		h.t.Fatal(err)
	}
	return string(saved), report
}

func checkAsJSON(t *testing.T, args ...string) (report checkReport, stderr string) {
	t.Helper()
	out, stderr, _ := run(t, append([]string{"check", "-o", "json"}, args...)...)
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatalf("%v\n%s", err, stderr)
	}
	return report, stderr
}

func replayFlag(t *testing.T, content string) string {
	return "--replay=" + filepath.Join(hostRoot(t, map[string]string{"node.json": content}), "node.json")
}

func verdictsOf(report checkReport) (list []string) {
	for _, c := range report.Checks {
		list = append(list, fmt.Sprintln(c.Name, c.Condition, c.Verdict, c.Reason, c.Subjects))
	}
	return list
}

func hasReason(report checkReport, reason string) bool {
	return slices.ContainsFunc(report.Checks, func(c reportCheck) bool { return c.Reason == reason })
}

func TestRecordingReplaysToTheSameVerdicts(t *testing.T) {
	gpu := fakenvml.EightGPUs[3]
	for _, tc := range []struct {
		reason, nvml, checks, message string
		change                        func(*recordedHost)
	}{
		{reason: "OK"},
		{reason: "GPULost", nvml: "3.* 15"},
		{reason: "DriverLibraryMismatch", nvml: "nvmlInit_v2 18"},
		{reason: "NVMLCrashed", nvml: "crash 3.nvmlDeviceGetRemappedRows"},
		{reason: "GPUNeedsReset", nvml: "3.field.230 1"},
		{reason: "RowRemapFailed", nvml: "3.remap.failed 1"},
		{reason: "SRAMThresholdExceeded", nvml: "3.sram.exceeded 1"},
		{reason: "NVLinkDown", nvml: "3.link.2 0", checks: "- {name: gpu-nvlink, severity: degraded, condition: example.com/Links}"},
		{reason: "FabricNotReady", nvml: "3.fabric 2"},
		{reason: "GPUTooHot", nvml: "3.temperature 93"},
		{reason: "MIGModePending", nvml: "3.mig.pending 1"},
		{reason: "VBIOSVersionNotAccepted", checks: "- {name: gpu-versions, vbios: [96.00.30.00.01]}"},
		{reason: "GPUMissing", checks: "- {name: gpu-pci, gpus: 16, dependsOn: [kubelet]}"},
		{reason: "XidRebootRequired", message: "NVRM: Xid (PCI:0000:61:00): 79, pid=1, GPU has fallen off the bus."},
		{reason: "XidFatal", message: "NVRM: Xid (PCI:0000:61:00): 13, pid=1, x", checks: "- {name: gpu-xid, rules: [{codes: [13], severity: fatal, action: contact}]}"},
		{reason: "LogPatternMatched", message: "pump of kube-rack7 stopped", checks: `- {name: pump, kind: log-pattern, pattern: 'of kube-rack7 \w+'}`},
		{reason: "DriverNotLoaded", change: func(h *recordedHost) { h.UnloadDriver() }},
		{reason: "GPUNotDriven", change: func(h *recordedHost) { h.Bind(gpu, "") }},
		{reason: "DeviceNodeMissing", change: func(h *recordedHost) { h.Remove("/dev/nvidia3") }},
		{reason: "GPUFellOffTheBus", change: func(h *recordedHost) { h.SetSilent(gpu, true) }},
		{reason: "InfiniBandPortLost", change: func(h *recordedHost) { h.setPort(2, "1: DOWN", "2: Polling") }},
		{reason: "VolumeFailed", message: "nvme nvme1: Removing after probe failure status: -19", change: func(h *recordedHost) {
			h.Write("/proc/1/mountinfo", "30 1 259:1 / /var/lib/kubelet/pods/5f3a9c1e-77b2-4d0a-9e11-c0ffee123456/volumes/kubernetes.io~csi/data/mount rw - xfs /dev/nvme1n1 rw\n")
		}},
		{reason: "GPUCountLow", change: func(h *recordedHost) {
			root, err := hostfs.Open(h.Dir)
			if err != nil {
				h.t.Fatal(err)
			}
			defer root.Close()
			inventory.Open(h.Dir, root, slog.New(slog.DiscardHandler)).Expect("GPUs", 10, 0)
		}},
	} {
		t.Run(tc.reason, func(t *testing.T) {
			h := newRecordedHost(t)
			h.Add(tc.nvml)
			h.checks = tc.checks
			h.messages = []string{tc.message}
			if tc.change != nil {
				tc.change(h)
			}
			content, live := h.record()
			if !hasReason(live, tc.reason) || (live.Status == "Healthy") != (tc.reason == "OK") {
				t.Errorf("on the host: %s", verdictsOf(live))
			}
			replayed, stderr := checkAsJSON(t, replayFlag(t, content))
			if !slices.Equal(verdictsOf(replayed), verdictsOf(live)) || !strings.Contains(stderr, "gpu-device-plugin") {
				t.Errorf("got %s, want %s\n%s", verdictsOf(replayed), verdictsOf(live), stderr)
			}
		})
	}
}

func TestRecordingHasNoIdentifiers(t *testing.T) {
	h := newRecordedHost(t)
	h.Add("3.uuid GPU-5f3a9c1e-77b2-4d0a-9e11-c0ffee123456")
	h.Write("/etc/hostname", "trainer-12.acme.example\n")
	h.Write("/sys/class/dmi/id/product_serial", "J7QX4Z3\n")
	h.Write("/sys/class/dmi/id/product_uuid", "4c4c4544-0037-5110-8058-cac04f345a33\n")
	h.Write("/proc/1/mountinfo", "30 1 0:50 / /data rw - nfs4 bigfiler:/export rw,addr=10.20.30.40\n31 1 253:0 / / rw - xfs /dev/mapper/trainer--12-root rw\n")
	h.messages = []string{
		"Kernel command line: ro token=opensesame",
		"chassis J7QX4Z3 of TRAINER-12 (trainer-12.acme.example) has board 1654922006536",
		"NVRM: GPU Board Serial Number: 1654922006536",
		"NVRM: Xid (PCI:0000:61:00): 79, pid=1, name=kube-rack7, GPU-5f3a9c1e-77b2-4d0a-9e11-c0ffee123456 has fallen off the bus.",
		"mlx5_0: port GUID b8ce:f603:00a1:b2c3",
		"nvme nvme1: Removing after probe failure status: -19",
		"nfs: server bigfiler not responding, still trying",
	}
	content, _ := h.record()
	replayed, stderr := checkAsJSON(t, replayFlag(t, content))
	if !hasReason(replayed, "XidRebootRequired") || !strings.Contains(content, ":/export") || strings.Contains(stderr, "warning") {
		t.Errorf("the recording is incomplete: %s\n%s", verdictsOf(replayed), stderr)
	}
	all := strings.ToLower(fmt.Sprint(content, replayed))
	for _, identifier := range []string{"5f3a9c1e", "c0ffee", "trainer", "acme", "rack7", "j7qx4z3", "4c4c4544", "bigfiler", "10.20.30", "1654922006536", "b8ce:", "opensesame"} {
		if strings.Contains(all, identifier) {
			t.Errorf("%s was not replaced", identifier)
		}
	}
}

func TestReplayUsesOnlyTheRecording(t *testing.T) {
	content, _ := newRecordedHost(t).record()
	outside := fakenvml.NewDGX(t, "550.54.15").Dir
	script := filepath.Join(outside, "script")
	if err := os.WriteFile(script, []byte("#!/bin/sh\n: > \"$0.ran\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	useScript := []map[string]any{{"name": "gpu-nvml", "program": script, "library": script}}
	for want, edit := range map[string]func(*recording.Recording){
		"NVML of driver 550.54.15 is responding": func(r *recording.Recording) { r.Checks = useScript },
		"the recording has no NVML sample": func(r *recording.Recording) {
			r.Checks = useScript
			r.NVML.Reading = nil
		},
		`unknown kind "exec"`: func(r *recording.Recording) {
			r.Checks = []map[string]any{{"name": "x", "kind": "exec", "command": []string{script}}}
		},
		`unknown check "gpu-device-plugin"`: func(r *recording.Recording) { r.Checks[0] = map[string]any{"name": "gpu-device-plugin"} },
		"there is no NVIDIA GPU": func(r *recording.Recording) {
			r.Files["/sys"] = hostfs.Entry{Type: "link", Target: "../../.." + outside + "/sys"}
		},
		"is not a clean absolute path": func(r *recording.Recording) { r.Files["/.."+script+".ran"] = hostfs.Entry{Type: "file"} },
		"gpu-fabric was recorded as ok (OK), but replays as fatal (FabricManagerDown)": func(r *recording.Recording) {
			r.Systemd = &recording.Units{States: map[string]recording.UnitState{"nvidia-fabricmanager.service": {Load: "loaded", Active: "failed"}}}
		},
	} {
		r, err := recording.Read(strings.NewReader(content))
		if err != nil {
			t.Fatal(err)
		}
		edit(r)
		edited, err := r.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if out, stderr, _ := run(t, "check", "-o", "wide", replayFlag(t, string(edited))); !strings.Contains(out+stderr, want) {
			t.Errorf("want %q, got\n%s%s", want, out, stderr)
		}
		if _, err := os.Stat(script + ".ran"); err == nil {
			t.Fatalf("%s: the replay ran the script or wrote a file", want)
		}
	}
}

func TestReplayRejectsInvalidFiles(t *testing.T) {
	const start = `{"fettleRecording": 1, "checks": [{"name": "gpu-pci"}],` + "\n"
	for want, content := range map[string]string{
		"line 1: unexpected end":      "",
		"line 2: unexpected end":      start,
		"use --kernel-log":            "[ 1.000000] Linux version 6.8.0",
		"fettleRecording is missing":  "{}",
		"use a newer one":             `{"fettleRecording": 2, "files": 1}`,
		"checks: the list is empty":   `{"fettleRecording": 1}`,
		"checks[gpu-pci].gpus":        `{"fettleRecording": 1, "checks": [{"name": "gpu-pci", "gpus": -1}]}`,
		`unknown field "hostRoot"`:    start + `"hostRoot": "x"}`,
		"unexpected number at .files": start + `"files": 1}`,
		`unknown type "pipe"`:         start + `"files": {"/a": {"type": "pipe"}}}`,
		"kernelLog: records[0]":       start + `"kernelLog": {"records": ["text"]}}`,
		"more than 256 GPUs":          start + `"nvml": {"reading": {"sample": {"devices": [{}` + strings.Repeat(",{}", 256) + `]}}}}`,
		"more than 200000 objects":    strings.Repeat("{}", 200_001),
		"larger than 32 MiB":          strings.Repeat(" ", recording.MaxSize+1),
	} {
		if _, stderr, code := run(t, "check", replayFlag(t, content)); code != 2 || !strings.Contains(stderr, want) || !strings.Contains(stderr, "node.json: ") {
			t.Errorf("want %q, got exit status %d: %s", want, code, stderr)
		}
	}
}

func TestRecordAndReplayArguments(t *testing.T) {
	host := "--host-root=" + newRecordedHost(t).Dir
	content, _, _ := run(t, "check", "--record=-", host, "gpu-pci", "infiniband")
	replay := replayFlag(t, "\ufeff"+strings.ReplaceAll(content, "\n", "\r\n"))
	if report, _ := checkAsJSON(t, replay, "infiniband"); len(report.Checks) != 1 || report.Counts.OK != 1 {
		t.Errorf("got %s", verdictsOf(report))
	}
	for _, args := range [][]string{{replay, "gpu-xid"}, {replay, host}, {replay, "--record=-"}, {"--record=-", host, "gpu-processes"}} {
		if _, stderr, code := run(t, append([]string{"check"}, args...)...); code != int(exitUsage) {
			t.Errorf("%q: exit status %d: %s", args, code, stderr)
		}
	}
}

// Each file in testdata/recordings must replay to the verdicts that it lists.
func TestRecordings(t *testing.T) {
	files, err := os.ReadDir("testdata/recordings")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no recordings: %v", err)
	}
	for _, file := range files {
		t.Run(file.Name(), func(t *testing.T) {
			if _, stderr := checkAsJSON(t, "--replay=testdata/recordings/"+file.Name()); strings.Contains(stderr, "but replays as") {
				t.Error(stderr)
			}
		})
	}
}

// A real driver has logged this application's Xid. It must pass because it is harmless, and not because its format is unknown.
func TestXidOfARealDriverIsRead(t *testing.T) {
	content, err := os.ReadFile("testdata/recordings/h200-after-illegal-access.json")
	if err != nil {
		t.Fatal(err)
	}
	if report, _ := checkAsJSON(t, replayFlag(t, strings.Replace(string(content), "): 31,", "): 79,", 1))); !hasReason(report, "XidRebootRequired") {
		t.Errorf("got %v", verdictsOf(report))
	}
}

func TestRecordingHidesTheRack(t *testing.T) {
	h := newRecordedHost(t)
	h.Add("0.fabric.cluster 7f3c1a52-9be4-4d06-8a71-0c5d2e9f4b13", "0.platform.chassis 1821325191344", "0.platform.tray 4", "0.platform.slot 14")
	content, _ := h.record()
	for text, want := range map[string]int{"7f3c1a52": 0, "1821325191344": 0, `"clique"`: 2, `"chassis"`: 2} {
		if got := strings.Count(content, text); got != want {
			t.Errorf("the recording has %s %d times, want %d", text, got, want)
		}
	}
}
