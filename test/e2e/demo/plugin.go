package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/fettle-dev/fettle/test/e2e/stack"
)

// searchPath has the directories of the plugin and of kubectl.
func searchPath(s *stack.Stack) string {
	return s.Path("bin") + string(filepath.ListSeparator) + s.ControlPlane.BinDir()
}

// runPlugin prints a command of kubectl fettle, and runs it through kubectl on the demo's cluster.
func runPlugin(ctx context.Context, s *stack.Stack, command string) error {
	fmt.Printf("\n$ kubectl fettle %s\n", command)
	cmd := exec.CommandContext(ctx, filepath.Join(s.ControlPlane.BinDir(), "kubectl"), append([]string{"fettle"}, strings.Fields(command)...)...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+s.ControlPlane.Kubeconfig(), "HOME="+s.ControlPlane.Dir(), "PATH="+searchPath(s))
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("kubectl fettle %s: %w", command, err)
	}
	return nil
}
