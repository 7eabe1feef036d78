package chart

import (
	"os/exec"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestChartAndAgentAgreeOnTheConfiguration(t *testing.T) {
	tier.Integration(t) // it builds helm
	const scratch = "checks: [{name: scratch, kind: mount, path: /scratch, flapping: {changes: 3}}]\n"
	for config, named := range map[string]string{
		"work: {disabled: true, healthLimit: 1h30m, images: {maxEntries: 2000000}}":               "",
		scratch + "overlays: [{name: a, nodeSelector: a=b, checks: [{name: scratch, path: /a}]}]": "",
		scratch + "overlays: [{name: a, nodeSelector: a=b, checks: [{name: scratch, pth: /a}]}]":  "overlays[0].checks[0].pth",
		"checks: [{name: tunnel-mtu, disabled: true}]":                                            "",
		"checks: [{name: cni-konfig}]":                                                            "cni-konfig",
		"checks: [cni-config]":                                                                    "checks[0]",
		"work: {disable: true}":                                                                   "agent.config.work.disable",
		"work: {disabled: maybe}":                                                                 "true or false",
		"work.disabled: true":                                                                     "nested mapping",
		"work: {disabled: 'true'}":                                                                "true or false",
		"work: {stateFolder: state}":                                                              "agent.config.work.stateFolder",
		"checks: [{name: cni-config, flapping: {changes: 101}}]":                                  "flapping.changes: must be from 0 to 100",
		"checks: [{name: cni-config, flapping: {changes: -1}}]":                                   "flapping.changes: must be from 0 to 100",
		"checks: [{name: cni-config, flapping: {within: 24h1s}}]":                                 "flapping.within",
		"checks: [{name: cni-config, interval: 1ms}]":                                             "interval",
		"checks: [{name: cni-config, interval: 1.5m, flapping: {changes: 100, within: 23h60m}}]":  "",
		"work: disabled":            "agent.config.work",
		"heartbeat: {interval: 10}": "such as 90s",
		"log: {level: loud}":        "debug, info",
	} {
		validate := exec.CommandContext(t.Context(), programs.Path(t, "nodeagent"), "config", "validate", "-")
		validate.Stdin = strings.NewReader(config)
		if out, err := validate.CombinedOutput(); (err == nil) != (named == "") {
			t.Errorf("%s: the agent returned %v:\n%s", config, err, out)
		}
		value, err := yaml.YAMLToJSON([]byte(config))
		must.NoError(t, err)
		if out, err := render(t, "--set-json=agent.config="+string(value)); (err == nil) != (named == "") || !strings.Contains(out, named) {
			t.Errorf("%s: the chart returned %v, want it to name %q:\n%.500s", config, err, named, out)
		}
	}
}
