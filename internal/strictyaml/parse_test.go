package strictyaml_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	k8syaml "k8s.io/apimachinery/pkg/util/yaml"
	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/strictyaml"
	"github.com/fettle-dev/fettle/test/property"
)

// readAsKubectl reads a file with the decoders of kubectl's FileVisitor.
func readAsKubectl(content string) (documents []any, err error) {
	d := k8syaml.NewYAMLOrJSONDecoder(transform.NewReader(strings.NewReader(content), unicode.BOMOverride(unicode.UTF8.NewDecoder())), 4096)
	for {
		var document any
		if err := d.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, err
		}
		if document != nil {
			documents = append(documents, document)
		}
	}
}

func read(content string) (documents []any, err error) {
	d := strictyaml.NewDecoder("f.yaml")
	d.Kubectl = true
	for _, document := range d.Documents([]byte(content)) {
		documents = append(documents, plainValue(document.Content[0]))
	}
	return documents, d.Err()
}

// plainValue converts a node to the types of encoding/json.
func plainValue(n *yaml.Node) any {
	if value, ok := strictyaml.Boolean(n); ok {
		return value
	}
	if value, ok := strictyaml.Number(n); ok {
		return value
	}
	switch n.ShortTag() {
	case "!!map":
		all := map[string]any{}
		for i := 0; i < len(n.Content); i += 2 {
			all[n.Content[i].Value] = plainValue(n.Content[i+1])
		}
		return all
	case "!!seq":
		all := []any{}
		for _, item := range n.Content {
			all = append(all, plainValue(item))
		}
		return all
	case "!!null":
		return nil
	case "!!str":
		return n.Value
	}
	return fmt.Errorf("unresolved tag %s", n.ShortTag())
}

func inUTF16(text string, highByteFirst bool) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		if highByteFirst {
			unit = unit<<8 | unit>>8
		}
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

func TestDocumentsMatchKubectl(t *testing.T) {
	for name, content := range map[string]string{
		"aliases":                          "a: &s text\nb: *s\nc: &m {k: [*s]}\nd: *m\n*s : key\n",
		"a redefined anchor":               "a: &x 1\nb: *x\nc: &x 2\nd: *x\n",
		"a merge key first":                "a: &m {k: 1, l: 2}\nb: {<<: *m, k: 3}\n",
		"a merge key last":                 "a: &m {k: 1, l: 2}\nb: {k: 3, <<: *m}\n",
		"a list of merges":                 "a: &m {k: 1}\nb: &o {k: 2, l: 2}\nc: {<<: [*m, *o, {z: 1}]}\n",
		"two merge keys":                   "a: {<<: {k: 1}, <<: {k: 2}}\n",
		"a quoted merge key":               "'<<': {k: 1}\nb: <<\n",
		"tags":                             "a: !!str 7\nb: !!int '7'\nc: !!bool yes\nd: !!null ''\ne: !!float 2\nf: !!str yes\ng: !!map {}\nh: !!seq []\n",
		"binary":                           "a: !!binary |\n  aGVs\n  bG8=\n",
		"unknown tags":                     "a: !mine 7\nb: !mine {k: 1}\nc: !!set {k}\n",
		"scalars of YAML 1.1":              "a: [yes, No, ON, off, y, 'yes', 010, 0x1f, 0o17, 0b11, 1_000, 1e3, +1, .5, 1:30, ~]\n",
		"dates":                            "a: [2030-01-01, 2030-01-01T00:00:00Z, !!timestamp 2030-01-01]\n",
		"empty documents":                  "---\n---\n# comment\n---\na: 1\n---\nnull\n---\n~\n---\n",
		"separators with comments":         "a: 1\n--- # one\nb: 2\n---# two\nc: 3\n---\t\nd: 4\n",
		"document ends":                    "a: 1\n...\n---\nb: 2\n...\n",
		"CRLF":                             "# comment\r\na: |\r\n  one\r\n  two\r\n---\r\nb: 2\r\n",
		"a byte order mark":                "\ufeffa: 1\n",
		"concatenated byte order marks":    "\ufeffa: 1\n---\n\ufeffb: 2\n",
		"UTF-16":                           inUTF16("a: ä🙂\r\n", false),
		"UTF-16, big-endian":               inUTF16("a: ä\n", true),
		"a comment in Latin-1":             "# M\xfcller\na: 1\n",
		"JSON":                             "{\n\t\"a\"\n\t:\t[1, 1.0, 1E3, -0, true, null, \"yes\", \"\\/\\ud83d\\ude42\\ud83d\u0085\x7f\"], \"<<\": {}\n}",
		"JSON with a long key":             `{"` + strings.Repeat("k", 2000) + `": 1}`,
		"JSON with a byte order mark":      "\ufeff{\n\t\"a\": \"\\/\"}",
		"JSON in UTF-16":                   inUTF16("{\"a\": 1}\r\n", false),
		"a JSON stream":                    "{\"a\": 1}{\"b\": 2}\nnull\n{\"c\": 3}\n",
		"JSON with separators":             "{\"a\": 1}\n---\n{\"b\": 2}\n---\nc: 3\n",
		"JSON with a trailing comma":       "{\"a\": [1,],}\n",
		"JSON with a comment":              "{\"a\": 1} # comment\n",
		"flow style that starts like JSON": "{a: 1}\n",
	} {
		t.Run(name, func(t *testing.T) {
			want, err := readAsKubectl(content)
			if err != nil || len(want) == 0 {
				t.Fatalf("kubectl reads %v: %v", want, err)
			}
			if got, err := read(content); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%v\n%s", err, cmp.Diff(want, got))
			}
		})
	}
}

