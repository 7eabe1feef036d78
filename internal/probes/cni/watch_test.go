package cni_test

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/cni"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

const bridgeConfig = `{"cniVersion": "1.0.0", "name": "n", "plugins": [{"type": "bridge"}]}`

func (m fakeHost) configProbe() probes.Watcher {
	host, err := hostfs.Open(m.root)
	must.NoError(m.t, err)
	m.t.Cleanup(func() { host.Close() })
	return cni.Config.Build(probes.Env{Host: host}, cni.Config.NewOptions()).(probes.Watcher)
}

// The link is absolute, so it must be resolved in the host's root.
func TestChangeBehindALinkTriggersARun(t *testing.T) {
	t.Parallel()
	m := newFakeHost(t, "", "bridge")
	m.write("/run/cni/a.conflist", bridgeConfig, 0o600)
	m.mkdir("/etc/cni/net.d")
	m.link("/etc/cni/net.d/a.conflist", "/run/cni/a.conflist")
	p := m.configProbe()
	var last atomic.Value
	var runs atomic.Int32
	go p.Watch(t.Context(), func() { last.Store(p.Run(t.Context()).Reason); runs.Add(1) })
	await.That(t, "the watch to know the files", func() bool { return runs.Load() >= 2 })
	for _, step := range []struct{ content, want string }{{"{", cni.ConfigInvalid}, {bridgeConfig, health.ReasonOK}} {
		m.write("/run/cni/a.conflist", step.content, 0o600)
		await.That(t, step.want, func() bool { return last.Load() == step.want })
	}
}

func TestFileThatIsBeingWrittenIsNotJudged(t *testing.T) {
	m := newFakeHost(t, "", "bridge")
	m.conf("a.conflist", bridgeConfig)
	p := m.configProbe()
	before := p.Run(t.Context())
	file, err := os.Create(filepath.Join(m.root, "etc/cni/net.d/a.conflist"))
	must.NoError(m.t, err)
	if got := p.Run(t.Context()); got != before || got.Verdict != health.OK {
		t.Errorf("while it is open: got %+v", got)
	}
	must.NoError(m.t, file.Close())
	if got := p.Run(t.Context()); got.Reason != cni.ConfigInvalid {
		t.Errorf("after it is closed: got %+v", got)
	}
}

func TestPluginThatIsBeingCopiedIsNotJudged(t *testing.T) {
	for name, mode := range map[string]os.FileMode{"in place": 0o755, "as install does": 0o600} {
		m := newFakeHost(t, "", "bridge")
		m.conf("a.conflist", bridgeConfig)
		p := m.configProbe()
		p.Run(t.Context())
		m.remove("/opt/cni/bin/bridge")
		file, err := os.OpenFile(filepath.Join(m.root, "opt/cni/bin/bridge"), os.O_CREATE|os.O_WRONLY, mode)
		must.NoError(m.t, err)
		for range 3 {
			if got := p.Run(t.Context()); got.Verdict != health.OK {
				t.Errorf("%s, while it is open: got %+v", name, got)
			}
		}
		must.NoError(m.t, file.Close())
		if got := p.Run(t.Context()); got.Reason != cni.PluginNotExecutable {
			t.Errorf("%s, after it is closed: got %+v", name, got)
		}
	}
}

func TestFileThatGrowsDoesNotFailTwiceInARow(t *testing.T) {
	m := newFakeHost(t, "", "bridge")
	m.conf("a.conflist", bridgeConfig)
	p := m.configProbe()
	p.Run(t.Context())
	noWait, cancel := context.WithCancel(t.Context())
	cancel()
	for i, want := range []health.Verdict{health.Fatal, health.OK, health.Fatal, health.OK, health.Fatal} {
		m.conf("a.conflist", bridgeConfig[:i])
		if got := p.Run(noWait); got.Verdict != want {
			t.Errorf("piece %d: got %+v, want %s", i, got, want)
		}
	}
	m.conf("a.conflist", bridgeConfig[:10])
	if got := p.Run(t.Context()); got.Reason != cni.ConfigInvalid {
		t.Errorf("after the last piece: got %+v", got)
	}
	m.conf("a.conflist", bridgeConfig[:11])
	if got := p.Run(noWait); got.Reason != cni.ConfigInvalid {
		t.Errorf("a change after the check has failed: got %+v", got)
	}
}

func TestConfigFailuresNameTheirSubjects(t *testing.T) {
	for want, damage := range map[health.Subjects]func(fakeHost){
		"/etc/cni/net.d":             func(m fakeHost) { m.remove("/etc/cni") },
		"/etc/cni/net.d/a.conflist":  func(m fakeHost) { m.conf("a.conflist", "{") },
		"/etc/cni/net.d/n/more.conf": func(m fakeHost) { m.conf("n/more.conf", "{") },
		"bridge":                     func(m fakeHost) { m.remove("/opt/cni/bin/bridge") },
		"/opt/cni/bin/bridge":        func(m fakeHost) { m.chmod("/opt/cni/bin/bridge", 0o600) },
	} {
		m := newFakeHost(t, "", "bridge")
		m.conf("a.conflist", bridgeConfig)
		damage(m)
		if got := m.runConfigCheck(); got.Subjects != want {
			t.Errorf("got %+v, want the subject %s", got, want)
		}
	}
}
