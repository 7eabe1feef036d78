package silence

import (
	"errors"
	"strings"
)

// filter is a flag that narrows a silence. An unset shell variable must not widen it.
type filter string

// String implements pflag.Value.
func (f *filter) String() string { return string(*f) }

// Type implements pflag.Value.
func (*filter) Type() string { return "string" }

// Set implements pflag.Value.
func (f *filter) Set(text string) error {
	switch text = strings.TrimSpace(text); {
	case text == "":
		return errors.New("must not be empty; leave the flag out to silence all")
	case *f != "" && string(*f) != text:
		return errors.New("can be given only once; repeat the command for each")
	}
	*f = filter(text)
	return nil
}

// filters is a filter that can be repeated.
type filters []string

// String implements pflag.Value.
func (f *filters) String() string { return strings.Join(*f, ",") }

// Type implements pflag.Value.
func (*filters) Type() string { return "string" }

// Set implements pflag.Value.
func (f *filters) Set(text string) error {
	var one filter
	if err := one.Set(text); err != nil {
		return err
	}
	*f = distinct(append(*f, string(one)))
	return nil
}
