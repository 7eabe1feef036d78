package config

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

const (
	envPrefix      = "FETTLE_"
	configFlag     = "config"
	configVariable = "FETTLE_CONFIG"
)

// AddFlags registers --config and a flag for each scalar key, e.g. --heartbeat-interval for heartbeat.interval. If keys
// is not empty, only those keys get a flag. Load validates the values, so that all errors are reported together.
func AddFlags(flags *pflag.FlagSet, keys ...string) {
	flags.String(configFlag, DefaultPath, "configuration file")
	c := Default(nil)
	for _, s := range strictyaml.Scalars(&c) {
		if len(keys) > 0 && !slices.Contains(keys, s.Path) {
			continue
		}
		flag := flags.VarPF(&unparsedValue{text: s.Default(), kind: s.Type()}, flagName(s.Path), "", s.Doc)
		if s.IsBool() {
			flag.NoOptDefVal = "true" // otherwise the flag would consume the next argument
		}
	}
}

// unparsedValue is a flag value that Load has not validated yet.
type unparsedValue struct{ text, kind string }

func (u *unparsedValue) String() string { return u.text }
func (u *unparsedValue) Type() string   { return u.kind }

// Set converts days to hours, because the keys of the configuration have no such unit.
func (u *unparsedValue) Set(s string) error {
	u.text = s
	if d, err := cli.ParseDuration(s); err == nil && u.kind == "duration" && d >= 24*time.Hour {
		u.text = d.String()
	}
	return nil
}

// key is a configuration key and the name of its flag.
type key struct {
	strictyaml.Setting
	flag string // empty if the key has no flag
}

// variable returns the name of the key's environment variable.
func (k key) variable() string { return variableOf(k.Path) }

// agentKeys lists the keys that do not belong to a check. Only these have flags.
func (c *Config) agentKeys() []key {
	var all []key
	for _, s := range strictyaml.Settings(c) {
		k := key{Setting: s}
		if !s.IsList() {
			k.flag = flagName(s.Path)
		}
		all = append(all, k)
	}
	return all
}

// keys lists all keys except the name and kind of each check, which identify the check.
func (c *Config) keys() []key {
	all := c.agentKeys()
	for i := range c.Checks {
		all = append(all, c.Checks[i].keys()...)
	}
	return all
}

// keys lists the keys of one check.
func (c *Check) keys() []key {
	at := checkPath(c.Settings.Name)
	var all []key
	for _, pointer := range []any{&c.Settings, c.Options} {
		for _, s := range strictyaml.SettingsAt(at, pointer) {
			if s.Path != at+".name" && s.Path != at+".kind" {
				all = append(all, key{Setting: s})
			}
		}
	}
	return all
}

// overrideSet holds the overrides from the environment and flags. The zero value overrides nothing.
type overrideSet struct {
	flags   *pflag.FlagSet
	envFile EnvFile
	// environment holds the non-empty variables that start with FETTLE_.
	environment map[string]envValue
	// detect returns the profile of the host mounted at hostRoot. If it is nil, the host is not inspected.
	detect func(hostRoot string) string
	// labels returns the Node labels, given the state directory. If it is nil, Node labels are not used.
	labels func(stateDir string) (set map[string]string, known bool)
	// forcedOverlay is the index of the node overlay to apply regardless of labels. If it is nil, the labels decide.
	forcedOverlay *int
	// ignored holds the sources to treat as unset, in the format of strictyaml.Error.Where.
	ignored map[string]bool
}

// newOverrideSet returns the overrides of the given flags, of the process's environment and of the file of variables.
func newOverrideSet(flags *pflag.FlagSet) overrideSet {
	file := ReadEnvFile()
	return overrideSet{flags: flags, envFile: file, environment: mergeEnvironment(file, os.Environ()), ignored: map[string]bool{}}
}

func (o overrideSet) configPath() (path string, explicit bool) {
	path, source := o.layers([]key{{Path: configFlag, flag: configFlag}}).get(configFlag)
	if source == "" {
		return DefaultPath, false
	}
	return path, true
}

// layers holds the overrides of some keys. Viper decides their precedence: flag, environment, fallback.
type layers struct {
	values *viper.Viper
	// sources names the flag or variable that sets each key, for error messages. Viper does not report it.
	sources map[string]string
}

