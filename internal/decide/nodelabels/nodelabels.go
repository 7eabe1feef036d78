// Package nodelabels reads the labels of a Node that the controller may have cached. Node Feature Discovery gives most nodes of a pool
// the same 50 to 100 labels, so the cache packs those into one shared string.
//
// Fettle knows none of these labels by name. Code may therefore index Node.Labels with a constant, and must use a Set for a selector
// or a key that a user has chosen. The package is pure.
package nodelabels

import (
	"maps"
	"slices"
	"strings"
)

const (
	// featurePrefix starts the labels that are packed.
	featurePrefix = "feature.node.kubernetes.io/"
	// featuresKey holds them as ",NAME=VALUE,NAME=VALUE", sorted and without the prefix. The API server would reject this key, and a
	// label with a comma or an equals sign.
	featuresKey = "/features"
)

// Set is the labels of a Node, packed or not. It implements labels.Labels.
type Set map[string]string

// Pack returns an equal Set that needs less memory. share returns a copy of a string that other nodes have too.
func Pack(labels map[string]string, share func(string) string) Set {
	if labels == nil {
		return nil
	}
	features := make([]string, 0, len(labels))
	length := 0
	for key, value := range labels {
		if name, isFeature := strings.CutPrefix(key, featurePrefix); isFeature {
			features = append(features, key)
			length += len(",=") + len(name) + len(value)
		}
	}
	packed := make(Set, len(labels)-len(features)+min(len(features), 1))
	for key, value := range labels {
		if !strings.HasPrefix(key, featurePrefix) {
			packed[share(key)] = share(value)
		}
	}
	if len(features) == 0 {
		return packed
	}
	slices.Sort(features)
	text := make([]byte, 0, length)
	for _, key := range features {
		text = append(text, ","+key[len(featurePrefix):]+"="+labels[key]...)
	}
	packed[featuresKey] = share(string(text))
	return packed
}

// Lookup returns the value of a label, and whether the node has it.
func (s Set) Lookup(key string) (value string, found bool) {
	name, isFeature := strings.CutPrefix(key, featurePrefix)
	if !isFeature || s[featuresKey] == "" {
		value, found = s[key]
		return value, found
	}
	_, rest, found := strings.Cut(s[featuresKey], ","+name+"=")
	value, _, _ = strings.Cut(rest, ",")
	return value, found
}

// Get returns the value of a label, or "".
func (s Set) Get(key string) string {
	value, _ := s.Lookup(key)
	return value
}

// Has reports whether the node has a label.
func (s Set) Has(key string) bool {
	_, found := s.Lookup(key)
	return found
}

// Unpack returns the labels as the API server has them. The result must not be modified.
func (s Set) Unpack() map[string]string {
	features := s[featuresKey]
	if features == "" {
		return s
	}
	all := make(map[string]string, len(s)+strings.Count(features, ","))
	maps.Copy(all, s)
	delete(all, featuresKey)
	for label := range strings.SplitSeq(features[1:], ",") {
		name, value, _ := strings.Cut(label, "=")
		all[featurePrefix+name] = value
	}
	return all
}

// Describe returns KEY=VALUE for each of the keys, or !KEY if the node lacks that label.
func (s Set) Describe(keys []string) (described []string) {
	for _, key := range keys {
		if value, found := s.Lookup(key); found {
			described = append(described, key+"="+value)
		} else {
			described = append(described, "!"+key)
		}
	}
	return described
}

// Matches reports whether a result of Describe is true of s.
func (s Set) Matches(described []string) bool {
	for _, label := range described {
		key, want, isPresent := strings.Cut(strings.TrimPrefix(label, "!"), "=")
		if value, found := s.Lookup(key); found != isPresent || value != want {
			return false
		}
	}
	return true
}
