package command

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/config"
)

// adoptUnitSettings gives a command the settings of the unit that it does not load itself: variables such as HTTPS_PROXY,
// and the paths at which the agent serves its status.
func adoptUnitSettings(cmd *cobra.Command, _ []string) {
	env, flags := config.ReadEnvFile(), cmd.Flags()
	env.Export()
	if env.Forbidden && flags.Lookup("config") != nil && cmd.Name() != "validate" {
		warn(cmd.ErrOrStderr(), fmt.Sprintf("cannot read %s, so the configuration may differ from the agent's; run the command with sudo", env.Path))
	}
	if flags.Lookup("socket") == nil {
		return
	}
	endpoints := config.LoadEndpoints(flags)
	for name, path := range map[string]string{"socket": endpoints.Socket, "status-file": endpoints.StatusFile} {
		if flag := flags.Lookup(name); flag != nil && !flag.Changed {
			_ = flag.Value.Set(path) // a string flag accepts every value
		}
	}
}

// warn prints warnings.
func warn(stderr io.Writer, warnings ...string) {
	for _, warning := range warnings {
		printNotice(stderr, "warning: "+warning)
	}
}
