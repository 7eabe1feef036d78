package lint

import (
	"strings"

	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// replacements has what applies instead of each field that stored manifests can still have, by its path.
var replacements = map[string]string{
	"spec.urgencyByClass":            "The class of a fault always decides what its repair waits for. To keep jobs, set finishJobs in the rule",
	"spec.limits.storm":              "A fault that spreads fast over more than 20% of a pool is a storm, in which only nodes without jobs are repaired",
	"spec.limits.haltAfterFailures":  "An urgent rule halts when it has harmed three nodes in a row",
	"spec.limits.maxQuarantined":     "One fault closes at most half of a pool, and quarantines halt nothing",
	"spec.disruption.soundNodesOnly": "Nodes that their own fault has closed never need or spend the budget",
}

// explainRemoved rewrites the error about an unknown key if that key is a removed field. It returns other errors unchanged.
func explainRemoved(e strictyaml.Error) strictyaml.Error {
	for path, replacement := range replacements {
		if e.Key == path || strings.HasSuffix(e.Key, "]."+path) { // the latter is in an item of a list
			e.Problem = "was removed; delete it. " + replacement
			e.Allowed = ""
		}
	}
	return e
}
