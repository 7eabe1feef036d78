// Package lint validates manifest files without a cluster, and provides the command lint. NodeWrights and DeploymentPolicies
// get the checks of the webhook. Other kinds are validated with their CRDs.
package lint

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/decide/objectstatus"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/nodewright/manifest"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// Result has the objects of the valid files, and the findings in all files. Each finding starts with its file and line.
type Result struct {
	NodeWrights    []*nodewrightv1alpha1.NodeWright
	Policies       []*nodewrightv1alpha1.DeploymentPolicy
	Rules          []*readinessv1alpha1.NodeReadinessRule
	RepairPolicies []*fettlev1alpha1.RepairPolicy
	Maintenances   []*fettlev1alpha1.Maintenance
	Silences       []*fettlev1alpha1.Silence
	// FleetPolicy is nil if the files have none.
	FleetPolicy *fettlev1alpha1.FleetPolicy

	Errors, Warnings []string
	// Assumptions are warnings about objects that must exist in the cluster.
	Assumptions []string
	// Notes explain what is valid and may be intended. They never fail a check.
	Notes []string
	// Documents has the objects as kubectl reads them; see manifest.Content.
	Documents map[any]map[string]any
}

// Objects returns the number of objects.
func (r *Result) Objects() int {
	count := len(r.NodeWrights) + len(r.Policies) + len(r.Rules) + len(r.RepairPolicies) + len(r.Maintenances) + len(r.Silences)
	if r.FleetPolicy != nil {
		count++
	}
	return count
}

// Check validates the files, each on its own and against each other.
func Check(ctx context.Context, files []cli.File) Result {
	r := Result{Documents: map[any]map[string]any{}}
	var read []manifest.Content
	for _, file := range files {
		content, err := manifest.DecodeWith(file.Name, file.Content, otherKinds(ctx)...)
		var each strictyaml.Errors
		switch {
		case errors.As(err, &each):
			for _, e := range each {
				r.Errors = append(r.Errors, explainRemoved(e).String())
			}
		case err != nil:
			r.Errors = append(r.Errors, err.Error())
		default:
			read = append(read, content)
		}
	}
	errs, assumptions := manifest.ValidateAll(read)
	r.Errors, r.Assumptions = append(r.Errors, errs...), assumptions
	where := map[string]string{}
	for _, c := range read {
		r.NodeWrights, r.Policies, r.Warnings = append(r.NodeWrights, c.Objects...), append(r.Policies, c.Policies...), append(r.Warnings, c.Warnings...)
		r.Notes = append(r.Notes, c.Notes...)
		maps.Copy(r.Documents, c.Documents)
		for _, o := range c.Others {
			switch object := o.Object.(type) {
			case *readinessv1alpha1.NodeReadinessRule:
				r.Rules, where[o.Name] = append(r.Rules, object), o.Where
			case *fettlev1alpha1.FleetPolicy:
				r.FleetPolicy = object
			case *fettlev1alpha1.RepairPolicy:
				r.RepairPolicies = append(r.RepairPolicies, object)
				r.Notes = append(r.Notes, repairNotes(o.Where, object)...)
			case *fettlev1alpha1.Silence:
				r.Silences = append(r.Silences, object)
				r.Warnings = append(r.Warnings, blankFilters(o.Where, c.Documents[object])...)
				r.Notes = append(r.Notes, silenceNotes(o.Where, object, time.Now())...)
			case *fettlev1alpha1.Maintenance:
				r.Maintenances = append(r.Maintenances, object)
			}
		}
	}
	r.Warnings = append(r.Warnings, conflicts(r.Rules, where)...)
	return r
}

// Decode validates one object, given as one line of JSON, and returns it as Check does.
func Decode[T any](ctx context.Context, content []byte) (*T, error) {
	const name = "object"
	r := Check(ctx, []cli.File{{Name: name, Content: content}})
	for object := range r.Documents {
		if typed, ok := object.(*T); ok {
			return typed, nil
		}
	}
	return nil, errors.New(strings.ReplaceAll(strings.Join(r.Errors, "; "), name+":1: ", ""))
}

var (
	ruleSchema, fleetPolicySchema         = schemaOf("readiness.node.x-k8s.io_nodereadinessrules.yaml"), schemaOf("fettle.dev_fleetpolicies.yaml")
	repairPolicySchema, maintenanceSchema = schemaOf("fettle.dev_repairpolicies.yaml"), schemaOf("fettle.dev_maintenances.yaml")
)

