package main

import (
	"context"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// linkedPackage is a package of another project that a binary contains.
type linkedPackage struct {
	module  string   // path and version
	root    string   // directory of the module
	dir     string   // directory of the package, relative to root
	headers []string // C headers in dir
}

// linkedPackages returns the standard library and the packages of other modules in a binary. The binary records only modules, so
// go lists the packages, with the settings of the build.
func linkedPackages(ctx context.Context, binary string) ([]linkedPackage, error) {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	var env []string
	tags := ""
	for _, s := range info.Settings {
		switch s.Key {
		case "GOOS", "GOARCH", "CGO_ENABLED":
			env = append(env, s.Key+"="+s.Value)
		case "-tags":
			tags = s.Value
		}
	}
	listed, err := runGo(ctx, env, "list", "-deps", "-tags="+tags, "-json=Dir,ImportPath,Module,HFiles", info.Path)
	if err != nil {
		return nil, err
	}
	goRoot, err := findGoLicense(ctx)
	if err != nil {
		return nil, err
	}
	packages := []linkedPackage{{module: "Go " + info.GoVersion, root: goRoot, dir: "."}}
	for decoder := json.NewDecoder(strings.NewReader(listed)); decoder.More(); {
		var p struct {
			Dir, ImportPath string
			HFiles          []string
			Module          *struct{ Path, Version string }
		}
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		if p.Module == nil || p.Module.Path == info.Main.Path {
			continue
		}
		below := strings.TrimPrefix(p.ImportPath, p.Module.Path)
		packages = append(packages, linkedPackage{
			module:  p.Module.Path + " " + p.Module.Version,
			root:    strings.TrimSuffix(p.Dir, below),
			dir:     filepath.Clean("./" + below),
			headers: p.HFiles,
		})
	}
	return packages, nil
}

// findGoLicense returns a directory with the license of Go. A distribution may move it out of GOROOT. The modules of the Go
// project have the same files.
func findGoLicense(ctx context.Context) (string, error) {
	root, err := runGo(ctx, nil, "env", "GOROOT")
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(filepath.Join(root, "LICENSE")); err == nil {
		return root, nil
	}
	unix, err := runGo(ctx, nil, "list", "-f={{.Dir}}", "golang.org/x/sys/unix")
	return filepath.Dir(unix), err
}

func runGo(ctx context.Context, env []string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return strings.TrimSpace(string(out)), nil
}