// layers binds each key to its variable and flag, unless they are unset or ignored. If an ignored source leaves a key without
// an override, the key gets its safe fallback value, if it has one.
func (o overrideSet) layers(keys []key) layers {
	// Viper only decides the precedence. It reports neither the line of an error nor an unknown variable, so strictyaml reads the file.
	l := layers{values: viper.New(), sources: map[string]string{}}
	for _, k := range keys {
		bind := func(source string, binding func() error) {
			switch {
			case !o.ignored[source]:
				_ = binding() // fails only for a missing key or flag
				l.sources[k.Path] = source
			case k.Fallback() != "" && l.sources[k.Path] == "":
				l.values.SetDefault(k.Path, k.Fallback())
				l.sources[k.Path] = source
			}
		}
		if v, set := o.environment[k.variable()]; set {
			bind(v.where, func() error { return l.values.MergeConfigMap(map[string]any{k.Path: v.value}) })
		}
		if k.flag != "" && o.flags != nil && o.flags.Changed(k.flag) {
			bind("flag --"+k.flag, func() error { return l.values.BindFlagValue(k.Path, rawFlag{o.flags.Lookup(k.flag)}) })
		}
	}
	return l
}

// get returns the unparsed override of a key and its source. The source is empty if the key has no override.
func (l layers) get(path string) (raw, source string) {
	if l.sources[path] == "" {
		return "", ""
	}
	return l.values.GetString(path), l.sources[path]
}

// rawFlag presents a flag to viper as a string. Viper would turn an invalid number or boolean into zero without an error.
type rawFlag struct{ flag *pflag.Flag }

func (f rawFlag) HasChanged() bool    { return f.flag.Changed }
func (f rawFlag) Name() string        { return f.flag.Name }
func (f rawFlag) ValueString() string { return f.flag.Value.String() }
func (rawFlag) ValueType() string     { return "string" }

// applyTo applies the overrides of the given key paths, which must not belong to a check. They can be applied again
// later.
func (o overrideSet) applyTo(d *strictyaml.Decoder, c *Config, paths ...string) {
	keys := slices.DeleteFunc(c.agentKeys(), func(k key) bool { return !slices.Contains(paths, k.Path) })
	overrides := o.layers(keys)
	for _, k := range keys {
		if raw, where := overrides.get(k.Path); where != "" {
			d.Set(k.Setting, where, raw)
		}
	}
}

// apply applies all overrides on top of the file's values, and reports unknown variables.
func (o overrideSet) apply(d *strictyaml.Decoder, c *Config) {
	keys := c.agentKeys()
	if len(o.environment) > 0 {
		keys = c.keys()
	}
	overrides := o.layers(keys)
	sets := map[string]string{} // variable to key
	for _, k := range keys {
		if raw, where := overrides.get(k.Path); where != "" {
			d.Set(k.Setting, where, raw)
		}
		name := k.variable()
		if first, taken := sets[name]; taken && o.environment[name].value != "" && !o.ignored[o.environment[name].where] {
			d.AddErrorAt(fmt.Sprintf("the variable also sets %s", first), "a different name for one of the checks", k.Path)
		}
		sets[name] = k.Path
	}
	o.rejectUnknown(d, sets)
}

// flagName turns heartbeat.leaseDuration into heartbeat-lease-duration.
func flagName(path string) string { return strings.Join(splitWords(path), "-") }

// variableOf turns heartbeat.leaseDuration into FETTLE_HEARTBEAT_LEASE_DURATION, and checks[cni-config].binDirs into
// FETTLE_CHECKS_CNI_CONFIG_BIN_DIRS.
func variableOf(path string) string {
	return envPrefix + strings.ToUpper(strings.Join(splitWords(path), "_"))
}

// splitWords splits a key path at dots, brackets, dashes and capital letters. Consecutive capitals form one word.
func splitWords(path string) []string {
	var b strings.Builder
	capital := false
	for _, r := range path {
		switch {
		case !unicode.IsLetter(r) && !unicode.IsDigit(r):
			r = ' '
		case unicode.IsUpper(r) && !capital:
			b.WriteByte(' ')
		}
		capital = unicode.IsUpper(r)
		b.WriteRune(unicode.ToLower(r))
	}
	return strings.Fields(b.String())
}
