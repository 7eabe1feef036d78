package view

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

const digest = "sha256:0123456789012345678901234567890123456789012345678901234567890123"

func TestBuildBasePlan(t *testing.T) {
	base := func(change func(*nodewrightv1alpha1.NodeWright)) fettlev1alpha1.PlannedWork {
		nw := nodeWright("a", func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			spec.Packages["other"] = nodewrightv1alpha1.Package{Version: "2.0.0", Image: "example.com/other",
				DependsOn: map[string]nodewrightv1alpha1.PackageVersion{"tuning": "1.0.0"}, Uninstall: &nodewrightv1alpha1.Uninstall{Enabled: true}}
		})
		change(nw)
		return buildBasePlan(nw, map[string]map[string]string{"tuning": {"k": "v"}}, nw.DeletionTimestamp != nil)
	}
	same := func(*nodewrightv1alpha1.NodeWright) {}
	plain := withRevision(base(same))
	for _, tc := range []struct {
		name        string
		change      func(*nodewrightv1alpha1.NodeWright)
		wantChanged bool
	}{
		{"no change keeps the revision", same, false},
		{"priority and budget keep the revision", func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Generation, nw.Spec.Priority, nw.Spec.InterruptionBudget = 7, 5, &nodewrightv1alpha1.InterruptionBudget{Count: new(int32(1))}
		}, false},
		{"a new version changes the revision", func(nw *nodewrightv1alpha1.NodeWright) {
			p := nw.Spec.Packages["tuning"]
			p.Version = "1.0.1"
			nw.Spec.Packages["tuning"] = p
		}, true},
		{"serial changes the revision", func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.Serial = true }, true},
		{"an uninstall changes the revision", func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.Packages["other"].Uninstall.Apply = true }, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := withRevision(base(tc.change)).Revision; (got != plain.Revision) != tc.wantChanged {
				t.Errorf("revision = %s, previous revision = %s", got, plain.Revision)
			}
		})
	}
	restored := base(func(nw *nodewrightv1alpha1.NodeWright) {
		nw.Generation, nw.Annotations = 7, map[string]string{RestoredAnnotation: "7"}
	})
	if plain.Rollback || !restored.Rollback || withRevision(restored).Revision != plain.Revision {
		t.Errorf("a rollback has the plan %+v, and the same spec otherwise %+v", restored, plain)
	}
	deleting := base(func(nw *nodewrightv1alpha1.NodeWright) { nw.DeletionTimestamp = &metav1.Time{} })
	if len(deleting.Packages) != 1 || deleting.Packages[0].Desired != fettlev1alpha1.DesiredUninstalled || len(deleting.Packages[0].Spec.DependsOn) != 0 {
		t.Errorf("got packages %+v for a deleted NodeWright, want one uninstall without dependencies", deleting.Packages)
	}
}

// A node's plan keeps its requests and its image digest, regardless of what the rollout pins later.
func TestBuildNodePlan(t *testing.T) {
	base := buildBasePlan(nodeWright("a"), nil, false)
	image := ImageVersion{"example.com/tuning", "1.0.0"}
	first := NodePlan(base, nil, nil, nil)
	if again := NodePlan(base, &first, map[ImageVersion]string{image: digest}, nil); again.Revision != first.Revision {
		t.Error("a digest that was pinned later changed the node's plan")
	}
	pinned := NodePlan(base, nil, map[ImageVersion]string{image: digest}, nil)
	if pinned.Packages[0].Digest != digest || pinned.Revision == first.Revision {
		t.Errorf("the next node's plan has digest %q, want the pinned one and a new revision", pinned.Packages[0].Digest)
	}
	rerun := map[string]PackageRequest{"tuning": {Rerun: &fettlev1alpha1.StageRerun{ID: "1", Stage: "apply"}}}
	requested := NodePlan(base, &first, nil, rerun)
	if requested.Packages[0].Rerun == nil || requested.Revision == first.Revision {
		t.Error("the requested rerun is not in the plan")
	}
	if later := NodePlan(base, &requested, nil, nil); later.Revision != requested.Revision {
		t.Error("the requested rerun was dropped from the plan")
	}
	next := *base.DeepCopy()
	next.Packages[0].Spec.Version = "2.0.0"
	if upgraded := NodePlan(next, &requested, nil, nil); upgraded.Packages[0].Rerun != nil || upgraded.Packages[0].Digest != "" {
		t.Error("the rerun or digest was carried over to a new version")
	}
}

func TestConfigName(t *testing.T) {
	if got := ConfigName("gpu", "Tuning", "1.0.0"); got != "gpu-tuning-1.0.0" {
		t.Error(got)
	}
	seen := map[string]bool{}
	for _, version := range []string{"1.0.0+a", "1.0.0-a", "1.0.0-rc-", "1.0.0-rc-.1", "1.0.0-rc.-1", strings.Repeat("1", 120) + ".0.0", strings.Repeat("1", 121) + ".0.0"} {
		for _, nodeWright := range []string{"n", strings.Repeat("n", 240)} {
			name := ConfigName(nodeWright, "p", version)
			if errs := validation.IsDNS1123Subdomain(name); len(errs) > 0 || seen[name] {
				t.Errorf("%s: %v", name, errs)
			}
			seen[name] = true
		}
	}
}
