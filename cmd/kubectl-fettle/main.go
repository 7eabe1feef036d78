// Command kubectl-fettle is the kubectl plugin of Fettle. It also works under the name kubectl-nodewright, and completes
// command lines for kubectl under the names kubectl_complete-fettle and kubectl_complete-nodewright.
package main

import (
	"os"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/plugin"
)

func main() {
	os.Exit(plugin.Run(cli.SignalContext(), os.Args, os.Stdin, os.Stdout, os.Stderr))
}
