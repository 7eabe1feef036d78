// Package maintain provides the commands for Maintenances and RepairPolicies: reboot, test, hold, release, cancel and
// repairs. They create Maintenances, or change their spec. The controller does the work.
package maintain

import (
	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// Commands returns the subcommands of the root.
func Commands(s *session.Session) []*cobra.Command {
	all := []*cobra.Command{reboot.command(s), gpuTest.command(s), hold.command(s), release.command(s), cancel.command(s), newRepairs(s)}
	for _, cmd := range all {
		cmd.GroupID = session.GroupOperate
	}
	return all
}
