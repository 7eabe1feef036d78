package strictyaml

import (
	"encoding"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

var (
	durationType = reflect.TypeFor[time.Duration]()
	textType     = reflect.TypeFor[encoding.TextUnmarshaler]()
)

func isText(v reflect.Value) bool { return reflect.PointerTo(v.Type()).Implements(textType) }

func isStruct(v reflect.Value) bool { return v.Kind() == reflect.Struct && !isText(v) }

func isList(v reflect.Value) bool { return v.Kind() == reflect.Slice && !isText(v) }

// needsQuotes starts the message for a number or boolean in a string field.
const needsQuotes = "must be a string; write "

// booleans holds the spellings of YAML 1.1, which kubectl reads.
var booleans = map[string]bool{
	"true": true, "True": true, "TRUE": true, "yes": true, "Yes": true, "YES": true, "y": true, "Y": true, "on": true, "On": true, "ON": true,
	"false": false, "False": false, "FALSE": false, "no": false, "No": false, "NO": false, "n": false, "N": false, "off": false, "Off": false, "OFF": false,
}

// Boolean returns the value of a scalar that kubectl reads as a boolean. That includes yes, no, on and off without quotes.
func Boolean(n *yaml.Node) (value, ok bool) {
	value, ok = booleans[n.Value]
	return value, ok && n.Kind == yaml.ScalarNode && n.Style == 0
}

// Number returns the value of a scalar that kubectl reads as a number, such as 0x10, 1_000 or 1e3.
func Number(n *yaml.Node) (value float64, ok bool) {
	tag := n.ShortTag()
	ok = (tag == "!!int" || tag == "!!float") && n.Decode(&value) == nil
	return value, ok
}

// canonical returns a scalar in the spelling that parse accepts for a boolean or integer field, or else n itself.
func (d *Decoder) canonical(n *yaml.Node, into reflect.Value) *yaml.Node {
	if value, ok := Boolean(n); ok && into.Kind() == reflect.Bool {
		return &yaml.Node{Kind: yaml.ScalarNode, Line: n.Line, Value: strconv.FormatBool(value)}
	}
	if into.Kind() != reflect.Int || isText(into) {
		return n
	}
	if _, err := strconv.Atoi(n.Value); err == nil && !d.Kubectl && n.ShortTag() == "!!int" {
		return n
	}
	if value, ok := Number(n); ok && value == float64(int32(value)) {
		return &yaml.Node{Kind: yaml.ScalarNode, Line: n.Line, Value: strconv.Itoa(int(value))}
	}
	return n
}

// checkType describes the problem if the YAML type of a scalar does not match the field. Otherwise it returns "".
func checkType(n *yaml.Node, into reflect.Value) string {
	tag := n.ShortTag()
	fits := tag == "!!str"
	switch {
	case tag == "!!null":
		return "has no value"
	case isText(into):
		fits = tag == "!!str" || tag == "!!int" || tag == "!!float"
	case into.Type() == durationType:
		if tag == "!!int" || tag == "!!float" {
			return fmt.Sprintf("%s has no unit", quote(n.Value))
		}
	case into.Kind() == reflect.Bool:
		fits = tag == "!!bool"
	case into.Kind() == reflect.Int:
		fits = tag == "!!int"
	case into.Kind() == reflect.String && !fits:
		return needsQuotes + quote(n.Value) + " in quotes"
	}
	if !fits {
		return "got " + describe(n)
	}
	return ""
}

// secretTag marks a field as secret.
const secretTag = `secret:"true"`

// isSecret reports whether the value must be hidden in errors and in printed configurations.
func isSecret(tag reflect.StructTag) bool { return tag.Get("secret") == "true" }

// assignOrKeep is like assign, but always accepts the field's current value. A default can violate the constraints,
// e.g. an empty path where only absolute paths are allowed.
func assignOrKeep(into reflect.Value, tag reflect.StructTag, raw string) string {
	same := reflect.New(into.Type()).Elem()
	if parse(same, raw) == "" && reflect.DeepEqual(same.Interface(), into.Interface()) {
		return ""
	}
	return assign(into, tag, raw)
}

// assign parses and validates a scalar and stores it in the field. It returns a description of the problem, or "" on
// success.
func assign(into reflect.Value, tag reflect.StructTag, raw string) string {
	if !utf8.ValidString(raw) {
		return "is not valid UTF-8"
	}
	parsed := reflect.New(into.Type())
	if err := parse(parsed.Elem(), raw); err != "" {
		return err
	}
	if problem := checkConstraints(parsed.Elem(), tag, raw); problem != "" {
		return problem
	}
	into.Set(parsed.Elem())
	return ""
}

func parse(into reflect.Value, raw string) string {
	switch {
	case isText(into):
		if err := into.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(raw)); err != nil {
			return fmt.Sprintf("%s %v", quote(raw), err)
		}
	case into.Type() == durationType:
		parsed, err := time.ParseDuration(raw)
		if err != nil {
			return fmt.Sprintf("%s is not a duration", quote(raw))
		}
		into.SetInt(int64(parsed))
	case into.Kind() == reflect.String:
		into.SetString(raw)
	case into.Kind() == reflect.Bool:
		parsed, err := strconv.ParseBool(raw)
		if err != nil {
			return fmt.Sprintf("%s is not a boolean", quote(raw))
		}
		into.SetBool(parsed)
	case into.Kind() == reflect.Int:
		parsed, err := strconv.ParseInt(raw, 10, 32)
		if err != nil {
			return fmt.Sprintf("%s is not an integer", quote(raw))
		}
		into.SetInt(parsed)
	default:
		panic(fmt.Sprintf("strictyaml: unsupported field type %s", into.Type()))
	}
	return ""
}

