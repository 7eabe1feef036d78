package command

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding/unicode"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
)

const (
	lostGPU = "NVRM: Xid (PCI:0000:3b:00): 79, pid=4121, name=python, GPU has fallen off the bus."
	// driverLoaded clears lostGPU if it comes later.
	driverLoaded = "NVRM: loading NVIDIA UNIX x86_64 Kernel Module  550.54.15"
	linkReady    = "IPv6: ADDRCONF(NETDEV_CHANGE): veth1: link becomes ready"
)

func checkSavedLog(tb testing.TB, content string) (checkReport, error) {
	cmd := &cobra.Command{}
	cmd.SetContext(tb.Context())
	cmd.SetIn(strings.NewReader(content))
	cmd.SetErr(io.Discard)
	return replayKernelLog(cmd, "-", config.Default(catalogue.Kinds()).Checks, false, slog.New(slog.DiscardHandler))
}

// logFormats take a second and a message.
var logFormats = []string{
	"[   %d.000000] %s", "[Sat Dec  5 03:00:%d 2026] %s", "[Sa Dez  5 03:00:%d 2026] %s", "4,1,%d000000,-;%s", "%[2]s",
	"Dec 05 03:00:%d gpu-1 kernel: %s", "déc. 05 03:00:%d gpu-1 kernel: %s", "12月 05 03:00:%d gpu-1 kernel: %s",
	`{"__MONOTONIC_TIMESTAMP":"%d000000","_TRANSPORT":"kernel","MESSAGE":%q}`,
}

// savedFaults are fatal.
var savedFaults = []string{
	lostGPU, "kernel BUG at mm/slub.c:42!", "nvme nvme0: Disabling device after reset failure: -19",
	"NVRM: The NVIDIA GPU 0000:3b:00.0\nNVRM: (PCI ID: 10de:2330) installed in this system has\nNVRM: fallen off the bus and is not responding to commands.",
}

// bootWith returns a log in which each line of the message has its own prefix, unless the format is JSON.
func bootWith(format, message string) string {
	const banner = "Linux version 6.8.0-45-generic (buildd@lcy02-amd64-115) (gcc 13.2.0, GNU ld 2.42) #45 SMP"
	var log strings.Builder
	for i, text := range []string{banner, driverLoaded, message, linkReady} {
		lines := strings.Split(text, "\n")
		if strings.HasPrefix(format, "{") {
			lines = []string{text}
		}
		for _, line := range lines {
			fmt.Fprintf(&log, format+"\n", 10+12*i, line)
		}
	}
	return log.String()
}

func replacing(pattern, with string) func(string) string {
	re := regexp.MustCompile(pattern)
	return func(log string) string { return re.ReplaceAllString(log, with) }
}

func inUTF16(bom unicode.BOMPolicy) func(string) string {
	return func(log string) string {
		wide, _ := unicode.UTF16(unicode.LittleEndian, bom).NewEncoder().String(log)
		return wide
	}
}

func gzipped(log string) string {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	io.WriteString(w, log)
	w.Close()
	return zipped.String()
}

func TestIntactCopyOfSavedLogHasItsVerdict(t *testing.T) {
	for name, copyOf := range map[string]func(string) string{
		"unchanged":        strings.Clone,
		"gzip":             gzipped,
		"UTF-16":           inUTF16(unicode.UseBOM),
		"CRLF":             replacing(`\n`, "\r\n"),
		"carriage returns": replacing(`\n`, "\r"),
	} {
		for _, format := range logFormats {
			for _, message := range append([]string{linkReady}, savedFaults...) {
				log := bootWith(format, message)
				report, err := checkSavedLog(t, copyOf(log))
				if err != nil || report.logMayHideFault() || (report.Counts.Fatal > 0) != (message != linkReady) {
					t.Errorf("%s: got %q, %+v, %v for\n%s", name, report.Status, report.KernelLog, err, log)
				}
			}
		}
	}
}

