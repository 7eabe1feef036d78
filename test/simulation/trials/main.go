// Command trials shows that the fixed seeds of the simulation notice the removal of each guard and limit. It builds the simulation
// with an overlay, so it changes no file of the repository. Run it in the root, with the names of some trials or with none for all.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, names []string) error {
	chosen, err := choose(names)
	if err != nil {
		return err
	}
	scratch, err := os.MkdirTemp("", "fettle-trials-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }() // it is temporary
	binary, err := build(ctx, scratch)
	if err != nil {
		return fmt.Errorf("build the simulation with the trials: %w", err)
	}
	failed := 0
	for _, t := range chosen {
		result, err := try(ctx, binary, t)
		if err != nil {
			failed++
			result = "FAILED: " + err.Error()
		}
		fmt.Printf("%-22s %s\n", t.protection, result)
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d trials failed", failed, len(chosen))
	}
	return nil
}

func choose(names []string) (chosen []trial, _ error) {
	if len(names) == 0 {
		return slices.CompactFunc(slices.Clone(trials), func(a, b trial) bool { return a.protection == b.protection }), nil
	}
	for _, name := range names {
		at := slices.IndexFunc(trials, func(t trial) bool { return string(t.protection) == name })
		if at < 0 {
			return nil, fmt.Errorf("there is no trial %q; test/simulation/promises/protections.go has the names", name)
		}
		chosen = append(chosen, trials[at])
	}
	return chosen, nil
}

// build returns the path of the simulation with all mutations.
func build(ctx context.Context, scratch string) (string, error) {
	mutated, err := mutate(".", trials)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for path, source := range mutated {
		replace[path] = filepath.Join(scratch, fmt.Sprint(len(replace), ".go"))
		if err := os.WriteFile(replace[path], source, 0o600); err != nil {
			return "", err
		}
	}
	encoded, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(scratch, "overlay.json")
	if err := os.WriteFile(overlay, encoded, 0o600); err != nil {
		return "", err
	}
	binary := filepath.Join(scratch, "simulation.test")
	compile := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", binary, "./test/simulation")
	compile.Stderr = os.Stderr
	return binary, compile.Run()
}

var violation = regexp.MustCompile(`seed (\d+) breaks promise .*`)

// try returns the first violation without a protection. It counts only if the same seed passes with the protection.
func try(ctx context.Context, binary string, t trial) (string, error) {
	output, err := simulate(ctx, binary, string(t.protection), "-first-theme="+string(t.protection))
	found := violation.FindStringSubmatch(output)
	switch {
	case found == nil && err == nil:
		return "", errors.New("the fixed seeds pass without this protection")
	case found == nil:
		return "", fmt.Errorf("the simulation failed without a broken promise: %w\n%s", err, output)
	}
	if output, err := simulate(ctx, binary, "", "-first-seed="+found[1]); err != nil {
		return "", fmt.Errorf("seed %s also fails with this protection: %w\n%s", found[1], err, output)
	}
	return found[0], nil
}

// simulate runs one seed at a time, until one fails.
func simulate(ctx context.Context, binary, without, seeds string) (string, error) {
	command := exec.CommandContext(ctx, binary, "-test.run=TestPromises", "-test.short", "-test.failfast", "-test.cpu=1", seeds)
	command.Dir = "test/simulation"
	command.Env = append(os.Environ(), trialVariable+"="+without)
	output, err := command.CombinedOutput()
	return string(output), err
}
