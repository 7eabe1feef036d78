package lint

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/silences"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

var silenceSchema = schemaOf("fettle.dev_silences.yaml")

// checkSilence finds what the API server accepts, but can match no fault.
func checkSilence(s *fettlev1alpha1.Silence) (errs field.ErrorList, warnings []string) {
	if err := silences.Compile(s).Invalid; err != nil {
		errs = append(errs, field.Invalid(field.NewPath("spec", "nodeSelector"), field.OmitValueType{}, err.Error()))
	}
	if name := s.Spec.NodeName; name != "" && len(validation.IsDNS1123Subdomain(name)) > 0 {
		warnings = append(warnings, fmt.Sprintf("spec.nodeName: no node can have the name %q; for several nodes, use nodeSelector", name))
	}
	isKnown := builtin.Reason(s.Spec.Reason).Name != "" || reasons.ParseCode(s.Spec.Reason) != "" || isBuiltInCheck(s.Spec.Check)
	switch err := silences.Validate(s.Spec.SilencedFault, nil); {
	case err == nil:
	case isKnown:
		warnings = append(warnings, "spec.reason: "+err.Error())
	case s.Spec.Check == "":
		warnings = append(warnings, "spec.reason: "+err.Error()+" (for a reason of your own check, set spec.check)")
	}
	if problem := partProblem(s.Spec.SilencedFault); problem != "" && isKnown {
		warnings = append(warnings, fmt.Sprintf("spec.part: %q %s", s.Spec.Part, problem))
	}
	return errs, warnings
}

// serialNumber matches what can be the serial number of a GPU. That excludes its index and its UUID.
var serialNumber = regexp.MustCompile(`^\s*[A-Za-z0-9-]{6,32}\s*$`)

// partProblem returns why no fault of a built-in check can have the part of a silence, or "".
func partProblem(s fettlev1alpha1.SilencedFault) string {
	isXid := reasons.IsCode(s.Reason) || strings.HasPrefix(s.Reason, "Xid")
	switch {
	case strings.ContainsAny(s.Part, "*,"):
		return "is taken as one name; write a Silence for each part, or leave the part out"
	case isXid && s.Part != "" && !s.NamesAddress() && !serialNumber.MatchString(s.Part):
		return "is neither a PCI address nor a serial number; use one that the command ticket shows"
	}
	return ""
}

func isBuiltInCheck(name string) bool {
	return name != "" && slices.ContainsFunc(builtin.Kinds(), func(k builtin.Kind) bool { return k.Name == name && !k.Template })
}

// silenceNotes notes an expired Silence. It is no warning, because the same file must not start to fail a strict check.
func silenceNotes(where string, s *fettlev1alpha1.Silence, now time.Time) []string {
	if s.Spec.IsActive(now) {
		return nil
	}
	return []string{fmt.Sprintf("%s: spec.expires: the silence expired at %s; extend it or remove it", where, s.Spec.Expires.UTC().Format(time.RFC3339))}
}

// blankFilters warns of the keys of a Silence that have no value. The API server drops them, which widens the silence.
func blankFilters(where string, document map[string]any) (warnings []string) {
	for _, path := range []string{"spec.part", "spec.check", "spec.nodeSelector.matchLabels", "spec.nodeSelector.matchExpressions"} {
		if value, found, _ := unstructured.NestedFieldNoCopy(document, strings.Split(path, ".")...); found && value == nil {
			warnings = append(warnings, where+": "+path+" has no value, so it does not limit the silence; set it or remove it")
		}
	}
	return warnings
}
