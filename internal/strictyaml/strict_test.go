package strictyaml_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/strictyaml"
	"github.com/fettle-dev/fettle/test/property"
)

type settings struct {
	Name   string        `key:"name" doc:"the name"`
	Every  time.Duration `key:"every" doc:"how often" min:"1s" max:"1h"`
	Count  int           `key:"count" min:"1" max:"10"`
	On     bool          `key:"on"`
	Colour string        `key:"colour" oneof:"red,green"`
	Dir    string        `key:"dir" is:"abspath"`
	Dirs   []string      `key:"dirs" is:"abspath"`
	Nested nested        `key:"nested"`
	hidden string        //nolint:unused // the decoder must ignore a field without a key
}

type nested struct {
	Low  int `key:"low"`
	High int `key:"high"`
}

func (n nested) Validate(report func(problem, allowed string, keys ...string)) {
	if n.Low > n.High {
		report("low is above high", "low <= high", "low", "high")
	}
}

func decode(content string) (settings, error) {
	s := settings{Name: "default", Every: time.Minute, Count: 3, Dirs: []string{"/a"}, Nested: nested{High: 5}}
	d := strictyaml.NewDecoder("f.yaml")
	if root := d.Document([]byte(content)); root != nil {
		d.Mapping(root, "", strictyaml.Fields(&s))
	}
	d.Validate(&s)
	return s, d.Err()
}

func TestDecode(t *testing.T) {
	got, err := decode(`---
name: "7"
every: 1m30s
count: 10
on: true
colour: green
dir: /var/lib
dirs: [/x, /y]
nested:
  low: 4
`)
	if err != nil {
		t.Fatal(err)
	}
	want := settings{Name: "7", Every: 90 * time.Second, Count: 10, On: true, Colour: "green", Dir: "/var/lib", Dirs: []string{"/x", "/y"}, Nested: nested{Low: 4, High: 5}}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestEmptyInputKeepsDefaults(t *testing.T) {
	for _, content := range []string{"", "\n", "# only a comment\n", "---\n", "null\n", "{}\n", "\ufeff", "nested:\ndirs:\n", "nested: {}\n"} {
		got, err := decode(content)
		if err != nil {
			t.Errorf("%q: %v", content, err)
		}
		if got.Name != "default" || got.Nested.High != 5 || len(got.Dirs) != 1 {
			t.Errorf("%q: got %+v, want the defaults", content, got)
		}
	}
	if got, err := decode("dirs: []\n"); err != nil || len(got.Dirs) != 0 {
		t.Errorf("got %+v, %v; want an empty list", got, err)
	}
}

func TestErrorMessages(t *testing.T) {
	for _, tc := range []struct {
		name, content string
		want          []string
	}{
		{name: "unknown key with a suggestion", content: "name: a\ncolor: red\n", want: []string{
			`f.yaml:2: color: unknown key "color"; did you mean "colour"? (allowed: name, every, count, on, colour, dir, dirs, nested)`}},
		{name: "unknown key with swapped letters", content: "nesetd: a\n", want: []string{
			`f.yaml:1: nesetd: unknown key "nesetd"; did you mean "nested"? (allowed: name, every, count, on, colour, dir, dirs, nested)`}},
		{name: "unknown key in the wrong case", content: "NAME: a\n", want: []string{
			`f.yaml:1: NAME: unknown key "NAME"; did you mean "name"? (allowed: name, every, count, on, colour, dir, dirs, nested)`}},
		{name: "unknown key without a suggestion", content: "weather: a\n", want: []string{
			`f.yaml:1: weather: unknown key "weather" (allowed: name, every, count, on, colour, dir, dirs, nested)`}},
		{name: "a nested unknown key", content: "nested:\n  lov: 1\n", want: []string{
			`f.yaml:2: nested.lov: unknown key "lov"; did you mean "low"? (allowed: low, high)`}},
		{name: "an empty key", content: "\"\": a\n", want: []string{
			`f.yaml:1: "": unknown key "" (allowed: name, every, count, on, colour, dir, dirs, nested)`}},
		{name: "duplicate key", content: "name: a\nname: b\n", want: []string{
			`f.yaml:2: name: duplicate key; first set on line 1`}},
		{name: "number instead of a string", content: "name: 7\n", want: []string{
			`f.yaml:1: name: must be a string; write "7" in quotes (allowed: a string)`}},
		{name: "mapping instead of a string", content: "name: {a: b}\n", want: []string{`f.yaml:1: name: got a mapping (allowed: a string)`}},
		{name: "null instead of a string", content: "name:\n", want: []string{`f.yaml:1: name: has no value (allowed: a string)`}},
		{name: "a duration without a unit", content: "every: 30\n", want: []string{
			`f.yaml:1: every: "30" has no unit (allowed: a duration with a unit, e.g. 500ms, 30s or 2m, from 1s to 1h)`}},
		{name: "invalid duration", content: "every: often\n", want: []string{
			`f.yaml:1: every: "often" is not a duration (allowed: a duration with a unit, e.g. 500ms, 30s or 2m, from 1s to 1h)`}},
		{name: "duration out of range", content: "every: -5s\n", want: []string{
			`f.yaml:1: every: "-5s" is too small (allowed: a duration with a unit, e.g. 500ms, 30s or 2m, from 1s to 1h)`}},
		{name: "number out of range", content: "count: 11\n", want: []string{`f.yaml:1: count: "11" is too large (allowed: an integer, from 1 to 10)`}},
		{name: "integer overflow", content: "count: 99999999999999999999\n", want: []string{`f.yaml:1: count: got the number "99999999999999999999" (allowed: an integer, from 1 to 10)`}},
		{name: "a fraction", content: "count: 1.5\n", want: []string{`f.yaml:1: count: got the number "1.5" (allowed: an integer, from 1 to 10)`}},
		{name: "a number in quotes", content: "count: '3'\n", want: []string{`f.yaml:1: count: got the string "3" (allowed: an integer, from 1 to 10)`}},
		{name: "a boolean in quotes", content: "on: 'yes'\n", want: []string{`f.yaml:1: on: got the string "yes" (allowed: true or false)`}},
		{name: "value not in the enum", content: "colour: blue\n", want: []string{`f.yaml:1: colour: "blue" is not one of the allowed values (allowed: red, green)`}},
		{name: "a relative path", content: "dir: var/lib\n", want: []string{`f.yaml:1: dir: "var/lib" is not an absolute path (allowed: an absolute path without "..")`}},
		{name: "path with .. in a list", content: "dirs:\n- /a\n- /a/../b\n", want: []string{`f.yaml:3: dirs[1]: "/a/../b" is not an absolute path (allowed: an absolute path without "..")`}},
		{name: "scalar instead of a list", content: "dirs: /a\n", want: []string{`f.yaml:1: dirs: got the string "/a" (allowed: a list)`}},
		{name: "string instead of a mapping", content: "nested: low\n", want: []string{`f.yaml:1: nested: got the string "low" (allowed: a mapping of keys to values)`}},
		{name: "conflicting keys", content: "nested:\n  high: 3\n  low: 4\n", want: []string{`f.yaml:3: nested.low: low is above high (allowed: low <= high)`}},
		{name: "conflict with a default is reported at the configured key", content: "name: a\nnested:\n  high: -1\n", want: []string{`f.yaml:3: nested.high: low is above high (allowed: low <= high)`}},
		{name: "no conflict is reported for a rejected value", content: "nested:\n  high: a\n  low: 9\n", want: []string{`f.yaml:2: nested.high: got the string "a" (allowed: an integer)`}},
		{name: "a list as the root", content: "- a\n", want: []string{`f.yaml:1: the file contains a list (allowed: a mapping of keys to values)`}},
		{name: "a string as the root", content: "hello\n", want: []string{`f.yaml:1: the file contains the string "hello" (allowed: a mapping of keys to values)`}},
		{name: "two documents", content: "name: a\n---\nname: b\n", want: []string{`f.yaml:2: unexpected second YAML document (allowed: one document)`}},
		{name: "not YAML", content: "name: a\n  b: [\n", want: []string{`f.yaml:2: not valid YAML: mapping values are not allowed in this context`}},
		{name: "binary", content: "\x00\x01", want: []string{`f.yaml: not valid YAML: control characters are not allowed`}},
		{name: "a list as a key", content: "? [a, b]\n: c\n", want: []string{`f.yaml:1: invalid key: got a list (allowed: a string)`}},
		{name: "an alias of a wrong value", content: "name: &n a\ndir: *n\n", want: []string{`f.yaml:2: dir: "a" is not an absolute path (allowed: an absolute path without "..")`}},
		{name: "a duplicate beside a merge key", content: "<<: {name: a}\nname: b\nname: c\n", want: []string{`f.yaml:3: name: duplicate key; first set on line 2`}},
		{name: "a key with line breaks stays on one line", content: "\"a\\nb\": 1\n", want: []string{
			`f.yaml:1: "a\nb": unknown key "a\nb" (allowed: name, every, count, on, colour, dir, dirs, nested)`}},
		{name: "multiple errors are sorted by line", content: "nested: 1\nname: 2\ncount: 0\nfoo: 1\n", want: []string{
			`f.yaml:1: nested: got the number "1" (allowed: a mapping of keys to values)`,
			`f.yaml:2: name: must be a string; write "2" in quotes (allowed: a string)`,
			`f.yaml:3: count: "0" is too small (allowed: an integer, from 1 to 10)`,
			`f.yaml:4: foo: unknown key "foo" (allowed: name, every, count, on, colour, dir, dirs, nested)`}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := decode(tc.content)
			errs, ok := errors.AsType[strictyaml.Errors](err)
			if !ok {
				t.Fatalf("got %v, want Errors", err)
			}
			if got := strings.Split(errs.Error(), "\n"); !slices.Equal(got, tc.want) {
				t.Errorf("got\n\t%s\nwant\n\t%s", strings.Join(got, "\n\t"), strings.Join(tc.want, "\n\t"))
			}
		})
	}
}

