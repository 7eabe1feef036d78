package operate

import (
	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// Commands returns the subcommands of the root.
func Commands(s *session.Session) []*cobra.Command {
	all := append([]*cobra.Command{newRetry(s), newRollback(s, "rollback")}, SwitchCommands(s)...)
	for _, cmd := range all {
		cmd.GroupID = session.GroupOperate
	}
	return all
}

// RolloutCommands returns the subcommands of rollout.
func RolloutCommands(s *session.Session) []*cobra.Command {
	return []*cobra.Command{newHistory(s), newRollback(s, "rollout undo"), pause.command(s), resume.command(s)}
}
