// Command conda copies a program from conda-forge to a file, for the Makefile. It fails if it cannot, and make then compiles
// the program.
//
//	conda PACKAGE=VERSION FILE
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/fettle-dev/fettle/test/conda"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: conda PACKAGE=VERSION FILE")
		os.Exit(2)
	}
	if err := install(context.Background(), os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintf(os.Stderr, "compiling %s, which takes minutes: %v\n", filepath.Base(os.Args[2]), err)
		os.Exit(1)
	}
}

func install(ctx context.Context, spec, file string) error {
	dir, err := conda.Install(ctx, spec)
	if err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "install", "-D", filepath.Join(dir, filepath.Base(file)), file).CombinedOutput(); err != nil {
		return errors.Join(err, errors.New(string(out)))
	}
	return nil
}
