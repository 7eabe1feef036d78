package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/profile"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// maxSize is the maximum size of a configuration file in bytes. A parsed YAML node uses many times the memory of its
// text.
const maxSize = 256 << 10

// Source loads a configuration from a file, with overrides from the environment and flags.
type Source struct {
	overrides overrideSet
	kinds     []probes.Kind
}

// NewSource returns a Source for the flags that AddFlags registered. The flags must already be parsed.
func NewSource(flags *pflag.FlagSet, kinds []probes.Kind) Source {
	overrides := newOverrideSet(flags)
	overrides.detect, overrides.labels = detect, LoadLabels
	return Source{overrides: overrides, kinds: kinds}
}

// EnvFile returns the file of variables as NewSource read it.
func (s Source) EnvFile() EnvFile { return s.overrides.envFile }

// WithEnvironment returns the Source of a process that starts with the same flags, this file of variables and environ.
func (s Source) WithEnvironment(file EnvFile, environ []string) Source {
	s.overrides.envFile = file
	s.overrides.environment = mergeEnvironment(file, environ)
	return s
}

// Path returns the file that --config or FETTLE_CONFIG names, or DefaultPath. The file must exist only if explicit is
// true.
func (s Source) Path() (path string, explicit bool) { return s.overrides.configPath() }

// Read returns the content of the file. It returns nil if the default file does not exist.
func (s Source) Read() ([]byte, error) {
	path, explicit := s.Path()
	content, err := readFile(path)
	if errors.Is(err, fs.ErrNotExist) && !explicit {
		return nil, nil
	}
	return content, err
}

// Parse builds the configuration from the file's content. It returns all validation errors as one strictyaml.Errors.
// The Config contains the valid values even then.
func (s Source) Parse(content []byte) (Config, error) {
	path, _ := s.Path()
	result, err := buildAll(parseDocument(path, content), s.overrides, s.kinds)
	return result.config, err
}

// Load reads the file and builds the configuration. Unlike Parse, it also reports the problems of the file of variables,
// unless only root can read it.
func (s Source) Load() (Config, error) {
	effective, err := s.Explain()
	return effective.Config, err
}

// ParseBestEffort builds a configuration from the first valid entry of contents, ignoring invalid variables and flags.
// The last entry must be valid, and nil is valid. used is the index of the chosen entry. filtered is a Source that
// ignores the same invalid values.
func (s Source) ParseBestEffort(contents ...[]byte) (c Config, used int, filtered Source) {
	for used = range contents {
		var err error
		if c, filtered, err = s.parseWithoutInvalid(contents[used]); err == nil {
			break
		}
	}
	return c, used, filtered
}

// parseWithoutInvalid drops invalid variables, flags and npdConfigs files until the configuration is valid or only
// errors in the file remain.
func (s Source) parseWithoutInvalid(content []byte) (Config, Source, error) {
	filtered := s
	filtered.overrides.ignored = map[string]bool{}
	for {
		c, err := filtered.Parse(content)
		errs, ok := errors.AsType[strictyaml.Errors](err)
		if !ok {
			return c, filtered, err
		}
		before := len(filtered.overrides.ignored)
		for _, f := range errs {
			if strings.HasPrefix(f.Where, "environment ") || strings.HasPrefix(f.Where, "flag --") || slices.Contains(c.NPDConfigs, f.Where) {
				filtered.overrides.ignored[f.Where] = true
			}
		}
		if len(filtered.overrides.ignored) == before {
			return c, filtered, err
		}
	}
}

// Load loads the configuration of a command whose flags AddFlags registered. It reads the file that --config or
// FETTLE_CONFIG names, or DefaultPath if that exists, and applies the environment and flags. It returns all validation
// errors as one strictyaml.Errors.
func Load(flags *pflag.FlagSet, kinds []probes.Kind) (Config, error) {
	return NewSource(flags, kinds).Load()
}

// LoadEndpoints returns the agent's endpoints for a client. It ignores errors in other keys, and returns the defaults for
// what it cannot read, because a client must reach an agent whose configuration is invalid.
func LoadEndpoints(flags *pflag.FlagSet) Endpoints {
	s := Source{overrides: newOverrideSet(flags)}
	content, _ := s.Read()
	c, _ := s.Parse(content)
	endpoints := c.Endpoints
	c.Endpoints.Validate(func(_, _ string, keys ...string) {
		if keys[0] == "socket" || keys[0] == "statusFile" {
			endpoints = DefaultEndpoints()
		}
	})
	return endpoints
}

// LoadFile validates a configuration file for any host, as `config validate` does. It ignores the environment and
// flags.
func LoadFile(path string, kinds []probes.Kind) (Config, error) {
	content, err := readFile(path)
	if err != nil {
		return Config{}, err
	}
	return parseForAllProfiles(path, content, kinds)
}

