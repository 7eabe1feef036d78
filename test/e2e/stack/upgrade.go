package stack

import (
	"context"
	"path/filepath"
)

// agentPrograms are the binaries that a machine has in /usr/bin.
var agentPrograms = []string{"nodeagent", "fettle-step"}

// UpgradeChart upgrades the Helm release from the chart of Options.Release to that of the checkout.
func (s *Stack) UpgradeChart(ctx context.Context) error {
	s.Helm.Chart = s.Path("deploy/chart")
	_, err := s.Helm.InstallAsAdvised(ctx, "--reset-then-reuse-values")
	return err
}

// UpgradeController replaces the controller of Options.Release with that of the checkout.
func (s *Stack) UpgradeController() error {
	s.KillController()
	s.controllerBinary = s.Program("controller")
	return s.StartController()
}

// UpgradeAgent replaces the agent of Options.Release with that of the checkout and restarts it, as the deb does.
func (n *Node) UpgradeAgent(ctx context.Context) error {
	if err := n.installAgent(ctx, n.stack.root); err != nil {
		return err
	}
	_, err := n.Machine.Exec(ctx, "systemctl", "restart", AgentUnit)
	return err
}

// installAgent installs the unit of a source tree. With Options.Release it also copies the binaries, because the usual bind
// mounts cannot be replaced.
func (n *Node) installAgent(ctx context.Context, tree string) error {
	files := map[string]string{"packaging/systemd/" + AgentUnit: "/etc/systemd/system/" + AgentUnit}
	if n.stack.opts.Release != "" {
		for _, name := range agentPrograms {
			files["bin/"+name] = "/usr/bin/" + name
		}
	}
	for from, to := range files {
		if err := n.Machine.CopyIn(ctx, filepath.Join(tree, from), to); err != nil {
			return err
		}
	}
	if err := n.Machine.WriteFile(ctx, "/etc/systemd/system/"+AgentUnit+".d/container.conf", containerDropIn, 0o644); err != nil {
		return err
	}
	_, err := n.Machine.Exec(ctx, "systemctl", "daemon-reload")
	return err
}
