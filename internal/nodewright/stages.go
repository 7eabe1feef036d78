package nodewright

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// StagePackage converts a package to the input of the stage machine. hash returns what stands for a value of config.
func StagePackage(pkg fettlev1alpha1.PlannedPackage, config map[string]string, hash func(value string) string) stages.Package {
	p := pkg.Spec
	out := stages.Package{
		Name: pkg.Name, Version: p.Version, DependsOn: map[string]string{}, Config: map[string]string{},
		ConfigInterrupts: map[string]stages.Disruption{}, Uninstall: pkg.Desired == fettlev1alpha1.DesiredUninstalled,
		Reopen: reopenKey(pkg),
	}
	if pkg.Rerun != nil {
		out.Rerun = stages.Rerun{ID: pkg.Rerun.ID, Stage: stages.Stage(pkg.Rerun.Stage)}
	}
	if p.Interrupt != nil {
		out.Interrupt = new(Disruption(*p.Interrupt))
	}
	for on, version := range p.DependsOn {
		out.DependsOn[on] = string(version)
	}
	for key, interrupt := range p.ConfigInterrupts {
		out.ConfigInterrupts[key] = Disruption(interrupt)
	}
	for key, value := range config {
		out.Config[key] = hash(value)
	}
	return out
}

// reopenKey returns a value whose change lets a failed stage run again.
func reopenKey(p fettlev1alpha1.PlannedPackage) string {
	if p.Retry == "" {
		return p.Spec.AgentImageOverride
	}
	return p.Spec.AgentImageOverride + " " + p.Retry
}

// Disruption converts an interrupt for the stages.
func Disruption(i v1alpha1.Interrupt) stages.Disruption {
	return stages.Disruption{Type: stages.DisruptionType(i.Type), Services: i.Services}
}