// Parse parses the content of a configuration file. path is used only in error messages.
func Parse(path string, content []byte, kinds []probes.Kind) (Config, error) {
	result, err := buildAll(parseDocument(path, content), overrideSet{}, kinds)
	return result.config, err
}

// parseForAllProfiles is like Parse, for a file that may be used on any host. It validates the file with each overlay
// and, if the profile is auto, with each profile. It returns the Config of a generic host.
func parseForAllProfiles(path string, content []byte, kinds []probes.Kind) (Config, error) {
	doc := parseDocument(path, content)
	result, err := buildAll(doc, overrideSet{}, kinds) // validates each overlay on a generic host
	errs, _ := errors.AsType[strictyaml.Errors](err)
	validate := func(at int, name string) buildResult {
		result, err := build(doc, overrideSet{forcedOverlay: &at, detect: func(string) string { return name }}, kinds)
		errs = appendNewErrors(errs, err)
		return result
	}
	profiles := []string{validate(-1, profile.Generic).config.Profile} // the profile without an overlay, then with each overlay
	for _, o := range result.config.OverlaySelection.Overlays {
		profiles = append(profiles, cmp.Or(o.Profile, profiles[0]))
	}
	for i, requested := range profiles {
		for _, name := range profile.All {
			if requested == profile.Auto && name != profile.Generic {
				validate(i-1, name)
			}
		}
	}
	if len(errs) == 0 {
		return result.config, nil
	}
	return result.config, errs
}

func readFile(path string) ([]byte, error) {
	content, err := statefile.ReadPlain(path, maxSize)
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	return content, nil
}

// ReadFrom is like LoadFile, but reads from r. name is used only in error messages.
func ReadFrom(r io.Reader, name string, kinds []probes.Kind) (Config, error) {
	content, err := io.ReadAll(io.LimitReader(r, maxSize+1))
	if err != nil {
		return Config{}, fmt.Errorf("read configuration: %w", err)
	}
	return parseForAllProfiles(name, content, kinds)
}

// buildResult is a configuration and the decoder that knows the source of each value.
type buildResult struct {
	config  Config
	decoder *strictyaml.Decoder
}

// document is a parsed file. It is parsed once and can be validated many times.
type document struct {
	decoder *strictyaml.Decoder // holds the syntax errors
	root    *yaml.Node          // nil if the file is empty or invalid
}

func parseDocument(path string, content []byte) document {
	d := strictyaml.NewDecoder(path)
	if len(content) > maxSize {
		d.AddErrorAt(fmt.Sprintf("the file is larger than %d KiB", maxSize>>10), "a smaller file")
		content = nil
	}
	return document{decoder: d, root: d.Document(content)}
}

// buildAll is like build, but also validates the file with each inactive overlay. It then drops the overlays' check
// nodes, which use many times the memory of their text.
func buildAll(doc document, overrides overrideSet, kinds []probes.Kind) (buildResult, error) {
	result, err := build(doc, overrides, kinds)
	err = validateOverlays(overrides, result, err, func(with overrideSet) error {
		_, err := build(doc, with, kinds)
		return err
	})
	for i := range result.config.OverlaySelection.Overlays {
		result.config.OverlaySelection.Overlays[i].checks = nil
	}
	return result, err
}

func build(doc document, overrides overrideSet, kinds []probes.Kind) (buildResult, error) {
	c, d := Default(kinds), doc.decoder.Copy()
	checks, overlays := strictyaml.Key("checks"), strictyaml.Key("overlays")
	if doc.root != nil {
		d.Mapping(doc.root, "", strictyaml.Fields(&c), checks, overlays)
	}
	// These keys determine which checks exist and their defaults, so apply them before any check settings.
	overrides.applyTo(d, &c, "stateDir", "work.labels")
	c.OverlaySelection = overrides.selectOverlay(&c, readNodeOverlays(d, overlays.Nodes()))
	c.OverlaySelection.setProfile(d, &c)
	overrides.applyTo(d, &c, "profile", "hostRoot", "npdConfigs")
	c.applyProfile(d, overrides.detect)
	listed := c.mergeChecks(d, checks.Nodes(), kinds)
	listed.mergeNPD(overrides)
	c.OverlaySelection.setChecks(d, &c)
	overrides.apply(d, &c)
	c.setDerivedDefaults(func(path string) bool { return d.Source(path) != "" })
	d.Validate(&c)
	for i := range c.Checks {
		d.ValidateAt(checkPath(c.Checks[i].Settings.Name), &c.Checks[i].Settings, c.Checks[i].Options)
	}
	for _, r := range listed.invalid {
		d.ValidateAt(r.path, &r.check.Settings, r.check.Options)
	}
	c.validateChecks(d, listed)
	c.assignSilences()
	return buildResult{config: c, decoder: d}, d.Err()
}
