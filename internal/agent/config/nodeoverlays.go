package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// maxNodeOverlays limits the number of overlays, because the file is validated once for each.
const maxNodeOverlays = 16

// NodeOverlay is an entry of "overlays": settings for nodes with certain labels. Only the first matching overlay is
// active, so a file that is valid with each overlay is valid on every node.
type NodeOverlay struct {
	Name         string   `key:"name" doc:"name of the overlay; required" default:"none"`
	NodeSelector Selector `key:"nodeSelector" doc:"labels of the nodes that the overlay applies to; required" default:"none"`
	Profile      string   `key:"profile" doc:"replaces the profile of the file" oneof:"auto,generic,nvidia-gpu,storage,bare-metal" default:"the top-level profile"`

	path   string
	checks []*yaml.Node // undecoded
}

// readNodeOverlays decodes the file's overlays, except for their checks.
func readNodeOverlays(d *strictyaml.Decoder, lists []*yaml.Node) (all []NodeOverlay) {
	lines := map[string]int{}
	for _, list := range lists {
		items := d.Items(list, "overlays")
		if len(items) > maxNodeOverlays {
			d.AddError(items[maxNodeOverlays], "overlays", fmt.Sprintf("the list has %d entries", len(items)), fmt.Sprintf("at most %d", maxNodeOverlays))
			items = items[:maxNodeOverlays]
		}
		for i, item := range items {
			o := NodeOverlay{path: fmt.Sprintf("overlays[%d]", i)}
			if !d.IsMapping(item, o.path) {
				continue
			}
			d.SetLocation(item, o.path)
			checks := strictyaml.Key("checks")
			d.Mapping(item, o.path, strictyaml.Fields(&o), checks)
			o.checks = checks.Nodes()
			o.validate(d, item, lines)
			all = append(all, o)
		}
	}
	return all
}

// validate reports missing keys and an invalid or duplicate name.
func (o *NodeOverlay) validate(d *strictyaml.Decoder, item *yaml.Node, lines map[string]int) {
	if valueOf(item, "nodeSelector") == nil {
		d.AddError(item, o.path+".nodeSelector", "is required", Selector("").Allowed())
	}
	name := valueOf(item, "name")
	switch {
	case name == nil:
		d.AddError(item, o.path+".name", "is required", nameFormat)
	case o.Name == "": // the decoder has already rejected it
	case len(validation.IsDNS1123Label(o.Name)) > 0:
		d.AddError(name, o.path+".name", fmt.Sprintf("%q is not a valid overlay name", shorten(o.Name)), nameFormat)
	case lines[o.Name] > 0:
		d.AddError(name, o.path+".name", fmt.Sprintf("duplicate overlay %q; first listed on line %d", o.Name, lines[o.Name]), "each overlay once")
	default:
		lines[o.Name] = name.Line
	}
}

// setChecks applies the overlay's settings to existing checks.
func (o *NodeOverlay) setChecks(d *strictyaml.Decoder, c *Config) {
	lines, known := map[string]int{}, c.byName()
	for _, list := range o.checks {
		for i, item := range d.Items(list, o.path+".checks") {
			path := fmt.Sprintf("%s.checks[%d]", o.path, i)
			if !d.IsMapping(item, path) {
				continue
			}
			check := o.checkOf(d, known, item, path, lines)
			if check == nil {
				d.Mapping(item, path, strictyaml.Fields(&CheckSettings{}), strictyaml.Others())
				continue
			}
			d.Mapping(item, checkPath(check.Settings.Name), strictyaml.Fields(&check.Settings), strictyaml.Fields(check.Options))
		}
	}
}

