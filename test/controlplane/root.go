package controlplane

import "github.com/fettle-dev/fettle/test/programs"

// RepoRoot returns the absolute path of the checkout that contains the working directory.
func RepoRoot() (string, error) { return programs.RepoRoot() }
