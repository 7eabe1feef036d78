package plan

import (
	"encoding/json"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// nodePackages is the content of packages.json. The format is that of NodeWright's node metadata ConfigMap.
type nodePackages struct {
	AgentVersion string        `json:"agentVersion"`
	Packages     []nodePackage `json:"packages"`
}

type nodePackage struct {
	Name               string                        `json:"name"`
	Version            string                        `json:"version"`
	Image              string                        `json:"image"`
	AgentImageOverride string                        `json:"agentImageOverride,omitempty"`
	Interrupt          *v1alpha1.Interrupt           `json:"interrupt,omitempty"`
	ConfigInterrupts   map[string]v1alpha1.Interrupt `json:"configInterrupts,omitempty"`
}

// metadata returns the files of the node-metadata directory.
func metadata(planned []fettlev1alpha1.PlannedPackage, facts Facts, agent string) map[string][]byte {
	packages := nodePackages{AgentVersion: agent, Packages: []nodePackage{}}
	for _, pkg := range planned {
		p := pkg.Spec
		packages.Packages = append(packages.Packages, nodePackage{Name: pkg.Name, Version: p.Version, Image: p.Image,
			AgentImageOverride: p.AgentImageOverride, Interrupt: p.Interrupt, ConfigInterrupts: p.ConfigInterrupts})
	}
	return map[string][]byte{
		"annotations.json": mustJSON(orEmpty(facts.Annotations)),
		"labels.json":      mustJSON(orEmpty(facts.Labels)),
		"packages.json":    mustJSON(packages),
		"taints.json":      mustJSON(append([]string{}, facts.Taints...)),
	}
}

// orEmpty replaces nil with an empty map, which encodes as {} instead of null.
func orEmpty(m map[string]string) map[string]string {
	if m == nil {
		return map[string]string{}
	}
	return m
}

func mustJSON(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // the callers' types always encode
	}
	return text
}
