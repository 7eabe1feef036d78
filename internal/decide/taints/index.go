package taints

import (
	"slices"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
)

// index finds the rules that may select a node, using the node's labels. Each rule is indexed under one label that its
// selector requires. Rules that require no label are candidates for every node.
type index struct {
	byKey map[string]indexedKey
	rest  []int
}

type indexedKey struct {
	// present lists the rules that require the key with any value.
	present []int
	byValue map[string][]int
}

// newIndex indexes rules by their position in the slice.
func newIndex(rules []*Rule) index {
	x := index{byKey: map[string]indexedKey{}}
	for i, rule := range rules {
		key, values, ok := requiredLabel(rule.selector)
		if !ok {
			x.rest = append(x.rest, i)
			continue
		}
		k := x.byKey[key]
		if k.byValue == nil {
			k.byValue = map[string][]int{}
		}
		if len(values) == 0 {
			k.present = append(k.present, i)
		}
		for _, value := range values {
			k.byValue[value] = append(k.byValue[value], i)
		}
		x.byKey[key] = k
	}
	return x
}

// requiredLabel returns a label that the selector requires, and its allowed values. No values means any value. It picks
// the most selective requirement: values before presence, and fewer values before more.
func requiredLabel(selector labels.Selector) (key string, values []string, ok bool) {
	requirements, selectable := selector.Requirements()
	if !selectable { // selects nothing
		return "", nil, false
	}
	for _, r := range requirements {
		switch r.Operator() {
		case selection.In, selection.Equals, selection.DoubleEquals:
			if is := r.Values().List(); !ok || len(values) == 0 || len(is) < len(values) {
				key, values, ok = r.Key(), is, true
			}
		case selection.Exists:
			if !ok {
				key, ok = r.Key(), true
			}
		}
	}
	return key, values, ok
}

// candidates returns the positions of the rules that may select a node with these labels, in ascending order.
func (x index) candidates(of nodelabels.Set) []int {
	found := slices.Clone(x.rest)
	take := func(k indexedKey, value string) {
		found = append(found, k.present...)
		found = append(found, k.byValue[value]...)
	}
	if len(x.byKey) < len(of) { // rules usually use fewer labels than a node has
		for key, k := range x.byKey {
			if value, there := of.Lookup(key); there {
				take(k, value)
			}
		}
	} else {
		for key, value := range of.Unpack() {
			if k, there := x.byKey[key]; there {
				take(k, value)
			}
		}
	}
	slices.Sort(found)
	return found
}
