package view

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

// maxPlanBytes limits the JSON size of one NodeWright's plan. A HostWork has 32 KiB for all plans, and its status needs
// part of that.
const maxPlanBytes = 24 << 10

// buildBasePlan returns the part of a NodeWright's plan that is the same on every node. active holds the active configs
// by package name. If deleting is true, the plan uninstalls every package that can be uninstalled.
func buildBasePlan(nw *nodewrightv1alpha1.NodeWright, active map[string]map[string]string, deleting bool) fettlev1alpha1.PlannedWork {
	work := fettlev1alpha1.PlannedWork{NodeWright: nw.Name, UID: nw.UID, Generation: nw.Generation, Serial: nw.Spec.Serial, Rollback: isRolledBack(nw)}
	planned := func(name string) bool {
		p, found := nw.Spec.Packages[name]
		return found && (!deleting || p.Uninstall != nil && p.Uninstall.Enabled)
	}
	for _, name := range slices.Sorted(maps.Keys(nw.Spec.Packages)) {
		if !planned(name) {
			continue
		}
		spec := nw.Spec.Packages[name]
		p := fettlev1alpha1.PlannedPackage{Name: name, Spec: *spec.DeepCopy(), Desired: fettlev1alpha1.DesiredApplied}
		if u := p.Spec.Uninstall; u != nil && u.Enabled && (u.Apply || deleting) {
			p.Desired = fettlev1alpha1.DesiredUninstalled
		}
		if config, found := active[name]; found {
			p.Config = &fettlev1alpha1.PlannedConfig{ConfigMap: ConfigName(nw.Name, name, p.Spec.Version), Hash: nodewright.ConfigHash(config)}
		}
		p.Spec.Name = ""
		p.Spec.ConfigMap = nil
		maps.DeleteFunc(p.Spec.DependsOn, func(on string, _ nodewrightv1alpha1.PackageVersion) bool { return !planned(on) })
		work.Packages = append(work.Packages, p)
	}
	return work
}

// hashPackages returns a hash of the names and versions of a NodeWright's packages.
func hashPackages(nw *nodewrightv1alpha1.NodeWright) string {
	byName := map[string]string{}
	for name, p := range nw.Spec.Packages {
		byName[name] = p.Version
	}
	sum := sha256.Sum256(MustMarshal(byName))
	return hex.EncodeToString(sum[:8])
}

// checkPlanSize returns an error message if a plan does not fit into a HostWork, or "".
func checkPlanSize(work fettlev1alpha1.PlannedWork) string {
	if size := len(MustMarshal(work)); size > maxPlanBytes {
		return fmt.Sprintf("plan is %d bytes, above the limit of %d: split the NodeWright, or move configuration out of env", size, maxPlanBytes)
	}
	return ""
}

// withRevision returns the plan with its revision hash set. The hash excludes sealed values, which differ each time
// they are sealed, and adopted state, which is used only once.
func withRevision(work fettlev1alpha1.PlannedWork) fettlev1alpha1.PlannedWork {
	sum := sha256.Sum256(MustMarshal(struct {
		Serial   bool
		Packages []fettlev1alpha1.PlannedPackage
	}{work.Serial, work.Packages}))
	work.Revision = hex.EncodeToString(sum[:12])
	return work
}

// MustMarshal returns v as JSON.
func MustMarshal(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // plans can always be marshalled
	}
	return text
}

// PackageRequest is an Operation's request for one package on one node.
type PackageRequest struct {
	Rerun *fettlev1alpha1.StageRerun
	Retry string
}

// NodePlan returns the plan of a NodeWright for one node. It keeps the requests in the node's current plan and
// adds the new ones. pins holds the digests that the rollout has used so far. planned is nil if the node has no plan
// for this NodeWright.
func NodePlan(base fettlev1alpha1.PlannedWork, planned *fettlev1alpha1.PlannedWork, pins map[ImageVersion]string, requested map[string]PackageRequest) fettlev1alpha1.PlannedWork {
	work := base
	work.Packages = slices.Clone(base.Packages)
	for i := range work.Packages {
		p := &work.Packages[i]
		previous := PackageOf(planned, p.Name)
		same := previous != nil && previous.Spec.Version == p.Spec.Version && previous.Spec.Image == p.Spec.Image
		if p.Spec.ContainerSHA == "" {
			p.Digest = pins[ImageVersion{p.Spec.Image, p.Spec.Version}]
			if same {
				p.Digest = previous.Digest
			}
		}
		if same {
			p.Rerun = previous.Rerun
			p.Retry = previous.Retry
		}
		if r, ok := requested[p.Name]; ok {
			if r.Rerun != nil {
				p.Rerun = r.Rerun
			}
			if r.Retry != "" {
				p.Retry = r.Retry
			}
		}
	}
	return withRevision(work)
}

// ImageVersion is a package's image and version. A rollout pins it to the first digest that is reported.
type ImageVersion struct{ Image, Version string }

// PackageOf returns a package of a plan, or nil. work may be nil.
func PackageOf(work *fettlev1alpha1.PlannedWork, name string) *fettlev1alpha1.PlannedPackage {
	if work == nil {
		return nil
	}
	for i := range work.Packages {
		if work.Packages[i].Name == name {
			return &work.Packages[i]
		}
	}
	return nil
}

// ConfigName returns the name of the ConfigMap that holds a package's config.
func ConfigName(nodeWright, pkg, version string) string {
	name := strings.ToLower(nodeWright + "-" + pkg + "-" + version)
	if len(validation.IsDNS1123Subdomain(name)) == 0 {
		return name
	}
	safe := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-' || r == '.' {
			return r
		}
		return '-'
	}, name)
	sum := sha256.Sum256([]byte(name))
	safe = strings.TrimRight(safe[:min(len(safe), maxNameLength-9)], "-.") + "-" + hex.EncodeToString(sum[:4])
	if len(validation.IsDNS1123Subdomain(safe)) > 0 { // a dot is next to a dash or another dot
		return strings.ReplaceAll(safe, ".", "-")
	}
	return safe
}

// maxNameLength is the maximum length of an object name.
const maxNameLength = 253

// ConfigLabel marks the ConfigMaps that hold active configs. Its value is the NodeWright's name, truncated to fit.
const ConfigLabel = nodewrightv1alpha1.Prefix + "name"
