package command

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/tier"
)

// writeLog saves messages as dmesg prints them, a millisecond apart.
func writeLog(t *testing.T, messages []string, suffix string) string {
	t.Helper()
	var log strings.Builder
	for i, message := range messages {
		for line := range strings.SplitSeq(message, `\n`) {
			fmt.Fprintf(&log, "[  100.%03d000] %s\n", i, line)
		}
	}
	path := filepath.Join(t.TempDir(), "dmesg.txt")
	if err := os.WriteFile(path, []byte(log.String()+suffix), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestKernelLogCorpus(t *testing.T) {
	tier.Integration(t)
	corpus, err := os.ReadFile("testdata/kernel-logs.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range strings.Split(string(corpus), "\n== ")[1:] {
		lines := strings.Split(strings.TrimSpace(entry), "\n")
		var times int
		var want string
		if _, err := fmt.Sscanf(lines[0], "%dx %s", &times, &want); err != nil {
			t.Fatalf("%s: %v", lines[0], err)
		}
		stdout, stderr, _ := run(t, "check", "--output=json", "--kernel-log", writeLog(t, slices.Repeat(lines[1:], times), ""))
		var report checkReport
		if err := json.Unmarshal([]byte(stdout), &report); err != nil || len(report.Checks) != 5 {
			t.Fatalf("%s: got %s%s", lines[1], stdout, stderr)
		}
		var got []string
		for _, c := range report.Checks {
			if c.Verdict != "ok" {
				got = append(got, c.Reason+"/"+strings.Join(c.Subjects, "+"))
			}
		}
		if strings.Join(got, ",") != strings.TrimPrefix(want, "healthy") {
			t.Errorf("%s: got %q, want %s", lines[1], got, want)
		}
	}
}

func TestCheckReplaysAKernelLog(t *testing.T) {
	config := filepath.Join(t.TempDir(), "nodeagent.yaml")
	if err := os.WriteFile(config, []byte("checks: [{name: pump, kind: log-pattern, pattern: 'pump . stopped', lookback: 1s}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	log := writeLog(t, []string{"pump 1 stopped", "INFO: task dd:7 blocked for more than 120 seconds."}, "[ 9000.000000] later\n")
	for _, tc := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"pump", "--kernel-log", log}, 1, "pump 1 stopped"},
		{[]string{"kernel-log", "--kernel-log", log}, 0, "expired earlier: TaskHung"},
		{[]string{"kubelet", "--kernel-log", log}, 64, "check kubelet does not read the kernel log"},
		{[]string{"--kernel-log", log + ".missing"}, 2, "dmesg.txt.missing"},
		{[]string{"--kernel-log", writeLog(t, nil, "root:x:0:0:root:/root:/bin/bash\n")}, 2, "no line looks like a kernel message"},
		{[]string{"--kernel-log", writeLog(t, nil, "pump 2 stopped\n")}, 1, "pump 2 stopped"},
		{[]string{"--kernel-log", writeLog(t, []string{"Kernel panic - not syncing: Fatal hardware error!"}, "")}, 1, "KernelPanic"},
		{[]string{"--kernel-log", os.DevNull}, 2, "found no kernel messages"},
		{[]string{"--kernel-log", writeLog(t, []string{"Oops: 0002 [#1] SMP"}, "[    0.000000] Linux version 6.8\n[    1.000000] later\n")}, 1, "spans 2 boots"},
	} {
		if stdout, stderr, code := run(t, append([]string{"check", "--config", config}, tc.args...)...); code != tc.code || !strings.Contains(stdout+stderr, tc.want) {
			t.Errorf("%q: got exit status %d and\n%s%s\nwant %d and %q", tc.args, code, stdout, stderr, tc.code, tc.want)
		}
	}
}

func TestSavedLogShowsEveryFaultyGPU(t *testing.T) {
	log := writeLog(t, nil, `[    0.000000] Linux version 6.8.0
[15282.104211] NVRM: Xid (PCI:0000:9a:00): 64, pid='<unknown>', name=<unknown>, All reserved rows for bank are remapped
[15284.551930] NVRM: Xid (PCI:0000:cb:00): 79, pid='<unknown>', name=<unknown>, GPU has fallen off the bus.
[15285.000000] NVRM: Xid (PCI:0000:cb:00): 109, pid=1, name=python3, context switch timeout
`)
	for _, format := range []string{"table", "wide", "json", "yaml"} {
		stdout, _, code := run(t, "check", "-o", format, "--kernel-log", log)
		showsBoth := strings.Contains(stdout, "0000:9a:00.0 Xid 64") && strings.Contains(stdout, "0000:cb:00.0 Xid 79")
		if !showsBoth || strings.Contains(stdout, "Xid 109") || code != 1 {
			t.Errorf("%s: status %d, %s", format, code, stdout)
		}
	}
}
