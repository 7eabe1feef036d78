package operate

import (
	"strings"
	"testing"
)

func numberedNodes() (nodes []Node) {
	for name := range strings.FieldsSeq("gpu-1 gpu-2 gpu-10 gpu-11 gpu-12 n09 n10 r1-n1.lan r1-n2.lan r2-n1.lan r2-n2.lan") {
		nodes = append(nodes, Node{Name: name})
	}
	return nodes
}

func TestArgumentsAndFlagsSelectTheSameNodes(t *testing.T) {
	for pattern, want := range map[string]string{
		"gpu-1.*":                   "gpu-1 gpu-10 gpu-11 gpu-12",
		`gpu-1\d*`:                  "gpu-1 gpu-10 gpu-11 gpu-12",
		"gpu-1[0-1]*":               "gpu-1 gpu-10 gpu-11",
		"gpu-[12]":                  "gpu-1 gpu-2",
		"gpu-[1,2]":                 "gpu-1 gpu-2",
		"gpu-[0-13-9]":              "gpu-1",
		"gpu-2*":                    "gpu-2",
		"gpu-(1)*":                  "gpu-1 gpu-11",
		"gpu-1{1,2},n09":            "gpu-1 gpu-11 n09",
		"range:gpu-[10-12]":         "gpu-10 gpu-11 gpu-12",
		"range:gpu-[12]":            "gpu-12",
		"range:gpu-[2,11],n[09-10]": "gpu-2 gpu-11 n09 n10",
		"range:r[1-2]-n[2].lan":     "r1-n2.lan r2-n2.lan",
	} {
		var flag nodePatterns
		flag.Set(pattern)
		for _, patterns := range [][]string{{pattern}, flag} {
			matched, err := MatchNodes(numberedNodes(), patterns)
			if got := strings.Join(Names(matched), " "); got != want {
				t.Errorf("%q: got %q, %v; want %q", patterns, got, err, want)
			}
		}
	}
}

func TestUnclearPatternsAreRejected(t *testing.T) {
	for pattern, want := range map[string]string{
		"gpu-[10-12]":            "write 'range:gpu-[10-12]'",
		"gpu-[10:12]":            "write 'range:gpu-[10-12]'",
		"gpu-[10..12]":           "write 'range:gpu-[10-12]'",
		"gpu-[10–12]":            "write 'range:gpu-[10-12]'",
		"gpu-[1-12]":             "write 'range:gpu-[1-12]'",
		"gpu-[10,12]":            "write 'range:gpu-[10,12]'",
		"n[09-10]":               "write 'range:n[09-10]'",
		".*-[10-12]":             "write '.*-(10|11|12)'",
		"gpu-[^10-12]":           "write a range such as",
		"gpu-1*":                 "write 'gpu-1.*' if * means any text (4 nodes), or 'gpu-(1)*'",
		"gpu-*":                  "write 'gpu-.*'",
		"range:gpu-[10-13]":      `"gpu-13" not found`,
		"range:gpu-[12-10]":      "counts down",
		"range:n[9-010]":         "pads only the last",
		"range:gpu-[1":           "no closing bracket",
		"range:gpu-[]":           "in place of a number",
		"range:gpu-.*":           "does not expand",
		"range:":                 "does not expand",
		"range:n[0-99999999999]": "more than 10000",
		"range:r[0-100]n[1-100]": "more than 10000",
		"range:a[1-9999],b[1-2]": "more than 10000",
		"":                       "no node matches",
	} {
		if matched, err := MatchNodes(numberedNodes(), []string{pattern}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %q, %v; want an error with %q", pattern, Names(matched), err, want)
		}
	}
}

func FuzzMatchNodes(f *testing.F) {
	f.Add("range:r[1-2]-n[01,2].lan,gpu-1")
	f.Add(`gpu-[10-12]|\d*n*`)
	f.Fuzz(func(t *testing.T, pattern string) {
		if matched, err := MatchNodes(numberedNodes(), []string{pattern}); (err == nil) == (len(matched) == 0) {
			t.Errorf("got %q and %v", Names(matched), err)
		}
	})
}
