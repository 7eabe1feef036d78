package command

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

func newConfigCommand() *cobra.Command {
	parent := &cobra.Command{
		Use:   "config",
		Short: "Validate, print or document the agent's configuration",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	parent.AddCommand(newConfigDocsCommand(), newConfigPrintCommand(), newConfigValidateCommand())
	return parent
}

func newConfigValidateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "validate [FILE]",
		Short: "List all errors in a configuration",
		Long: `Validate FILE, or standard input for -, without environment variables and flags. Each error is listed as
FILE:LINE: KEY, with the allowed values. With the profile auto, every profile is validated, and an error in
only one starts with "profile NAME".

Without FILE, validate what run would use: the configuration file, ` + config.DefaultEnvFile + `, the
environment variables and the flags.

Exit status: 0 valid; 2 invalid or unreadable.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cli.SetGrace(cmd.Context(), cli.NoGrace)
			if len(args) == 0 {
				return validateEffective(cmd)
			}
			if cmd.Flags().NFlag() > 0 {
				return statusError{exitUsage, errors.New("flags cannot be combined with FILE; omit FILE to validate the configuration with flags")}
			}
			c, err := validate(args[0], cmd.InOrStdin())
			if err != nil {
				return err
			}
			warn(cmd.ErrOrStderr(), append(c.Warnings(), c.ExpiredSilences(time.Now())...)...)
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is valid\n", args[0])
			return err
		},
	}
	config.AddFlags(cmd.Flags())
	return cmd
}

// validateEffective validates the configuration that run would use.
func validateEffective(cmd *cobra.Command) error {
	source := config.NewSource(cmd.Flags(), catalogue.Kinds())
	if env := source.EnvFile(); env.Forbidden {
		return fmt.Errorf("cannot read %s; run the command with sudo", env.Path)
	}
	c, err := source.Load()
	if err != nil {
		return err
	}
	warn(cmd.ErrOrStderr(), append(c.Warnings(), c.ExpiredSilences(time.Now())...)...)
	path, _ := source.Path()
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s, environment and flags are valid\n", path)
	return err
}

func validate(name string, stdin io.Reader) (config.Config, error) {
	if name != "-" {
		return config.LoadFile(name, catalogue.Kinds())
	}
	return config.ReadFrom(stdin, "standard input", catalogue.Kinds())
}

func newConfigPrintCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "print",
		Short: "Print the value and source of every key",
		Long: `Print the value of every key that results from the configuration file, the environment and the flags. Each
value has its source: default, FILE:LINE, environment NAME or flag --NAME. The YAML output is a valid
configuration file. Secrets are shown as ` + strictyaml.Hidden + `.

Exit status: 0 on success; 2 the configuration is invalid.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			write, ok := map[string]func(config.Effective, io.Writer) error{
				"yaml": config.Effective.WriteYAML,
				"json": config.Effective.WriteJSON,
			}[output]
			if !ok {
				return fmt.Errorf("flag --output: unknown format %q (allowed: yaml, json)", output)
			}
			effective, err := config.NewSource(cmd.Flags(), catalogue.Kinds()).Explain()
			if err != nil {
				return err
			}
			warn(cmd.ErrOrStderr(), effective.Config.Warnings()...)
			return write(effective, cmd.OutOrStdout())
		},
	}
	config.AddFlags(cmd.Flags())
	cmd.Flags().StringVarP(&output, "output", "o", "yaml", "yaml or json")
	return cmd
}

func newConfigDocsCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "docs",
		Short: "Print the reference of all keys, variables and flags as Markdown",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return config.Docs(cmd.OutOrStdout(), catalogue.Kinds())
		},
	}
}
