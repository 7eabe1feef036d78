package command

import (
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	gpuprobes "github.com/fettle-dev/fettle/internal/probes/gpu"
)

func newInventoryCommand() *cobra.Command {
	accept := &cobra.Command{
		Use:   "accept",
		Short: "Accept the current GPUs, PCIe links, NVLinks and InfiniBand ports as complete",
		Long: `The agent reports a host that has fewer GPUs, PCIe lanes, NVLinks or active InfiniBand ports than
its board implies, or than it had in an earlier boot. This command makes the current numbers the expected ones.
A running agent uses them at its next check run, and within a minute stops listing the parts that are gone.

It also clears the past flaps and errors of RDMA ports. It does not change configured numbers, and does not
clear the fault of a GPU that failed during this boot.

Exit status: 0 the inventory was accepted; 2 it was not.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := config.Load(cmd.Flags(), catalogue.Kinds())
			if err != nil {
				return err
			}
			if _, err := os.Stat(c.StateDir); err != nil {
				return fmt.Errorf("%w; run this command as root on the host or in the agent's pod, after the agent has started", err)
			}
			counting := []string{gpuprobes.PCI.Name, gpuprobes.NVML.Name, gpuprobes.NVLink.Name, gpuprobes.Fabric.Name, gpuprobes.InfiniBand.Name}
			c.Checks = slices.DeleteFunc(c.Checks, func(check config.Check) bool { return !slices.Contains(counting, check.Kind.Name) })
			_, found, err := runChecksOnce(cmd.Context(), c, slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil)))
			if err != nil {
				return err
			}
			counts, err := found.Accept()
			for _, kind := range slices.Sorted(maps.Keys(counts)) {
				fmt.Fprintf(cmd.OutOrStdout(), "%s: %d\n", kind, counts[kind])
			}
			return err
		},
	}
	config.AddFlags(accept.Flags(), "hostRoot", "stateDir")
	cmd := &cobra.Command{
		Use: "inventory", Short: "Manage the hardware that this host is expected to have", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(accept)
	return cmd
}