func otherKinds(ctx context.Context) []manifest.OtherKind {
	return []manifest.OtherKind{
		{
			APIVersion: readinessv1alpha1.GroupVersion.String(), Kind: "NodeReadinessRule",
			Spec: func() any { return &readinessv1alpha1.NodeReadinessRuleSpec{} }, Check: checkWith(ctx, ruleSchema, checkRule),
		},
		{
			APIVersion: fettlev1alpha1.GroupVersion.String(), Kind: "FleetPolicy",
			Spec: func() any { return &fettlev1alpha1.FleetPolicySpec{} }, Check: checkWith(ctx, fleetPolicySchema, checkFleetPolicy),
		},
		{
			APIVersion: fettlev1alpha1.GroupVersion.String(), Kind: "RepairPolicy",
			Spec: func() any { return &fettlev1alpha1.RepairPolicySpec{} }, Check: checkWith(ctx, repairPolicySchema, checkRepairPolicy),
		},
		{
			APIVersion: fettlev1alpha1.GroupVersion.String(), Kind: "Maintenance", GeneratesNames: true,
			Spec: func() any { return &fettlev1alpha1.MaintenanceSpec{} }, Check: checkWith(ctx, maintenanceSchema, checkMaintenance),
		},
		{
			APIVersion: fettlev1alpha1.GroupVersion.String(), Kind: "Silence", GeneratesNames: true,
			Spec: func() any { return &fettlev1alpha1.SilenceSpec{} }, Check: checkWith(ctx, silenceSchema, checkSilence),
		},
	}
}

// checkWith returns a check that validates an object with its schema and then with more.
func checkWith[T any](ctx context.Context, load func() (*crdSchema, error), more func(*T) (field.ErrorList, []string)) func(map[string]any) (any, field.ErrorList, []string) {
	return func(object map[string]any) (any, field.ErrorList, []string) {
		s, err := load()
		if err != nil {
			return nil, field.ErrorList{field.InternalError(field.NewPath("spec"), err)}, nil
		}
		typed := new(T)
		if errs := s.decode(ctx, object, typed); len(errs) > 0 {
			return typed, errs, nil
		}
		errs, warnings := more(typed)
		return typed, errs, warnings
	}
}

// checkRule finds what the API server accepts, but the controller reports in the rule's status.
func checkRule(rule *readinessv1alpha1.NodeReadinessRule) (errs field.ErrorList, warnings []string) {
	spec := field.NewPath("spec")
	if _, err := taints.Compile(rule); err != nil {
		errs = append(errs, field.Invalid(spec, field.OmitValueType{}, err.Error()))
	}
	for i, required := range rule.Spec.Objects {
		if o := required.Object; o != nil {
			if _, err := objectstatus.ParseHints(o.StatusHint); err != nil {
				errs = append(errs, field.Invalid(spec.Child("objects").Index(i).Child("object", "statusHint"), o.StatusHint, err.Error()))
			}
		}
	}
	for i, t := range slices.Concat([]readinessv1alpha1.TaintSpec{rule.Spec.Taint}, rule.Spec.Taints) {
		at := "spec.taint"
		if i > 0 {
			at = fmt.Sprintf("spec.taints[%d]", i-1)
		}
		switch {
		case t.Effect != corev1.TaintEffectNoExecute:
		case !rule.Spec.AllowEviction:
			warnings = append(warnings, at+".effect is NoExecute, but NoSchedule is used; set allowEviction: true to evict pods")
		case rule.Spec.MaxTainted == nil && !rule.Spec.LimitPerFault:
			warnings = append(warnings, at+".effect is NoExecute without maxTainted or limitPerFault: a faulty reporter can evict the pods of every selected node")
		}
	}
	return errs, warnings
}

// conflicts warns about rules that can disagree about a taint. where has the position of each rule, by name.
func conflicts(rules []*readinessv1alpha1.NodeReadinessRule, where map[string]string) (warnings []string) {
	var compiled []*taints.Rule
	for _, rule := range rules {
		identified := *rule
		identified.UID = types.UID(rule.Name)
		if c, err := taints.Compile(&identified); err == nil {
			compiled = append(compiled, c)
		}
	}
	for _, c := range taints.NewRules(compiled...).Conflicts() {
		warnings = append(warnings, fmt.Sprintf("%s: rule %s shares the taint %s with rule %s: a node is tainted while it fails either rule",
			where[c.Second.Name], c.Second.Name, c.Taint, c.First.Name))
	}
	return warnings
}
