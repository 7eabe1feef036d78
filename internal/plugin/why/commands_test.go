//go:build linux

package why_test

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/command"
	"github.com/fettle-dev/fettle/internal/plugin"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/why"
)

// The plugin imports package fleet, so only an external test can give its command tree to the other tests.
func init() { why.ParseCommand = parseCommand }

func parseCommand(t *testing.T, line string) error {
	t.Helper()
	line, _, _ = strings.Cut(line, " | ")
	words := shellWords(t, line)
	if words[0] == "ssh" {
		words = shellWords(t, strings.Join(words[3:], " "))
	} else if at := slices.Index(words, "--"); at >= 0 {
		words = words[at+1:]
	}
	switch {
	case words[1] == "fettle":
		return parseWith(plugin.New(session.New(session.DefaultProgram, strings.NewReader(""), nil, nil)), words[2:])
	case !strings.HasSuffix(words[0], "nodeagent"):
		return nil
	case slices.Contains([]string{"apply", "plan", "retry", "rerun", "uninstall"}, words[1]):
		return fmt.Errorf("%s is for a host without a cluster", words[1])
	}
	return parseWith(command.NewRoot(), words[1:])
}

func shellWords(t *testing.T, line string) []string {
	t.Helper()
	if !strings.Contains(line, "'") {
		return strings.Fields(line)
	}
	out, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+line).Output()
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

func parseWith(root *cobra.Command, args []string) error {
	cmd, args, err := root.Find(args)
	switch {
	case err != nil:
		return err
	case cmd.HasSubCommands() && cmd.Name() != "silence": // that also runs by itself
		return fmt.Errorf("%s needs a subcommand", cmd.CommandPath())
	case slices.Equal(args, []string{"--help"}):
		return nil
	}
	if err := cmd.ParseFlags(args); err != nil {
		return err
	}
	if err := cmd.ValidateRequiredFlags(); err != nil {
		return err
	}
	return cmd.ValidateArgs(cmd.Flags().Args())
}
