package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright/sealing"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

// TestPublicKey checks that the Host publishes the public half of a key that is stored on the node. The key survives a
// restart, a kill and a reboot. A node that lost its key publishes a new one.
func TestPublicKey(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s, one := healthyNode(t)
	var last fettlev1alpha1.HostAgent
	// published waits for a new agent process to report and returns its public key.
	published := func(when string) string {
		t.Helper()
		await.For(t, "an agent to report "+when, func(ctx context.Context) error {
			host, err := s.GetHost(ctx, one.Name)
			if err != nil {
				return err
			}
			if a := host.Status.Agent; a == nil || a.ID == last.ID {
				return errors.New("no new agent has reported")
			}
			last = *host.Status.Agent
			return nil
		})
		return last.PublicKey
	}
	key := published("for the first time")

	t.Run("only the node's private key opens a sealed value", func(t *testing.T) {
		binding := sealing.Binding{NodeUID: "uid", Work: "work", Name: "name"}
		sealed, err := sealing.Seal(key, []byte("s3cret"), binding)
		must.NoError(t, err)
		keyFile, err := one.Machine.ReadFile(ctx, stateDir+"/sealing.key")
		must.NoError(t, err)
		dir := t.TempDir()
		must.NoError(t, os.WriteFile(filepath.Join(dir, "sealing.key"), []byte(keyFile), 0o600))
		private, err := sealing.Load(dir)
		must.NoError(t, err)
		if opened, err := private.Open(sealed, binding); err != nil || string(opened) != "s3cret" {
			t.Errorf("opened value = %q, error %v", opened, err)
		}
		other, err := sealing.LoadOrCreate(t.TempDir())
		must.NoError(t, err)
		if opened, err := other.Open(sealed, binding); err == nil {
			t.Errorf("a different key opened the value: %q", opened)
		}
	})
	for _, tc := range []struct {
		name string
		end  func() error
		same bool
	}{
		{"after a restart", func() error { return errors.Join(one.StopAgent(ctx), one.StartAgent(ctx)) }, true},
		{"after a kill", func() error { return one.KillAgent(ctx) }, true},
		{"after a reboot", func() error { _, err := one.Machine.Reboot(ctx); return err }, true},
		{"after its state directory is deleted", func() error {
			return errors.Join(one.StopAgent(ctx), one.Machine.RemoveFile(ctx, stateDir), one.StartAgent(ctx))
		}, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			boot := last.BootID
			must.NoError(t, tc.end())
			switch now := published(tc.name); {
			case tc.same != (now == key):
				t.Errorf("got key %q, previous key %q", key, now)
			case tc.name == "after a reboot" && last.BootID == boot:
				t.Errorf("the agent still reports boot ID %s", boot)
			}
		})
	}
}
