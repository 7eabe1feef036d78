package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/terminal"
)

func newProbesCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "probes",
		Short: "List or describe the available checks",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(&cobra.Command{
		Use:   "list",
		Short: "List the available checks",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			table := &strings.Builder{}
			fmt.Fprintln(table, "CHECK\tCONDITION\tDESCRIPTION")
			for _, k := range catalogue.Kinds() {
				name := k.Name
				if k.Template {
					name = "kind: " + name
				}
				fmt.Fprintf(table, "%s\t%s\t%s\n", name, k.Condition, k.Description)
			}
			return terminal.Print(cmd.OutOrStdout(), table.String())
		},
	}, &cobra.Command{
		Use:   "describe [CHECK ...]",
		Short: "Print the inputs, requirements, options and reasons of checks as Markdown",
		RunE: func(cmd *cobra.Command, names []string) error {
			if len(names) == 0 {
				if err := catalogue.DescribeAll(cmd.OutOrStdout()); err != nil {
					return err
				}
				if err := catalogue.DescribeCommon(cmd.OutOrStdout()); err != nil {
					return err
				}
				return catalogue.DescribeLeftOut(cmd.OutOrStdout())
			}
			kinds, err := kindsNamed(names)
			if err != nil {
				return err
			}
			return catalogue.Describe(cmd.OutOrStdout(), kinds...)
		},
	})
	return cmd
}

func kindsNamed(names []string) ([]probes.Kind, error) {
	var found []probes.Kind
	all := catalogue.Kinds()
	for _, name := range names {
		at := slices.IndexFunc(all, func(k probes.Kind) bool { return k.Name == name })
		if at < 0 {
			var known []string
			for _, k := range all {
				known = append(known, k.Name)
			}
			return nil, fmt.Errorf("unknown check %q (available: %s)", name, strings.Join(known, ", "))
		}
		found = append(found, all[at])
	}
	return found, nil
}
