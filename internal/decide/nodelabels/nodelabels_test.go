package nodelabels

import (
	"maps"
	"reflect"
	"strings"
	"testing"
)

func TestPackedLabelsReadAlike(t *testing.T) {
	const f = featurePrefix
	keys := []string{"pool", "a", f, f + "a", f + "ab", f + "b", f + "empty", f + "true", f + "absent"}
	for name, labels := range map[string]map[string]string{
		"no labels":                     nil,
		"no features":                   {"pool": "gpu"},
		"only a feature":                {f + "a": "true"},
		"names that contain each other": {"pool": "gpu", "a": "0", f + "a": "1", f + "ab": "2", f + "b": "a"},
		"a longer name alone":           {f + "ab": "true"},
		"an empty value":                {f + "a": "true", f + "empty": ""},
	} {
		t.Run(name, func(t *testing.T) {
			original := maps.Clone(labels)
			packed := Pack(labels, strings.Clone)
			for _, set := range []Set{labels, packed, Pack(packed, strings.Clone)} {
				for _, key := range keys {
					want, wantFound := original[key]
					if got, found := set.Lookup(key); got != want || found != wantFound || set.Get(key) != want || set.Has(key) != wantFound {
						t.Errorf("%s in %v: got %q, %t, want %q, %t", key, set, got, found, want, wantFound)
					}
				}
				if got := set.Unpack(); !reflect.DeepEqual(got, original) {
					t.Errorf("%v unpacks to %v, want %v", set, got, original)
				}
			}
		})
	}
}

// The controller compares two versions of a Node with maps.Equal.
func TestPackedLabelsAreEqualOnlyIfTheLabelsAre(t *testing.T) {
	labels := map[string]string{}
	for name := range strings.SplitSeq("abcdefghijklmnop", "") {
		labels[featurePrefix+name] = "true"
	}
	before := Pack(labels, strings.Clone)
	if len(before) != 1 || !maps.Equal(before, Pack(labels, strings.Clone)) {
		t.Errorf("got %v, and then %v", before, Pack(labels, strings.Clone))
	}
	labels[featurePrefix+"a"] = "false"
	if maps.Equal(before, Pack(labels, strings.Clone)) {
		t.Error("a changed feature does not show")
	}
}