func TestEveryErrorHasLineNumber(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		keys := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"one", "two", "three", "four", "five", "six"}), 1, 6, rapid.ID).Draw(t, "keys")
		_, err := decode(strings.Join(keys, ": x\n") + ": x\n")
		errs, ok := errors.AsType[strictyaml.Errors](err)
		if !ok || len(errs) != len(keys) {
			t.Fatalf("want %d errors, got %v", len(keys), err)
		}
		for i, f := range errs {
			if f.Key != keys[i] || f.Where != fmt.Sprintf("f.yaml:%d", i+1) {
				t.Fatalf("error %d has the wrong key or line: %s", i, f)
			}
		}
	})
}

func TestDecoderCopiesAreIndependent(t *testing.T) {
	read := strictyaml.NewDecoder("f.yaml")
	root := read.Document([]byte("name: !!int a\nodd: 1\n"))
	first, second := read.Copy(), read.Copy()
	first.Mapping(root, "", strictyaml.Key("name"))
	second.SetLocation(root, "place")
	if read.Count() != 1 || first.Count() != 2 || second.Count() != 1 {
		t.Errorf("got errors %v in the original, and %v and %v in the copies", read.Err(), first.Err(), second.Err())
	}
	if read.Source("name") != "" || first.Source("name") != "f.yaml:1" || first.Source("place") != "" {
		t.Error("copies share their locations")
	}
}
