package cni_test

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/cni"
	"github.com/fettle-dev/fettle/test/await"
)

const bridgeConfig = `{"cniVersion": "1.0.0", "name": "n", "plugins": [{"type": "bridge"}]}`

func (m fakeHost) configProbe() probes.Watcher {
	host, err := hostfs.Open(m.root)
	m.must(err)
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
	m.must(err)
	if got := p.Run(t.Context()); got != before || got.Verdict != health.OK {
		t.Errorf("while it is open: got %+v", got)
	}
	m.must(file.Close())
	if got := p.Run(t.Context()); got.Reason != cni.ConfigInvalid {
		t.Errorf("after it is closed: got %+v", got)
	}
}
