// Command licenses writes the license texts that must accompany Go binaries into a directory.
//
//	licenses DIRECTORY BINARY...
//
// LICENSE is the license of this module. THIRD_PARTY_LICENSES has the licenses and notices of Go and of the modules that the
// binaries link. The command fails if one of them has no license. Run it in the root of the module that built the binaries.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: licenses DIRECTORY BINARY...")
		os.Exit(2)
	}
	if err := run(context.Background(), os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "licenses:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, output string, binaries []string) error {
	found := texts{}
	for _, binary := range binaries {
		packages, err := linkedPackages(ctx, binary)
		if err != nil {
			return fmt.Errorf("list the packages of %s: %w", binary, err)
		}
		for _, p := range packages {
			if err := found.add(p); err != nil {
				return fmt.Errorf("%s: %w", binary, err)
			}
		}
	}
	own, err := os.ReadFile("LICENSE")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(output, 0o755); err != nil {
		return err
	}
	return errors.Join(write(filepath.Join(output, "LICENSE"), own), write(filepath.Join(output, "THIRD_PARTY_LICENSES"), render(found)))
}

func render(found texts) []byte {
	out := []byte("These binaries include the following software. Each heading names a module, its version and one of its files.\n")
	for _, heading := range slices.Sorted(maps.Keys(found)) {
		out = fmt.Appendf(out, "\n==> %s <==\n\n%s\n", heading, bytes.Trim(found[heading], "\n"))
	}
	return out
}

// write ignores the umask, because the mode becomes part of an image.
func write(path string, content []byte) error {
	if err := os.WriteFile(path, content, 0o600); err != nil {
		return err
	}
	return os.Chmod(path, 0o644)
}