// checkOf returns the check that an entry refers to. If the entry is invalid, it records an error and returns nil.
func (o *NodeOverlay) checkOf(d *strictyaml.Decoder, known map[string]*Check, item *yaml.Node, path string, lines map[string]int) *Check {
	names := func() []string { return slices.Sorted(maps.Keys(known)) }
	const allowedChecks = "an existing check; to add one, list it as disabled in the top-level checks and set disabled: false here"
	name := valueOf(item, "name")
	switch kind := valueOf(item, "kind"); {
	case name == nil:
		d.AddError(item, path+".name", "is required", listNames(names()))
	case !isString(name) || known[name.Value] == nil:
		d.AddError(name, path+".name", strictyaml.Unknown("check", name.Value, names()), allowedChecks)
	case kind != nil && kind.Value != known[name.Value].Kind.Name:
		d.AddError(kind, path+".kind", fmt.Sprintf("check %q has the kind %q", name.Value, known[name.Value].Kind.Name), "no kind, because an overlay cannot create checks")
	case lines[name.Value] > 0:
		d.AddError(name, path+".name", fmt.Sprintf("duplicate check %q; first listed on line %d", name.Value, lines[name.Value]), "each check once")
	default:
		lines[name.Value] = name.Line
		return known[name.Value]
	}
	return nil
}

// OverlaySelection describes which overlay is active on a host.
type OverlaySelection struct {
	// Overlays lists the file's overlays in order.
	Overlays []NodeOverlay
	// Active is the index of the active overlay, or -1 if there is none.
	Active int
	// FromNode is true if the labels come from the Node, and false if they come from work.labels.
	FromNode bool
}

// Name returns the name of the active overlay, or "" if there is none.
func (s OverlaySelection) Name() string {
	if s.Active < 0 {
		return ""
	}
	return s.Overlays[s.Active].Name
}

// LabelKeys returns the sorted keys of the labels that the overlays select by.
func (s OverlaySelection) LabelKeys() (keys []string) {
	for _, o := range s.Overlays {
		requirements, _ := o.NodeSelector.parse().Requirements()
		for _, r := range requirements {
			keys = append(keys, r.Key())
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// selectOverlay chooses the first overlay whose selector matches the labels.
func (o overrideSet) selectOverlay(c *Config, all []NodeOverlay) OverlaySelection {
	s := OverlaySelection{Overlays: all, Active: -1}
	if o.forcedOverlay != nil {
		s.Active = *o.forcedOverlay
		return s
	}
	set := labelsByKey(c.Work.Labels)
	if o.labels != nil {
		if seen, known := o.labels(c.StateDir); known {
			set, s.FromNode = seen, true
		}
	}
	s.Active = slices.IndexFunc(all, func(n NodeOverlay) bool { return n.NodeSelector.matches(set) })
	return s
}

// validateOverlays builds the configuration with each inactive overlay and adds the resulting errors to err.
func validateOverlays(overrides overrideSet, result buildResult, err error, build func(overrideSet) error) error {
	errs, ok := errors.AsType[strictyaml.Errors](err)
	if err != nil && !ok {
		return err
	}
	for i := range result.config.OverlaySelection.Overlays {
		if i == result.config.OverlaySelection.Active {
			continue
		}
		with := overrides
		with.forcedOverlay = &i
		errs = appendNewErrors(errs, build(with))
	}
	if len(errs) == 0 {
		return nil
	}
	return errs
}

// appendNewErrors appends the validation errors in err that errs does not contain yet.
func appendNewErrors(errs strictyaml.Errors, err error) strictyaml.Errors {
	more, _ := errors.AsType[strictyaml.Errors](err)
	for _, f := range more {
		if !slices.Contains(errs, f) {
			errs = append(errs, f)
		}
	}
	return errs
}

// setChecks applies the check settings of the active overlay.
func (s OverlaySelection) setChecks(d *strictyaml.Decoder, c *Config) {
	if s.Active >= 0 {
		s.Overlays[s.Active].setChecks(d, c)
	}
}

// setProfile applies the profile of the active overlay. The environment and flags override it.
func (s OverlaySelection) setProfile(d *strictyaml.Decoder, c *Config) {
	if s.Active < 0 {
		return
	}
	if o := s.Overlays[s.Active]; o.Profile != "" {
		c.Profile = o.Profile
		d.CopyLocation("profile", o.path+".profile")
	}
}
