package nodeconfig

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"sigs.k8s.io/json"

	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/packages/image"
)

// policy is a file in the format of containers-policy.json(5). CRI-O's own parser would link its storage library and Sigstore
// into the agent.
type policy struct {
	Default requirements `json:"default"`
	// Transports is keyed by transport, then by scope.
	Transports map[string]map[string]requirements `json:"transports"`
}

// requirements must all be met. Only their types are evaluated.
type requirements []map[string]any

// verdict is the result of requirements. A greater one is stricter.
type verdict int

const (
	accepted verdict = iota
	needsSignature
	rejected
)

// verdicts is keyed by the type of a requirement.
var verdicts = map[string]verdict{
	"insecureAcceptAnything": accepted,
	"signedBy":               needsSignature,
	"sigstoreSigned":         needsSignature,
	"signedBaseLayer":        rejected, // CRI-O parses it, but accepts no image for it
	"reject":                 rejected,
}

// CheckPolicy returns an error unless CRI-O's policy accepts all sources of an image. TrustOnly does not turn it off.
func (n Node) CheckPolicy(sources []image.Source) error {
	file, err := hostlayout.FindCRIOPolicy(n.Host, n.Namespace)
	if err != nil {
		return fmt.Errorf("cannot find CRI-O's image policy; fix its configuration: %w", err)
	}
	if file == "" {
		return nil
	}
	content, err := n.Host.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read CRI-O's image policy: %w", err)
	}
	p, err := parsePolicy(content)
	if err != nil {
		return fmt.Errorf("CRI-O's image policy is invalid; fix %s: %w", file, err)
	}
	var unverified error
	for _, source := range sources {
		required, entry := p.find(source)
		switch v := required.verdict(); {
		case v == rejected:
			return fmt.Errorf("rejected by CRI-O's policy %s (%s); allow the image there, or push it to an allowed registry", file, entry)
		case v == needsSignature && !n.IgnoreSignatures:
			unverified = fmt.Errorf("the agent cannot verify the signature that CRI-O requires; to run the image unverified, set work.images.ignoreSignatures (%s, %s)", file, entry)
		}
	}
	return unverified
}

func parsePolicy(content []byte) (policy, error) {
	var p policy
	unknownOrDuplicate, err := json.UnmarshalStrict(content, &p)
	if err := errors.Join(append(unknownOrDuplicate, err)...); err != nil {
		return policy{}, err
	}
	if err := p.Default.validate(); err != nil {
		return policy{}, fmt.Errorf("default: %w", err)
	}
	for _, transport := range slices.Sorted(maps.Keys(p.Transports)) {
		scopes := p.Transports[transport]
		if scopes == nil {
			return policy{}, fmt.Errorf("transport %q must be an object", transport)
		}
		for _, scope := range slices.Sorted(maps.Keys(scopes)) {
			if err := scopes[scope].validate(); err != nil {
				return policy{}, fmt.Errorf("transport %q, scope %q: %w", transport, scope, err)
			}
		}
	}
	return p, nil
}

// find returns the requirements of the most specific entry for a source, and a description of that entry.
func (p policy) find(source image.Source) (_ requirements, entry string) {
	for _, scope := range slices.Concat(source.Scopes, []string{""}) {
		if required, found := p.Transports[source.Transport][scope]; found {
			return required, fmt.Sprintf("transport %s, scope %q", source.Transport, scope)
		}
	}
	return p.Default, "the default, for transport " + source.Transport
}

func (all requirements) validate() error {
	if len(all) == 0 {
		return errors.New("needs at least one requirement")
	}
	for _, r := range all {
		kind, _ := r["type"].(string)
		v, known := verdicts[kind]
		if !known {
			return fmt.Errorf("unknown requirement type %q", kind)
		}
		if v == accepted && len(r) > 1 {
			return fmt.Errorf("%s takes no other fields", kind)
		}
	}
	return nil
}

// verdict returns the strictest verdict of valid requirements.
func (all requirements) verdict() (strictest verdict) {
	for _, r := range all {
		kind, _ := r["type"].(string)
		strictest = max(strictest, verdicts[kind])
	}
	return strictest
}