// checkConstraints validates a parsed value against the field's tags. It returns a description of the problem, or "".
func checkConstraints(v reflect.Value, tag reflect.StructTag, raw string) string {
	if list := tag.Get("oneof"); list != "" && !slices.Contains(strings.Split(list, ","), raw) {
		return fmt.Sprintf("%s is not one of the allowed values", quote(raw))
	}
	if tag.Get("is") == "abspath" && !isCleanAbsolute(raw) {
		return fmt.Sprintf("%s is not an absolute path", quote(raw))
	}
	if minimum := tag.Get("min"); minimum != "" && v.Int() < parseLimit(v, minimum) {
		return fmt.Sprintf("%s is too small", quote(raw))
	}
	if maximum := tag.Get("max"); maximum != "" && v.Int() > parseLimit(v, maximum) {
		return fmt.Sprintf("%s is too large", quote(raw))
	}
	return ""
}

// parseLimit parses a min or max tag as a value of the field's type.
func parseLimit(field reflect.Value, tag string) int64 {
	v := reflect.New(field.Type()).Elem()
	if problem := parse(v, tag); problem != "" {
		panic("strictyaml: invalid min or max tag: " + problem)
	}
	return v.Int()
}

func isCleanAbsolute(p string) bool {
	return path.IsAbs(p) && !strings.ContainsRune(p, 0) && !slices.Contains(strings.Split(p, "/"), "..")
}

// allowed describes the values that a field accepts.
func allowed(v reflect.Value, tag reflect.StructTag) string {
	var text string
	switch {
	case tag.Get("oneof") != "":
		return strings.ReplaceAll(tag.Get("oneof"), ",", ", ")
	case tag.Get("is") == "abspath":
		return `an absolute path without ".."`
	case v.Type() == durationType:
		text = "a duration with a unit, e.g. 500ms, 30s or 2m"
	case isText(v):
		text = "a string"
		if d, ok := reflect.TypeAssert[interface{ Allowed() string }](v.Addr()); ok {
			text = d.Allowed()
		}
	case v.Kind() == reflect.Bool:
		return "true or false"
	case v.Kind() == reflect.Int:
		text = "an integer"
	default:
		return "a string"
	}
	minimum, maximum := tag.Get("min"), tag.Get("max")
	switch {
	case minimum != "" && maximum != "":
		return text + ", from " + minimum + " to " + maximum
	case minimum != "":
		return text + ", at least " + minimum
	case maximum != "":
		return text + ", at most " + maximum
	}
	return text
}