func TestRandomAliasesMatchKubectl(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		var file strings.Builder
		for i := range rapid.IntRange(1, 6).Draw(t, "anchors") {
			values := []string{"1", "yes", "'yes'", "!!str 1", "010", "~", "[a]"}
			merged := []string{"{a: 7}"}
			for earlier := range i {
				values, merged = append(values, fmt.Sprint("*m", earlier)), append(merged, fmt.Sprint("*m", earlier))
			}
			var pairs []string
			for _, key := range rapid.SliceOfDistinct(rapid.SampledFrom([]string{"a", "b", "c", "<<"}), rapid.ID).Draw(t, "keys") {
				value := rapid.SampledFrom(values).Draw(t, "value")
				if key == "<<" {
					value = "[" + strings.Join(rapid.SliceOfN(rapid.SampledFrom(merged), 0, 3).Draw(t, "merged"), ", ") + "]"
				}
				pairs = append(pairs, key+": "+value)
			}
			fmt.Fprintf(&file, "k%d: &m%[1]d {%s}\n", i, strings.Join(pairs, ", "))
		}
		want, err := readAsKubectl(file.String())
		if err != nil {
			t.Fatal(err)
		}
		if got, err := read(file.String()); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%v\n%s%s", err, &file, cmp.Diff(want, got))
		}
	})
}

// Every JSON object has the same value as for encoding/json.
func FuzzJSON(f *testing.F) {
	for _, seed := range []string{`{}`, "{\"a\":\t[1, -2.5e3, null, {\"b\": \"\\u0000\\ud83d\"}]}", `{"a": "yes", "<<": false}`, `{"a": 1`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		d := strictyaml.NewDecoder("f.json")
		root := d.JSON(content)
		var want map[string]any
		if json.Unmarshal(content, &want) != nil || want == nil || !bytes.Equal(content, bytes.ToValidUTF8(content, nil)) {
			return
		}
		if d.Err() != nil || !reflect.DeepEqual(plainValue(root), want) {
			t.Errorf("%v\n%s", d.Err(), cmp.Diff(want, plainValue(root)))
		}
	})
}

func TestDirectivesAreAccepted(t *testing.T) {
	for _, directive := range []string{"%YAML 1.1", "%YAML 1.2", "%TAG ! tag:example.com,2030:"} {
		if got, err := decode(directive + "\n---\nname: a\n...\n"); err != nil || got.Name != "a" {
			t.Errorf("%s: %+v, %v", directive, got, err)
		}
	}
}

func TestConfigurationsFollowYAML(t *testing.T) {
	got, err := decode("---\n---\ndir: &d /x\ndirs: [*d]\nname: 2030-01-01\non: yes\ncount: 010\nnested: {low: 0x2, <<: {low: 1, high: 1e1}}\n---\n# end\n")
	if err != nil || got.Dirs[0] != "/x" || got.Name != "2030-01-01" || !got.On || got.Count != 10 || got.Nested != (nested{Low: 2, High: 10}) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestUnreadableDocuments(t *testing.T) {
	laughs := "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n"
	for i := 1; i < 30; i++ {
		laughs += fmt.Sprintf("a%d: &a%[1]d [%s]\n", i, strings.Repeat(fmt.Sprintf("*a%d, ", i-1), 10))
	}
	for name, tc := range map[string]struct{ content, want string }{
		"many aliases":              {laughs, "f.yaml:5: alias *a3 expands to too much data"},
		"aliases of a long text":    {"a: &a " + strings.Repeat("x", 1<<19) + "\nb: [" + strings.Repeat("*a, ", 9) + "]\n", "f.yaml:2: alias *a expands to too much data"},
		"a recursive alias":         {"a: &a\n  b: *a\n", "f.yaml:2: alias *a is inside its own anchor"},
		"a recursive merge":         {"a: &a {<<: *a}\n", "f.yaml:1: alias *a is inside its own anchor"},
		"a merge of a string":       {"a: 1\n<<: s3cret\n", "f.yaml:2: cannot merge a string"},
		"a wrong tag":               {"a: 1\nb: !!int s3cret\n", "f.yaml:2: the value does not match its tag !!int"},
		"a value in Latin-1":        {"a: 1\nb: M\xfcller\n", "f.yaml:2: the text is not valid UTF-8"},
		"UTF-16 without a mark":     {inUTF16("a: 1\n", false)[2:], "UTF-16 with a byte order mark"},
		"text after a document end": {"a: 1\n...\nb: 2\n", "not valid YAML"},
		"a broken JSON stream":      {"{}\n{}\n{\"a\": }\n", "f.yaml: not valid JSON: line 3: "},
		"a tab":                     {"a:\n\tb: 1\n", "line 2 is indented with a tab"},
		"a no-break space":          {"a: 1\nb:\u00a02\nc: 3\n", "line 2 has a no-break space"},
		"a Markdown fence":          {"```yaml\na: 1\n```\n", "line 1 is a Markdown fence"},
		"a comment in JSON":         {"// a\n{\n\"a\": 1}\n", "line 1 is a comment"},
		"a comma in a JSON stream":  {"{}{}{\"a\": 1,\n}", "remove the comma before it"},
		"unfinished JSON":           {"{\n\"a\": [\n", "f.yaml: not valid JSON: line 3: unexpected EOF"},
		"a list in a JSON stream":   {"{}\n\n[]\n", "f.yaml:3: the file contains a list"},
	} {
		if _, err := read(tc.content); err == nil || !strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: got %v, want %s", name, err, tc.want)
		}
	}
}
