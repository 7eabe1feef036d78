package strictyaml

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Decoder decodes one file and collects its validation errors.
type Decoder struct {
	// Kubectl selects kubectl's reading where it differs from YAML 1.2: 010 is 8, and a merge key overrides the keys
	// before it.
	Kubectl bool

	file      string
	inline    bool // the input is not a file, so locations have no line number
	errs      Errors
	omitted   int                 // number of errors beyond maxErrors
	locations map[string]location // where each value was set, by key path
	warnings  []string
	// notJSON is the syntax error of a .json file that was read as YAML instead. It can explain other errors.
	notJSON error
	rejectedKeys
}

// NewDecoder returns a Decoder that uses file as the file name in error locations.
func NewDecoder(file string) *Decoder {
	return &Decoder{file: file, locations: map[string]location{}, rejectedKeys: newRejectedKeys()}
}

// Copy returns an independent Decoder that starts with the errors and locations of d. Use it to decode a document more
// than once.
func (d *Decoder) Copy() *Decoder {
	c := *d
	c.errs, c.locations, c.rejectedKeys = slices.Clone(d.errs), maps.Clone(d.locations), d.cloneRejected()
	c.warnings = slices.Clone(d.warnings)
	return &c
}

// Target receives keys of a mapping.
type Target interface {
	keys() []string
	// decode stores the value of key. It returns false if the Target does not know the key.
	decode(d *Decoder, key, path string, value *yaml.Node) bool
}

// Raw is a Target that stores the undecoded value of one key.
type Raw struct {
	name  string
	nodes []*yaml.Node
}

// Key returns a Target that stores the value of one key for the caller to decode.
func Key(name string) *Raw { return &Raw{name: name} }

// Node returns the value, or nil if the key was absent.
func (r *Raw) Node() *yaml.Node {
	if len(r.nodes) == 0 {
		return nil
	}
	return r.nodes[0]
}

// Nodes returns all values of the key. There are several only if the key is duplicated, which is an error.
func (r *Raw) Nodes() []*yaml.Node { return r.nodes }

func (r *Raw) keys() []string { return []string{r.name} }

func (r *Raw) decode(_ *Decoder, key, _ string, value *yaml.Node) bool {
	if key == r.name {
		r.nodes = append(r.nodes, value)
	}
	return key == r.name
}

// Rest is a Target that records the keys that no earlier Target accepted. It accepts every key, so it must come last.
type Rest struct{ names []string }

// Others returns a Rest, for files in which unknown keys are allowed.
func Others() *Rest { return &Rest{} }

// Names returns the recorded keys in file order.
func (r *Rest) Names() []string { return r.names }

func (r *Rest) keys() []string { return nil }

func (r *Rest) decode(_ *Decoder, key, _ string, _ *yaml.Node) bool {
	r.names = append(r.names, printable(key))
	return true
}

// fields is a Target that decodes into the tagged fields of a struct.
type fields []keyedField

// Fields returns a Target for a pointer to a struct. A field keeps its value if its key is absent.
func Fields(pointer any) Target { return fields(keyedFields(reflect.ValueOf(pointer).Elem())) }

func (f fields) keys() []string {
	var names []string
	for _, field := range f {
		names = append(names, field.key)
	}
	return names
}

func (f fields) decode(d *Decoder, key, path string, value *yaml.Node) bool {
	for _, field := range f {
		if field.key == key {
			d.value(value, path, field.value, field.tag)
			return true
		}
	}
	return false
}

// Mapping decodes each key of a mapping into the first target that accepts it. prefix is the key path of the mapping,
// or "" for the root.
func (d *Decoder) Mapping(n *yaml.Node, prefix string, targets ...Target) {
	lines := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if key.Kind != yaml.ScalarNode {
			d.addError(d.at(key.Line), prefix, "invalid key: got "+describe(key), "a string")
			continue
		}
		path := join(prefix, printable(key.Value))
		if first, duplicate := lines[key.Value]; duplicate {
			d.addError(d.at(key.Line), path, fmt.Sprintf("duplicate key; first set on line %d", first), "")
		} else {
			lines[key.Value] = key.Line
			d.locations[path] = d.at(key.Line)
		}
		if !slices.ContainsFunc(targets, func(t Target) bool { return t.decode(d, key.Value, path, value) }) {
			var known []string
			for _, t := range targets {
				known = append(known, t.keys()...)
			}
			d.addError(d.at(key.Line), path, Unknown("key", key.Value, known), strings.Join(known, ", "))
		}
	}
}

// Items returns the items of a list. If n is not a list, it records an error and returns nil. A nil node is an empty
// list.
func (d *Decoder) Items(n *yaml.Node, path string) []*yaml.Node { return d.items(n, path, "") }

// items is Items for a field that may be secret.
func (d *Decoder) items(n *yaml.Node, path string, tag reflect.StructTag) []*yaml.Node {
	switch {
	case n == nil, n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null":
		return nil
	case n.Kind != yaml.SequenceNode:
		d.rejectNode(n, path, "got "+describeRedacted(n, tag), "a list")
		return nil
	}
	return n.Content
}

