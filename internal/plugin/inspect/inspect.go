// Package inspect has the commands that only read the cluster: status, hosts, why, wait, rollout status and version. It
// loads objects with package fleet, and prints what that package computes.
package inspect

import (
	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// Commands returns the subcommands of the root.
func Commands(*session.Session) []*cobra.Command { return nil }

// RolloutCommands returns the subcommands of "rollout".
func RolloutCommands(*session.Session) []*cobra.Command { return nil }
