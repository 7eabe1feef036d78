package config_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/config"
)

func envFile(t *testing.T, content string) string {
	t.Helper()
	path := write(t, content)
	t.Setenv("FETTLE_ENV_FILE", path)
	return path
}

func TestEnvFilePrecedence(t *testing.T) {
	file := write(t, "nodeName: file\nlog: {level: warn}\n")
	for _, tc := range []struct {
		name, content, variable, flag, want string
	}{
		{name: "no variable", want: "file"},
		{name: "an empty variable", content: "FETTLE_NODE_NAME=\n", want: "file"},
		{name: "the file of variables", content: "FETTLE_NODE_NAME=unit\n", want: "unit"},
		{name: "the caller's variable", content: "FETTLE_NODE_NAME=unit\n", variable: "caller", want: "caller"},
		{name: "a flag", content: "FETTLE_NODE_NAME=unit\n", variable: "caller", flag: "flag", want: "flag"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			envFile(t, "FETTLE_CONFIG="+file+"\n"+tc.content)
			t.Setenv("FETTLE_NODE_NAME", tc.variable)
			var args []string
			if tc.flag != "" {
				args = []string{"--node-name=" + tc.flag}
			}
			if c, err := load(t, args...); err != nil || c.NodeName != tc.want || c.Log.Level != "warn" {
				t.Errorf("got %q, %v", c.NodeName, err)
			}
		})
	}
}

func TestEnvFileFailsSafe(t *testing.T) {
	for _, tc := range []struct {
		content, variable string
		disabled          bool
		wantErr           string
	}{
		{content: "FETTLE_WORK_DISABLED=true\n", disabled: true},
		{content: "FETTLE_WORK_DISABLED=true\n", variable: "false", disabled: true},
		{content: "FETTLE_WORK_DISABLED=false\n", variable: "true", disabled: true},
		{content: "FETTLE_WORK_DISABLED=true\nFETTLE_WORK_DISABLED=false\n"},
		{content: "#FETTLE_WORK_DISABLED=true\n ; FETTLE_WORK_DISABLED=true\n"},
		{content: "export FETTLE_WORK_DISABLED=true\n", variable: "false", disabled: true, wantErr: `:1: systemd ignores this line, because it starts with "export"`},
		{content: "export FETTLE_WORK_DISABLED=false\n", wantErr: `"export"`},
		{content: "export HTTPS_PROXY=s3cret\n", wantErr: `"export"`},
		{content: "\ufeffFETTLE_WORK_DISABLED=true\n", disabled: true, wantErr: "byte order mark"},
		{content: "\xff\xfe" + strings.Join(strings.Split("FETTLE_WORK_DISABLED=true\n", ""), "\x00"), disabled: true, wantErr: "UTF-16"},
		{content: "FETTLE_LOG_LEVEL=debug\n\x00", disabled: true, wantErr: "NUL bytes"},
		{content: "FETTLE_WORK_DISABLED=true\nA=\xfc\n", disabled: true, wantErr: "the whole file"},
		{content: "FETTLE_WORK_DISABLED: true\n", disabled: true, wantErr: `no "="`},
		{content: "A=\"s3cret\nFETTLE_WORK_DISABLED=true\n", disabled: true, wantErr: "not closed"},
		{content: "A=1 FETTLE_WORK_DISABLED=true\n", disabled: true, wantErr: ":1: systemd does not read this line as FETTLE_WORK_DISABLED"},
		{content: "fettle_work_disabled=true\n", disabled: true, wantErr: "does not read this line"},
		{content: "# a \\\nFETTLE_WORK_DISABLED=true\n", disabled: true, wantErr: "before version 254"},
		{content: "\nFETTLE_WORK_DISABLED=true # for now\n", disabled: true, wantErr: `:2: work.disabled: "true # for now" is not a boolean`},
	} {
		t.Run(strings.ReplaceAll(tc.content, "s3cret", "x"), func(t *testing.T) {
			envFile(t, tc.content)
			t.Setenv("FETTLE_WORK_DISABLED", tc.variable)
			t.Setenv("FETTLE_CONFIG", "/dev/null")
			if c, _, _ := config.NewSource(nil, nil).ParseBestEffort(nil); c.Work.Disabled != tc.disabled {
				t.Errorf("disabled is %t", c.Work.Disabled)
			}
			_, err := load(t)
			if (err != nil) != (tc.wantErr != "") || err != nil && (!strings.Contains(err.Error(), tc.wantErr) || strings.Contains(err.Error(), "s3cret")) {
				t.Errorf("got %v, want %q", err, tc.wantErr)
			}
		})
	}
}

func TestUnreadableEnvFileDisablesWork(t *testing.T) {
	for _, path := range []string{t.TempDir(), filepath.Join(t.TempDir(), "missing"), write(t, strings.Repeat("#", 257<<10))} {
		t.Setenv("FETTLE_ENV_FILE", path)
		if c, err := load(t, "--config=/dev/null"); !c.Work.Disabled || err == nil || !strings.Contains(err.Error(), path+": cannot be read") {
			t.Errorf("%s: disabled is %t, error %v", path, c.Work.Disabled, err)
		}
	}
}

func TestClientsFindTheEndpoints(t *testing.T) {
	t.Setenv("FETTLE_CONFIG", write(t, "endpoints: {socket: /a.sock}\nlog: {level: loud}\nchecks: [{name: clock}]\n"))
	envFile(t, "FETTLE_ENDPOINTS_STATUS_FILE=/b.json\n")
	if got := config.LoadEndpoints(nil); got.Socket != "/a.sock" || got.StatusFile != "/b.json" {
		t.Errorf("%+v", got)
	}
	envFile(t, "FETTLE_ENDPOINTS_SOCKET=relative\n")
	if got := config.LoadEndpoints(nil); got != config.DefaultEndpoints() {
		t.Errorf("%+v", got)
	}
}
