package config

import (
	"fmt"
	"maps"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/internal/agent/config/npd"
)

// mergeNPD adds the checks from the npdConfigs files as if they were in the checks list. A file that cannot be
// translated is an error and adds no checks.
func (e *checkMerger) mergeNPD(overrides overrideSet) {
	var translated []npd.Check
	for i, file := range e.config.NPDConfigs {
		if overrides.ignored[file] {
			continue
		}
		if slices.Index(e.config.NPDConfigs, file) < i {
			e.AddErrorFrom(file, "is listed twice in npdConfigs", "each file once")
			continue
		}
		checks, err := readNPD(file, translated)
		if err != nil {
			e.AddErrorFrom(file, err.Error(), "a node-problem-detector configuration for the kmsg, journald, filelog or custom plugin")
			continue
		}
		translated = append(translated, checks...)
		e.WithSource(file, func() {
			for j, check := range checks {
				e.mergeTranslated(check, fmt.Sprintf("npdConfigs[%d].rules[%d]", i, j))
			}
		})
	}
}

func readNPD(file string, taken []npd.Check) ([]npd.Check, error) {
	content, err := readFile(file)
	if err != nil {
		return nil, err
	}
	return npd.Translate(content, taken...)
}

func (e *checkMerger) mergeTranslated(check npd.Check, path string) {
	settings := map[string]any{"name": check.Name, "kind": check.Kind}
	maps.Copy(settings, check.Settings)
	var entry yaml.Node
	if err := entry.Encode(settings); err != nil {
		e.AddErrorFrom(path, err.Error(), "")
		return
	}
	before := len(e.config.Checks)
	e.merge(&entry, path)
	for i := before; i < len(e.config.Checks); i++ {
		e.config.Checks[i].Translated, e.config.Checks[i].Settings.mayOverrun = true, true
	}
}
