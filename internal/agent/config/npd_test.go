package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/custom"
)

var npdKinds = []probes.Kind{custom.Exec, custom.LogPattern}

const (
	npdKernel = "npd/testdata/kernel-monitor.json"
	npdCustom = "npd/testdata/custom-plugin-monitor.json"
)

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func TestNPDConfigsCreateChecks(t *testing.T) {
	file := "npdConfigs: [" + absolute(t, npdKernel) + ", " + absolute(t, npdCustom) + "]\nchecks: [{name: mine, kind: exec, command: [/bin/true]}]\n"
	c, err := config.Parse("nodeagent.yaml", []byte(file), npdKinds)
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Checks) != 6 || c.Checks[0].Settings.Name != "mine" {
		t.Fatalf("got %d checks", len(c.Checks))
	}
	hung, ntp := c.Checks[3], c.Checks[5]
	if o := hung.Options.(*custom.LogPatternOptions); hung.Settings.Name != "npd-kernel-monitor-docker-hung" || o.Reason != "DockerHung" || o.Within != 0 || hung.Settings.Severity != health.SeverityFatal {
		t.Errorf("%+v %+v", hung.Settings, o)
	}
	if o := ntp.Options.(*custom.ExecOptions); o.Command[0] != "/config/plugin/check_ntp.sh" || ntp.Settings.Interval != 30*time.Second || ntp.Settings.Timeout != 3*time.Second || ntp.Settings.FailureThreshold != 1 {
		t.Errorf("%+v %+v", ntp.Settings, o)
	}
	if c.Checks[1].Settings.Severity != health.SeverityInfo {
		t.Errorf("%+v", c.Checks[1].Settings)
	}
}

func TestNPDTimeoutMayExceedInterval(t *testing.T) {
	file := filepath.Join(t.TempDir(), "health-checker-kubelet.json")
	content := `{"plugin": "custom", "pluginConfig": {"invoke_interval": "10s", "timeout": "3m"}, "rules": [{"type": "permanent", "path": "/x"}]}`
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Parse("nodeagent.yaml", []byte("npdConfigs: ["+file+"]\n"), npdKinds)
	if err != nil {
		t.Fatal(err)
	}
	if s := c.Checks[0].Settings; s.Interval != 10*time.Second || s.Timeout != 3*time.Minute {
		t.Errorf("%+v", s)
	}
}

func TestNPDErrorsNameTheFile(t *testing.T) {
	dir := t.TempDir()
	broken := filepath.Join(dir, "broken.json")
	if err := os.WriteFile(broken, []byte(`{"plugin": "kmsg", "rules": [{"type": "permanent", "pattern": "("}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	pipe := filepath.Join(dir, "pipe.json")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for list, want := range map[string]string{
		pipe:                            pipe + ": read configuration: read " + pipe + ": unsupported file",
		broken:                          broken + ": rules[0]: invalid pattern",
		filepath.Join(dir, "none.json"): filepath.Join(dir, "none.json") + ": read configuration: open",
		absolute(t, npdCustom) + ", " + absolute(t, npdCustom): absolute(t, npdCustom) + ": is listed twice",
		"relative.json": "is not an absolute path",
	} {
		_, err := config.Parse("nodeagent.yaml", []byte("npdConfigs: ["+list+"]\n"), npdKinds)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v\nwant %s", list, err, want)
		}
	}
}

// Only the invalid file is skipped.
func TestBestEffortSkipsInvalidNPDConfig(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "nodeagent.yaml")
	content := "npdConfigs: [" + filepath.Join(dir, "none.json") + ", " + absolute(t, npdCustom) + "]\nchecks: [{name: mine, kind: exec, command: [/bin/true]}]\n"
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	config.AddFlags(flags)
	if err := flags.Parse([]string{"--config=" + file}); err != nil {
		t.Fatal(err)
	}
	c, used, _ := config.NewSource(flags, npdKinds).ParseBestEffort([]byte(content), nil)
	if used != 0 || len(c.Checks) != 2 || c.Checks[1].Settings.Name != "npd-ntp-custom-plugin-monitor-ntpis-down" {
		t.Errorf("content %d, %d checks", used, len(c.Checks))
	}
}

func TestVariablesConfigureNPDChecks(t *testing.T) {
	t.Setenv("FETTLE_NPD_CONFIGS", absolute(t, npdCustom))
	t.Setenv("FETTLE_CHECKS_NPD_NTP_CUSTOM_PLUGIN_MONITOR_NTPIS_DOWN_INTERVAL", "1m")
	t.Setenv("FETTLE_CONFIG", filepath.Join(t.TempDir(), "empty.yaml"))
	if err := os.WriteFile(os.Getenv("FETTLE_CONFIG"), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	config.AddFlags(flags)
	source := config.NewSource(flags, npdKinds)
	c, err := source.Load()
	if err != nil || len(c.Checks) != 1 || c.Checks[0].Settings.Interval != time.Minute {
		t.Fatalf("%+v, %v", c.Checks, err)
	}
	// The printed configuration omits the translated checks, because npdConfigs recreates them.
	effective, err := source.Explain()
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := effective.WriteYAML(&out); err != nil || strings.Contains(out.String(), "npd-ntp") {
		t.Errorf("%v\n%s", err, out.String())
	}
	if again, err := config.Parse("printed.yaml", []byte(out.String()), npdKinds); err != nil || len(again.Checks) != 1 {
		t.Errorf("%v\n%s", err, out.String())
	}
}

func TestNPDSkipListAndLongIntervals(t *testing.T) {
	load := func(content string) config.Check {
		t.Helper()
		file := filepath.Join(t.TempDir(), "monitor.json")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := config.Parse("nodeagent.yaml", []byte("npdConfigs: ["+file+"]"), []probes.Kind{custom.Exec, custom.FilePattern})
		if err != nil {
			t.Fatal(err)
		}
		return c.Checks[0]
	}
	check := load(`{"plugin": "filelog", "logPath": "/log", "skipList": [" audit["], "rules": [{"type": "permanent", "pattern": "a"}]}`)
	if got := check.Options.(*custom.FilePatternOptions).Skip; len(got) != 1 || got[0] != " audit[" {
		t.Errorf("got skip %q", got)
	}
	for interval, want := range map[string]time.Duration{"168h": 168 * time.Hour, "8760h": 744 * time.Hour} {
		if got := load(`{"plugin": "custom", "rules": [{"type": "permanent", "path": "/a", "invoke_interval": "` + interval + `"}]}`).Settings.Interval; got != want {
			t.Errorf("%s: got %s, want %s", interval, got, want)
		}
	}
}