func TestDamagedCopyOfFaultyLogIsNeverHealthy(t *testing.T) {
	for name, damage := range map[string]func(string) string{
		"grep":                  replacing(`(?m)^`, "/var/log/syslog:17:"),
		"mail":                  replacing(`(?m)^`, "> > "),
		"quotes":                replacing(`.+`, `"$0",`),
		"colors":                replacing(`Xid|BUG|kernel`, "\x1b[01;31m\x1b[K$0\x1b[m\x1b[K"),
		"no-break spaces":       replacing(` `, "\u00a0"),
		"entities in a message": replacing(`(NVRM:|BUG|Disabling) `, "$1&nbsp;"),
		"double spaces":         replacing(` `, "  "),
		"wrapped":               replacing(`.{37}`, "$0\n"),
		"wrapped at words":      replacing(`(.{30,}?) `, "$1\n  "),
		"wrapped and indented":  replacing(`(.{30,}?) `, "$1\n"+strings.Repeat(" ", 15)),
		"UTF-16 without a mark": inUTF16(unicode.IgnoreBOM),
		"appended in gzip":      func(log string) string { return bootWith(logFormats[0], linkReady) + gzipped(log) },
		"reversed across boots": func(log string) string {
			lines := strings.Split(log+bootWith(logFormats[0], linkReady), "\n")
			slices.Reverse(lines)
			return strings.Join(lines, "\n")
		},
	} {
		for _, format := range logFormats {
			for _, message := range savedFaults {
				log := damage(bootWith(format, message))
				if report, err := checkSavedLog(t, log); err == nil && report.Counts.Fatal == 0 && !report.logMayHideFault() {
					t.Errorf("%s: got %q for\n%s", name, report.Status, log)
				}
			}
		}
	}
}

func TestSavedLogOutput(t *testing.T) {
	const host1, host2 = "Dec 05 03:00:00 gpu-1 ", "\nDec 05 03:00:09 gpu-2 "
	const prompt = "$ dmesg -T\n[Sat Dec  5 03:00:00 2026] Linux version 6.8\n$ \n"
	const advice = "which can hide faults; save the log with: journalctl -k > FILE"
	for _, tc := range []struct {
		name, log, output, want string
		code                    int
	}{
		{"later recovery", "[ 1.0] " + lostGPU + "\n[ 2.0] " + driverLoaded, "table", "healthy", 0},
		{"earlier recovery", "[ 2.0] " + lostGPU + "\n[ 1.0] " + driverLoaded, "table", "XidRebootRequired", 1},
		{"recovery of another host", host1 + "kernel: " + lostGPU + host2 + "kernel: " + driverLoaded, "table", "by gpu-1 at or before line 1", 1},
		{"quoted by a process", host1 + "kernel: " + linkReady + host2 + "app[7]: " + lostGPU, "table", "healthy", 0},
		{"a kernel with a PID", host1 + "kernel: " + linkReady + "\n" + host1 + "kernel[0]: " + lostGPU, "table", "XidRebootRequired", 1},
		{"unknown prefix after the time", "[ 1.0] <err> " + lostGPU, "table", "XidRebootRequired", 1},
		{"lost line breaks", strings.ReplaceAll(bootWith(logFormats[0], lostGPU), "\n", " "), "table", "XidRebootRequired", 1},
		{"no-break spaces", "[ 1.0] " + strings.ReplaceAll(lostGPU, " ", "\u00a0"), "table", "XidRebootRequired", 1},
		{"extra spaces", "[ 1.0] " + strings.ReplaceAll(lostGPU, " ", "  "), "table", "XidRebootRequired", 1},
		{"a fault beside a prompt", prompt + "[ 1.0] " + lostGPU, "table", "XidRebootRequired", 1},
		{"status", prompt, "table", "\nunknown: 5 ok", 2},
		{"advice in text", prompt, "table", "2 of 3 lines not understood (first: line 1), " + advice, 2},
		{"advice beside JSON", prompt, "json", "(first: line 1), " + advice, 2},
		{"count in JSON", prompt, "json", `"linesNotUnderstood": 2`, 2},
		{"a prompt is not a boot", prompt, "json", `"boots": 1`, 2},
	} {
		stdout, stderr, code := run(t, "check", "-o", tc.output, "--kernel-log", writeLog(t, nil, tc.log))
		if code != tc.code || !strings.Contains(stdout+stderr, tc.want) {
			t.Errorf("%s: got exit status %d and\n%s%s", tc.name, code, stdout, stderr)
		}
	}
}

