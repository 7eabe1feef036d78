package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const stateDir = "/var/lib/fettle"

// TestDamagedStateDirectory checks that the agent reports its results however its state directory is damaged, also
// after it is killed.
func TestDamagedStateDirectory(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	for _, tc := range []struct{ name, damage, repair string }{
		{
			name:   "full",
			damage: "mount -t tmpfs -o size=16k,mode=0700 state " + stateDir + "; dd if=/dev/zero of=" + stateDir + "/filler bs=4k 2>/dev/null || true",
			repair: "umount --lazy " + stateDir,
		},
		{
			name:   "read-only",
			damage: "mount --bind " + stateDir + " " + stateDir + "; mount -o remount,bind,ro " + stateDir, // keeps the existing files
			repair: "umount --lazy " + stateDir,
		},
		{
			name:   "random content",
			damage: "for f in " + stateDir + "/*.json " + stateDir + "/health.json " + stateDir + "/lease-holder.json; do head -c 1000 /dev/urandom > $f; done",
			repair: "true",
		},
		{
			name:   "truncated files",
			damage: "for f in " + stateDir + "/*.json; do truncate --size=$(($(stat --format=%s $f) / 2)) $f; done",
			repair: "true",
		},
		{
			name:   "written by a newer version",
			damage: `for f in ` + stateDir + `/*.json; do echo '{"format":9999,"sha256":"","content":{}}' > $f; done`,
			repair: "true",
		},
		{name: "gone", damage: "rm -rf " + stateDir + "/*", repair: "true"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.name != "full" && tc.name != "random content" { // one failure to write, and one to read
				tier.Full(t)
			}
			t.Parallel()
			ctx := t.Context()
			s, one := healthyNode(t)
			healthy, broken := networkHealthy(s, one), networkBroken(s, one)
			run := func(script string) {
				t.Helper()
				_, err := one.Machine.Exec(ctx, "sh", "-ec", script)
				must.NoError(t, err)
			}
			must.NoError(t, one.StopAgent(ctx))
			run(tc.damage)
			must.NoError(t, one.BreakCNI(ctx))
			must.NoError(t, one.StartAgent(ctx))
			await.For(t, "the taint", broken)
			must.NoError(t, one.KillAgent(ctx))
			await.For(t, "the agent to restart", activeAfterRestarts(one, 1))
			must.NoError(t, one.RepairCNI(ctx))
			await.For(t, "the node to be healthy", healthy)
			must.NoError(t, activeAfterRestarts(one, 1)(ctx))
			must.NoError(t, one.StopAgent(ctx))
			run(tc.repair)
			must.NoError(t, one.StartAgent(ctx))
			await.For(t, "the node to be healthy", healthy)
		})
	}
}

// activeAfterRestarts checks that the agent is running and has been restarted want times since it was started manually.
func activeAfterRestarts(n *stack.Node, want int) func(context.Context) error {
	return func(ctx context.Context) error {
		out, err := n.Machine.Exec(ctx, "systemctl", "show", "--property=NRestarts,ActiveState", stack.AgentUnit)
		if err != nil {
			return err
		}
		if !strings.Contains(out, "ActiveState=active") {
			return errors.New("the agent's unit is " + strings.TrimSpace(out))
		}
		if !strings.Contains(out, fmt.Sprintf("NRestarts=%d\n", want)) {
			return fmt.Errorf("the agent's unit is %s, want %d restarts", strings.TrimSpace(out), want)
		}
		return nil
	}
}
