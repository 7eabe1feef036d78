package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// otherVariables start with FETTLE_ but set no key. The agent reads them outside the configuration, or this
// repository's tests, tools and benchmarks read them and may pass them on to an agent.
var otherVariables = []string{
	configVariable, envFileVariable,
	"FETTLE_CACHE", "FETTLE_CRASHES", "FETTLE_KILLS", "FETTLE_LEAVE_OUT", "FETTLE_MODEL_BURSTS", "FETTLE_MODEL_SEED", "FETTLE_VM_ACCELERATOR",
}

// testVariablePrefix starts the variables that this repository's tests pass to their child processes.
const testVariablePrefix = "FETTLE_TEST_"

// rejectUnknown reports variables that set no key. Otherwise a mistyped variable would be silently ignored.
func (o overrideSet) rejectUnknown(d *strictyaml.Decoder, sets map[string]string) {
	known := append(slices.Sorted(maps.Keys(sets)), otherVariables...)
	services := o.servicePrefixes()
	for _, name := range slices.Sorted(maps.Keys(o.environment)) {
		switch {
		case o.ignored[o.environment[name].where], slices.Contains(known, name), strings.HasPrefix(name, testVariablePrefix):
		case slices.ContainsFunc(services, func(prefix string) bool { return strings.HasPrefix(name, prefix) }):
		case strings.HasPrefix(name, checkVariablePrefix) && d.Err() != nil:
			// The variable may refer to a check that is unknown only because of an error in the file.
		default:
			d.AddErrorFrom(o.environment[name].where, strictyaml.Unknown("variable", name, known), "the variables that `nodeagent config docs` lists")
		}
	}
}

// checkVariablePrefix starts the variables that set a key of a check.
const checkVariablePrefix = envPrefix + "CHECKS_"

// servicePrefixes returns the prefixes of the variables that the kubelet injects for Services whose names start with
// "fettle". A Service is recognized by its pair of host and port variables.
func (o overrideSet) servicePrefixes() []string {
	var prefixes []string
	for name := range o.environment {
		service, found := strings.CutSuffix(name, "_SERVICE_HOST")
		if found && o.environment[service+"_SERVICE_PORT"].value != "" {
			prefixes = append(prefixes, service+"_SERVICE_", service+"_PORT")
		}
	}
	return prefixes
}
