package main

import (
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
