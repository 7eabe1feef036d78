package realnodes

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// isolatedVariable is set in a test binary that Main has moved into its own network namespace.
const isolatedVariable = "FETTLE_TEST_ISOLATED"

// Main runs the tests in a new network namespace. It is for TestMain and does not return.
func Main(m *testing.M) {
	flag.Parse()
	noCluster := testing.Short() || os.Geteuid() != 0 // ForTest skips or fails the test
	if noCluster || os.Getenv(isolatedVariable) != "" {
		os.Exit(m.Run())
	}
	fmt.Fprintln(os.Stderr, isolate(context.Background()))
	os.Exit(1)
}

// Download fetches and builds everything for a cluster that needs the network, unless it is cached.
func Download(ctx context.Context) error {
	if _, err := machines.Root(ctx, os.Stderr, packages...); err != nil {
		return err
	}
	if _, err := controlplane.Binaries(ctx, os.Stderr); err != nil {
		return err
	}
	if _, _, err := devicePluginFiles(ctx); err != nil {
		return err
	}
	if tier.FullSelected() {
		if _, _, err := draDriverFiles(ctx); err != nil {
			return err
		}
		if _, err := containerd2Binds(ctx); err != nil {
			return err
		}
	}
	for _, target := range []string{"build", "bin/tools/image", "bin/tools/helm"} {
		if err := programs.Make(target); err != nil {
			return err
		}
	}
	return nil
}

// isolate executes the test binary again in a new network namespace. It returns only an error.
func isolate(ctx context.Context) error {
	if err := Download(ctx); err != nil {
		return err
	}
	command := append([]string{"unshare", "--net", "--"}, os.Args...)
	if _, err := os.Stat("/run/systemd/system"); err == nil && len(missingControllers()) > 0 {
		// systemd enables every controller in the root cgroup for as long as a unit with delegation exists.
		command = append([]string{"systemd-run", "--quiet", "--scope", "--property=Delegate=yes", "--"}, command...)
	}
	path, err := exec.LookPath(command[0])
	if err == nil {
		err = syscall.Exec(path, command, append(os.Environ(), isolatedVariable+"=true"))
	}
	return fmt.Errorf("enter a new network namespace: %w", err)
}

// subtreeControl lists the controllers of the machines' cgroups. It exists only on a host with unified cgroups.
const subtreeControl = "/sys/fs/cgroup/cgroup.subtree_control"

// missingControllers returns the controllers that a kubelet needs and a machine would not get.
func missingControllers() []string {
	enabled, err := os.ReadFile(subtreeControl)
	if err != nil {
		return nil // with hybrid cgroups, each controller has its own hierarchy
	}
	return slices.DeleteFunc([]string{"cpu", "cpuset", "memory", "pids"}, func(controller string) bool {
		return slices.Contains(strings.Fields(string(enabled)), controller)
	})
}
