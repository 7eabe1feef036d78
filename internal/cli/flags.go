package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// OverriddenFlags returns a warning for each flag in args that overrides an earlier value of the same flag. That is not an
// error, because wrappers and charts append flags to override their defaults. It leaves flags unchanged, and leaves
// syntax errors to the parser of the command.
func OverriddenFlags(flags *pflag.FlagSet, args []string) (warnings []string) {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.SetOutput(io.Discard)
	set.AddFlagSet(flags)
	last := map[string]string{}
	note := func(name, value string) {
		warning := fmt.Sprintf("flag --%s is given more than once; only its last value is used", name)
		if before, repeated := last[name]; repeated && before != value && !slices.Contains(warnings, warning) {
			warnings = append(warnings, warning)
		}
		last[name] = value
	}
	_ = set.ParseAll(args, func(flag *pflag.Flag, value string) error {
		switch _, isList := flag.Value.(pflag.SliceValue); {
		case isList:
		case strings.HasPrefix(flag.Value.Type(), "stringTo"): // KEY=VALUE pairs, of which only those with the same key conflict
			for pair := range strings.SplitSeq(value, ",") {
				key, _, _ := strings.Cut(pair, "=")
				note(flag.Name+" "+key, pair)
			}
		default:
			note(flag.Name, value)
		}
		return nil
	})
	return warnings
}

// ExplainFlagError replaces the error for an invalid duration with one that shows valid examples.
func ExplainFlagError(err error) error {
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok || invalid.GetFlag().Value.Type() != "duration" {
		return err
	}
	return fmt.Errorf("flag --%s: %q is not a duration; use a number with a unit, such as 30s, 10m, 24h or 3d", invalid.GetFlag().Name, invalid.GetValue())
}