// IsMapping reports whether n is a mapping, and records an error if it is not.
func (d *Decoder) IsMapping(n *yaml.Node, path string) bool { return d.isMapping(n, path, "") }

// isMapping is IsMapping for a field that may be secret.
func (d *Decoder) isMapping(n *yaml.Node, path string, tag reflect.StructTag) bool {
	if n.Kind != yaml.MappingNode {
		d.rejectNode(n, path, "got "+describeRedacted(n, tag), "a mapping of keys to values")
	}
	return n.Kind == yaml.MappingNode
}

// SetLocation records n as the location of path. Errors about missing keys below path use this location.
func (d *Decoder) SetLocation(n *yaml.Node, path string) { d.locations[path] = d.at(n.Line) }

// AddError records an error that the caller found at node n.
func (d *Decoder) AddError(n *yaml.Node, path, problem, allowed string) {
	d.addError(d.at(n.Line), path, problem, allowed)
}

// rejectNode marks the value at path as rejected and records an error.
func (d *Decoder) rejectNode(n *yaml.Node, path, problem, allowed string) {
	d.rejectKey(path)
	d.addError(d.at(n.Line), path, problem, allowed)
}

// Scalar decodes a string, boolean or integer into pointer. If n is not valid for that type, it records an error and
// returns false.
func (d *Decoder) Scalar(n *yaml.Node, path string, pointer any) bool {
	return d.decodeScalar(n, path, pointer, "")
}

// Secret is like Scalar, but errors never include the value.
func (d *Decoder) Secret(n *yaml.Node, path string, pointer any) bool {
	return d.decodeScalar(n, path, pointer, secretTag)
}

func (d *Decoder) decodeScalar(n *yaml.Node, path string, pointer any, tag reflect.StructTag) bool {
	before := d.Count()
	d.scalar(n, path, reflect.ValueOf(pointer).Elem(), tag, assign)
	return d.Count() == before && n.Kind == yaml.ScalarNode
}

func (d *Decoder) value(n *yaml.Node, path string, into reflect.Value, tag reflect.StructTag) {
	switch {
	case isList(into):
		items := d.items(n, path, tag)
		list := reflect.MakeSlice(into.Type(), len(items), len(items))
		for i, item := range items {
			at := fmt.Sprintf("%s[%d]", path, i)
			d.locations[at] = d.at(item.Line)
			if isStruct(list.Index(i)) || isList(list.Index(i)) {
				d.value(item, at, list.Index(i), tag)
			} else {
				d.scalar(item, at, list.Index(i), tag, assign)
			}
		}
		if items != nil || n.Kind == yaml.SequenceNode {
			into.Set(list)
		}
	case isStruct(into):
		if n.ShortTag() != "!!null" && d.isMapping(n, path, tag) {
			d.Mapping(n, path, fields(keyedFields(into)))
		}
	default:
		d.scalar(n, path, into, tag, assignOrKeep)
	}
}

func (d *Decoder) scalar(n *yaml.Node, path string, into reflect.Value, tag reflect.StructTag, assign func(reflect.Value, reflect.StructTag, string) string) {
	var problem string
	switch {
	case n.Kind != yaml.ScalarNode:
		problem = "got " + describe(n)
	default:
		n = d.canonical(n, into)
		if problem = checkType(n, into); problem == "" {
			problem = assign(into, tag, n.Value)
		}
	}
	d.rejectValue(d.at(n.Line), path, problem, into, tag)
}

// rejectValue marks the value at path as rejected and records an error, unless problem is empty. The error never
// includes a secret value.
func (d *Decoder) rejectValue(at location, path, problem string, into reflect.Value, tag reflect.StructTag) {
	if problem == "" {
		return
	}
	switch {
	case !isSecret(tag):
	case strings.HasPrefix(problem, needsQuotes):
		problem = needsQuotes + "the value in quotes"
	default:
		problem = "invalid value, hidden because it is secret"
	}
	d.rejectKey(path)
	d.addError(at, path, problem, allowed(into, tag))
}

// describeRedacted is like describe, but returns only the type of a secret value.
func describeRedacted(n *yaml.Node, tag reflect.StructTag) string {
	if n.Kind != yaml.ScalarNode || !isSecret(tag) {
		return describe(n)
	}
	switch n.ShortTag() {
	case "!!null":
		return "no value"
	case "!!int", "!!float":
		return "a number"
	case "!!bool":
		return "a boolean"
	default:
		return "a string"
	}
}

// describe returns the type and value of a node, for error messages.
func describe(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	}
	switch n.ShortTag() {
	case "!!null":
		return "no value"
	case "!!int", "!!float":
		return "the number " + quote(n.Value)
	case "!!bool":
		return "the boolean " + quote(n.Value)
	default:
		return "the string " + quote(n.Value)
	}
}

func join(prefix, key string) string {
	if prefix == "" {
		return key
	}
	return prefix + "." + key
}

// printable quotes a key that is empty, long or has special characters, so that an error stays on one line.
func printable(key string) string {
	if q := strconv.Quote(key); q != `"`+key+`"` || len(key) > 60 || key == "" {
		return quote(key)
	}
	return key
}