func TestSavedLogWithCutLinesIsNotHealthy(t *testing.T) {
	const prefix = "Dec 05 03:00:00 ip-192-0-2-117.us-east-2.compute.internal kernel: "
	logOf := func(messages ...string) string { return prefix + strings.Join(messages, "\n"+prefix) }
	whole := logOf("Linux version 6.8.0", driverLoaded, "nvme nvme0: Disabling device after reset failure: -19", linkReady)
	cut := func(mark string) string { return replacing(`(?m)^(.{79}).+`, "${1}"+mark)(whole) }
	for name, tc := range map[string]struct {
		log, want string
		code      int
	}{
		"less":                 {cut(">") + "\nlines 1-4/4 (END)", "4 of 5 lines cut off (first: line 1)", 2},
		"no mark":              {cut(""), "4 of 4 lines cut off", 2},
		"three dots":           {cut("..."), "4 of 4 lines cut off", 2},
		"one line":             {logOf("ok", "nvme nvme0: D>"), "(first: line 2)", 2},
		"an ellipsis":          {logOf("nvme nvme0: D…: -19"), "cut off", 2},
		"beside whole lines":   {logOf(linkReady) + "\n" + cut(">"), "(first: line 2)", 2},
		"inside an Xid's code": {logOf(linkReady, "NVRM: Xid (PCI:0000:3b:00): 7"), "(first: line 2)", 2},
		"inside the uptime":    {logOf("[  100.000", "[  200.000"), "2 of 2 lines cut off", 2},
		"as wide as a banner":  {logOf("Linux version 6.8.0 (a@b) (gcc", "XFS (sda1): Corruption of in-m"), "2 of 2 lines cut off", 2},
		"a fault still shows":  {logOf(lostGPU[:40] + ">"), "cut off", 1},
		"brackets":             {logOf("<TASK>", "</TASK>", "sda: sda1 < sda5 >"), "healthy", 0},
		"an arrow":             {logOf("ACPI: link ->"), "healthy", 0},
		"the kernel's dots":    {logOf("Unpacking initramfs..."), "healthy", 0},
		"a short line with >":  {logOf(linkReady, "sda5 >"), "healthy", 0},
		"similar lines":        {logOf("sda: sda1", "sdb: sdb1", "sdc: sdc1", "sdd: sdd1"), "healthy", 0},
		"registers":            {logOf("RAX: 00000000", "RDX: 00000000", "CR2: 00000000", "DR0: 00000000"), "healthy", 0},
		"a process's line":     {logOf("ok") + "\nDec 05 03:00:01 n1 app[7]: " + linkReady + ">", "healthy", 0},
	} {
		stdout, stderr, code := run(t, "check", "--kernel-log", writeLog(t, nil, tc.log))
		if code != tc.code || !strings.Contains(stdout, tc.want) || strings.Contains(stdout, "\nhealthy") != (code == 0) {
			t.Errorf("%s: got exit status %d and\n%s%s", name, code, stdout, stderr)
		}
	}
}

func TestRecordingOfSavedLogKeepsItsFault(t *testing.T) {
	for log, want := range map[string]int{
		"[ 2.0] <err> kernel BUG at mm/slub.c:42!\n[ 1.0] Linux version 6.8": 1,
		"[ 2.0] kernel  BUG  at  mm/slub.c:42!":                              1,
		"[ 2.0] kernel BU\nG at mm/slub.c:42!":                               2,
		"[ 2.0] NVRM: Xid (PC":                                               2,
	} {
		_, stderr, code := run(t, "check", "kernel-log", "--host-root", hostRoot(t, nil), "--record", "-", "--kernel-log", writeLog(t, nil, log))
		if code != want || strings.Contains(stderr, "cannot be recorded") != (want == 2) {
			t.Errorf("%q: got exit status %d and\n%s", log, code, stderr)
		}
	}
}

func TestLargeSavedLogIsNotKeptInMemory(t *testing.T) {
	log := "[ 1.0] " + lostGPU + strings.Repeat("\n[ 2.0] "+strings.Repeat("x", 4000), 6000)
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before := heap()
	saved, err := kmsg.ReadSaved(strings.NewReader(log))
	if err != nil {
		t.Fatal(err)
	}
	defer saved.Close()
	if grown := heap() - before; grown > int64(len(log)/2) {
		t.Errorf("a log of %d bytes takes %d", len(log), grown)
	}
	if report, err := checkSavedLog(t, log); report.Counts.Fatal != 1 {
		t.Errorf("got %+v, %v", report, err)
	}
}

func FuzzSavedLogKeepsAFatalLine(f *testing.F) {
	for _, format := range append([]string{"__CURSOR=%d\nMESSAGE=%s"}, logFormats...) {
		f.Add(fmt.Sprintf(format, 10, linkReady), fmt.Sprintf(format, 20, "Linux version 6.8"))
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		report, err := checkSavedLog(t, before+"\n[   15.000000] Kernel panic - not syncing: Fatal exception\n"+after)
		if err == nil && report.Counts.Fatal == 0 {
			t.Errorf("got %s", report.Status)
		}
	})
}

// BenchmarkSavedLog checks logs of 10 MB.
func BenchmarkSavedLog(b *testing.B) {
	for name, message := range map[string]string{"no line matches": linkReady, "every line matches": lostGPU} {
		b.Run(name, func(b *testing.B) {
			var log strings.Builder
			for i := 0; log.Len() < 10e6; i++ {
				fmt.Fprintf(&log, logFormats[0]+"\n", i, message)
			}
			b.SetBytes(int64(log.Len()))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := checkSavedLog(b, log.String()); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
