package cni_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/subprocess"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/cni"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/frozendisk"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestMain(m *testing.M) {
	if err := subprocess.Adopt(); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

// installPlugin installs a CNI plugin that runs script for STATUS. It fails for any other command or an unexpected
// configuration.
func (m fakeHost) installPlugin(name, script string) {
	m.write("/opt/cni/bin/"+name, "#!/bin/sh\n[ \"$CNI_COMMAND\" = STATUS ] || exit 9\nread -r config\ncase $config in *'\"cniVersion\":\"1.1.0\"'*'\"name\":\"podnet\"'*) ;; *) exit 8;; esac\n"+script+"\n", 0o755)
}

func TestStatus(t *testing.T) {
	m := newFakeHost(t, "")
	o := cni.Status.NewOptions()
	m.expect(cni.Status, o, health.NotApplicable, health.ReasonNotApplicable, "there is no CNI configuration")
	m.conf("10-net.conflist", `{"name": "podnet", "cniVersion": "1.0.0", "plugins": [{"type": "bridge"}]}`)
	m.expect(cni.Status, o, health.NotApplicable, health.ReasonNotApplicable, `network "podnet" uses CNI 1.0.0, which does not support STATUS`)
	m.conf("10-net.conflist", `{"name": "podnet", "cniVersion": "1.1.0", "plugins": [{"type": "bridge"}, {"type": "tuning"}]}`)
	m.expect(cni.Status, o, health.Unknown, cni.StatusUnknown, "bridge cannot be run")
	m.installPlugin("bridge", "exit 0")
	m.installPlugin("tuning", "exit 0")
	const healthy = `the plugins of network "podnet" are ready`
	m.expect(cni.Status, o, health.OK, health.ReasonOK, healthy)
	fails := func(code, msg string) string {
		return `echo '{"cniVersion": "1.1.0", "code": ` + code + `, "msg": "` + msg + `", "details": "see its log"}'; exit 1`
	}
	m.installPlugin("tuning", fails("50", "the daemon is not up"))
	m.expect(cni.Status, o, health.Fatal, cni.StatusFailed, "tuning: the daemon is not up see its log")
	m.installPlugin("tuning", fails("51", "the tunnel is down"))
	m.expect(cni.Status, o, health.Fatal, cni.StatusLimited, "tuning: the tunnel is down see its log")
	m.installPlugin("tuning", fails("4", "unknown CNI_COMMAND"))
	m.expect(cni.Status, o, health.OK, health.ReasonOK, healthy)
	m.installPlugin("tuning", fails("100", "something else"))
	m.expect(cni.Status, o, health.Unknown, cni.StatusUnknown, "tuning: something else see its log")
	m.installPlugin("tuning", "echo oops; exit 1")
	m.expect(cni.Status, o, health.Unknown, cni.StatusUnknown, "tuning failed without a valid CNI error")
	m.installPlugin("tuning", "exit 0")
	m.expect(cni.Status, o, health.OK, health.ReasonOK, healthy)
}

// A plugin that times out is killed and does not delay the others.
func TestStatusPluginTimeout(t *testing.T) {
	tier.Integration(t)
	m := newFakeHost(t, "")
	m.conf("10-net.conflist", `{"name": "podnet", "cniVersion": "1.1.0", "plugins": [{"type": "bridge"}, {"type": "tuning"}]}`)
	m.installPlugin("bridge", "exec sleep 1000")
	m.installPlugin("tuning", "exit 0")
	if r := m.runStatusCheck(100 * time.Millisecond); r.Reason != cni.StatusUnknown || r.Message != "bridge: timed out" {
		t.Errorf("%+v", r)
	}
	m.installPlugin("tuning", `echo '{"code": 50, "msg": "the daemon is not up"}'; exit 1`)
	if r := m.runStatusCheck(10 * time.Second); r.Reason != cni.StatusFailed || r.Message != "tuning: the daemon is not up" {
		t.Errorf("%+v", r)
	}
}

// A plugin that survives SIGKILL is reported, and no second instance is started.
func TestStatusUnkillablePlugin(t *testing.T) {
	dir, thaw := frozendisk.New(t)
	m := newFakeHost(t, "")
	m.conf("10-net.conflist", `{"name": "podnet", "cniVersion": "1.1.0", "plugins": [{"type": "bridge"}]}`)
	startLog := filepath.Join(t.TempDir(), "begun")
	m.installPlugin("bridge", "echo >> "+startLog+"; : > "+dir+"/lock")
	for range 3 {
		if r := m.runStatusCheck(5 * time.Second); r.Verdict != health.Fatal || r.Reason != cni.StatusHung || r.Message != "bridge was killed but has not exited" {
			t.Errorf("%+v", r)
		}
	}
	if times, err := os.ReadFile(startLog); err != nil || string(times) != "\n" {
		t.Errorf("plugin started %d times, want 1 (error: %v)", len(times), err)
	}
	thaw()
	await.That(t, "the plugin is queried again", func() bool { return m.runStatusCheck(time.Minute).Verdict == health.OK })
}

// runStatusCheck runs cni-status once with the given timeout.
func (m fakeHost) runStatusCheck(timeout time.Duration) health.Result {
	host, err := hostfs.Open(m.root)
	must.NoError(m.t, err)
	defer host.Close()
	ctx, cancel := context.WithTimeout(m.t.Context(), timeout)
	defer cancel()
	return cni.Status.Build(probes.Env{Host: host}, cni.Status.NewOptions()).Run(ctx)
}
