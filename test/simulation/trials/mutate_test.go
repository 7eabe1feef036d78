package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/test/simulation/promises"
)

const root = "../../.."

func TestAllTrialsMatchTheProduct(t *testing.T) {
	if _, err := mutate(root, trials); err != nil {
		t.Error(err)
	}
}

func TestEveryProtectionHasATrial(t *testing.T) {
	for _, p := range promises.Protections() {
		if !slices.ContainsFunc(trials, func(each trial) bool { return each.protection == p }) {
			t.Errorf("%s has no trial", p)
		}
	}
}

func TestEveryGuardOfThePlannerHasATrial(t *testing.T) {
	source, err := os.ReadFile(filepath.Join(root, planner, "guards.go"))
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(`(?m)^\t\{"\w+", (\w+),`).FindAllStringSubmatch(string(source), -1)
	if len(rows) == 0 {
		t.Fatal("guards.go has no table of guards")
	}
	for _, row := range rows {
		if !slices.ContainsFunc(trials, func(each trial) bool { return each.directory == planner && each.function == row[1] }) {
			t.Errorf("the guard %s has no trial; docs/development/testing.md shows how to add one", row[1])
		}
	}
}

func TestOutdatedTrialIsRejected(t *testing.T) {
	for name, outdated := range map[string]trial{
		"missing function": {promises.Budget, planner, "noSuchFunction", "return"},
		"missing field":    {promises.Budget, planner, "budget", "a.noSuchField = 1"},
		"missing package":  {promises.Budget, "internal/nowhere", "budget", "return"},
	} {
		if _, err := mutate(root, []trial{outdated}); err == nil {
			t.Errorf("a trial with a %s was accepted", name)
		}
	}
}
