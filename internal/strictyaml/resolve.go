package strictyaml

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// Limits on what the aliases of one file add to it. Without them, a few lines can expand to gigabytes.
const (
	maxAliasNodes = 100_000
	maxAliasBytes = 4 << 20
)

// resolver replaces aliases, merge keys and tags with the plain values that they stand for.
type resolver struct {
	*Decoder
	// notUTF8 is true if invalid bytes of the file were replaced with utf8.RuneError.
	notUTF8 bool
	// expanding holds the anchored nodes whose aliases are being expanded. outermost is the first of those aliases.
	expanding map[*yaml.Node]bool
	outermost *yaml.Node
	// nodes and bytes count what aliases have added.
	nodes, bytes int
	// stopped is true after an error that leaves the result incomplete.
	stopped bool
}

// resolve returns a resolved copy of n. No node occurs twice in the copy, so that callers can edit it.
func (r *resolver) resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return r.expand(n)
	}
	out := *n
	out.Anchor, out.Content = "", nil
	if len(r.expanding) > 0 {
		out.HeadComment, out.LineComment, out.FootComment = "", "", ""
		r.nodes, r.bytes = r.nodes+1, r.bytes+len(n.Value)
		if r.nodes > maxAliasNodes || r.bytes > maxAliasBytes {
			r.stop(r.outermost, "expands to too much data", fmt.Sprintf("at most %d keys and values, and %d MiB, for all aliases of a file", maxAliasNodes, maxAliasBytes>>20))
		}
	}
	if n.Kind == yaml.ScalarNode {
		r.resolveScalar(&out)
		return &out
	}
	out.Tag, out.Style = "", out.Style&^yaml.TaggedStyle // the tag of a list or a mapping has no effect
	for _, child := range n.Content {
		if r.stopped {
			break
		}
		out.Content = append(out.Content, r.resolve(child))
	}
	if n.Kind == yaml.MappingNode && !r.stopped {
		r.merge(&out, n)
	}
	return &out
}

func (r *resolver) stop(alias *yaml.Node, problem, allowed string) {
	if !r.stopped {
		r.stopped = true
		r.addError(r.at(alias.Line), "", "alias *"+printable(alias.Value)+" "+problem, allowed)
	}
}

// expand returns a copy of the value of an alias. The copy has the line of the alias, and its children keep theirs.
func (r *resolver) expand(alias *yaml.Node) *yaml.Node {
	if r.expanding[alias.Alias] {
		r.stop(alias, "is inside its own anchor", "an alias of a complete value")
		return alias
	}
	if len(r.expanding) == 0 {
		r.outermost = alias
	}
	r.expanding[alias.Alias] = true
	out := r.resolve(alias.Alias)
	delete(r.expanding, alias.Alias)
	out.Line = alias.Line
	return out
}

// merge replaces the merge keys of mapping with the keys that they add. written is the mapping before it was resolved.
//
// In YAML, a mapping's own key overrides a merged one. For kubectl, the later one wins.
func (r *resolver) merge(mapping, written *yaml.Node) {
	isMerge := func(n *yaml.Node) bool {
		return n.Kind == yaml.ScalarNode && n.Value == "<<" && n.ShortTag() == "!!merge"
	}
	if !slices.ContainsFunc(written.Content, isMerge) {
		return
	}
	pairs := mapping.Content
	mapping.Content = nil
	index, own := map[string]int{}, map[string]bool{}
	put := func(key, value *yaml.Node) {
		if i, exists := index[key.Value]; exists {
			mapping.Content[i], mapping.Content[i+1] = key, value
			return
		}
		index[key.Value] = len(mapping.Content)
		mapping.Content = append(mapping.Content, key, value)
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		key, value := pairs[i], pairs[i+1]
		switch {
		case isMerge(written.Content[i]):
			merged := r.mergedPairs(value)
			for j := 0; j+1 < len(merged); j += 2 {
				if name := merged[j].Value; !own[name] {
					put(merged[j], merged[j+1])
				} else if r.Kubectl {
					r.Warn(mapping.Content[index[name]], fmt.Sprintf("%s is overridden by the merge key on line %d, as in kubectl; to keep the value, put << first", printable(name), key.Line))
					put(merged[j], merged[j+1])
					delete(own, name)
				}
			}
		case own[key.Value]: // Mapping reports the duplicate
			mapping.Content = append(mapping.Content, key, value)
		default:
			own[key.Value] = true
			put(key, value)
		}
	}
}

// mergedPairs returns the keys and values that the value of a merge key adds. A later pair overrides an earlier one.
func (r *resolver) mergedPairs(value *yaml.Node) (pairs []*yaml.Node) {
	sources := []*yaml.Node{value}
	if value.Kind == yaml.SequenceNode {
		sources = value.Content
	}
	for _, source := range slices.Backward(sources) { // the first mapping of a list wins
		if source.Kind != yaml.MappingNode {
			r.addError(r.at(source.Line), "", "cannot merge "+describeRedacted(source, secretTag), "a mapping, or a list of mappings")
			continue
		}
		pairs = append(pairs, source.Content...)
	}
	return pairs
}

// resolveScalar turns a scalar into one without an explicit tag. A date, and a value with an unknown tag, is a string.
// Errors do not show the value, which may be secret.
func (r *resolver) resolveScalar(n *yaml.Node) {
	if r.notUTF8 && strings.ContainsRune(n.Value, utf8.RuneError) {
		r.addError(r.at(n.Line), "", "the text is not valid UTF-8; save the file as UTF-8", "UTF-8, or UTF-16 with a byte order mark")
	}
	tag, tagged := n.ShortTag(), n.Style&yaml.TaggedStyle != 0
	n.Style &^= yaml.TaggedStyle
	switch {
	case !tagged && tag != "!!timestamp" && tag != "!!merge":
		return
	case tag == "!!binary":
		decoded, err := base64.StdEncoding.DecodeString(n.Value)
		if err != nil {
			r.addError(r.at(n.Line), "", "the value does not match its tag !!binary", "base64")
		}
		n.Value = string(decoded)
	case tag == "!!bool", tag == "!!int", tag == "!!float", tag == "!!null":
		n.Tag, n.Style = "", 0
		if value, ok := Boolean(n); ok {
			n.Value = strconv.FormatBool(value)
		}
		if is := n.ShortTag(); is != tag && (tag != "!!float" || is != "!!int") {
			r.addError(r.at(n.Line), "", "the value does not match its tag "+tag, "a value of that type, or no tag")
		}
		return
	}
	n.Tag, n.Style = "!!str", yaml.DoubleQuotedStyle
}
