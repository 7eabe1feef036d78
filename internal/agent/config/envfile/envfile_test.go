package envfile_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/fettle-dev/fettle/internal/agent/config/envfile"
	"github.com/fettle-dev/fettle/test/machines"
)

type values = map[string]string

// cases use only names that start with V.
var cases = []struct {
	name, content string
	want          values
	problem       string // LINE: part of the text
}{
	{name: "empty", content: "", want: values{}},
	{name: "plain", content: "VA=1\nVB=\nVA=2", want: values{"VA": "2", "VB": ""}},
	{name: "blanks", content: "  VA \t=  a  b \t\n\n", want: values{"VA": "a  b"}},
	{name: "comments", content: "# VA=1\n ; VB=2\nVC=3 # no comment\n", want: values{"VC": "3 # no comment"}},
	{name: "CRLF and CR", content: "VA=1\r\nVB=\"2\"\r\nVC=3\rVD=4", want: values{"VA": "1", "VB": "2", "VC": "3", "VD": "4"}},
	{name: "quotes", content: `VA='a \n "b"' "c\"\$\n" d"e" ` + "\nVB=\"one\ntwo\"\n", want: values{"VA": `a \n "b"c"$\nd"e"`, "VB": "one\ntwo"}},
	{name: "backslashes", content: "VA=a\\\n  b\\ \nVB=\\\"\\n\nVC=\"a\\\nb\"\nVD=a \\\n\nVE=a\\", want: values{"VA": "a  b ", "VB": `"n`, "VC": "ab", "VD": "a ", "VE": "a"}},
	{name: "no expansion", content: "VA=1\nVB=$VA ${VA} %n\n", want: values{"VA": "1", "VB": "$VA ${VA} %n"}},
	{name: "a comment in Latin-1", content: "# M\xfcller\nVA=1\n", want: values{"VA": "1"}},
	{name: "a byte order mark before a comment", content: "\ufeff# comment\nVA=1\n", want: values{"VA": "1"}},
	{name: "a byte order mark", content: "\ufeffVA=1\nVB=2\n", want: values{"VB": "2"}, problem: "1: byte order mark"},
	{name: "export", content: "VA=1\nexport VB=2\n", want: values{"VA": "1"}, problem: `2: "export"`},
	{name: "no equals sign", content: "VA: 1\nVB=2\n", want: values{"VB": "2"}, problem: `1: no "="`},
	{name: "an invalid name", content: "VA='1\n'\nV-B=2\n", want: values{"VA": "1\n"}, problem: "3: a name can have only"},
	{name: "an open quote", content: "VA=\"1\nVB=2\n", want: values{"VA": "1\nVB=2\n"}, problem: "1: not closed"},
	{name: "a value in Latin-1", content: "VA=1\nVB=\xfc\n", want: values{}, problem: "2: the whole file"},
	{name: "UTF-16", content: "\xff\xfeV\x00A\x00=\x001\x00\n\x00", want: values{}, problem: "0: UTF-16"},
	{name: "a NUL byte", content: "VA=1\nVB=\x00\n", want: values{}, problem: "0: NUL"},
}

func TestParse(t *testing.T) {
	for _, tc := range cases {
		variables, problems := envfile.Parse([]byte(tc.content))
		got := values{}
		for _, v := range variables {
			got[v.Name] = v.Value
		}
		if !maps.Equal(got, tc.want) {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
		line, part, wanted := strings.Cut(tc.problem, ": ")
		if wanted != (len(problems) == 1) || wanted && (fmt.Sprint(problems[0].Line) != line || !strings.Contains(problems[0].Text, part)) {
			t.Errorf("%s: got %v, want %q", tc.name, problems, tc.problem)
		}
	}
}

// The versions of systemd disagree about this line.
func TestLineAfterContinuedCommentIsReported(t *testing.T) {
	variables, problems := envfile.Parse([]byte("# a \\\nVA=1\n# b \\\n# c \\\\\nVB=2\n"))
	if len(variables) != 2 || len(problems) != 1 || problems[0].Line != 2 {
		t.Errorf("%v, %v", variables, problems)
	}
}

func TestSystemdAgrees(t *testing.T) {
	t.Parallel()
	var files []machines.File
	for i, tc := range cases {
		files = append(files, machines.File{Path: fmt.Sprintf("/etc/%d.env", i), Text: tc.content})
	}
	m := machines.ForTest(t, machines.Options{Name: "envfile", Files: files})
	for i, tc := range cases {
		out, err := m.Exec(t.Context(), "sh", "-c", `systemd-run --quiet --wait --pipe --property=EnvironmentFile=-"$0" env -0 | cat`, files[i].Path)
		if err != nil || !strings.Contains(out, "PATH=") {
			t.Fatalf("%s: %v\n%s", tc.name, err, out)
		}
		got := values{}
		for entry := range strings.SplitSeq(out, "\x00") {
			if name, value, _ := strings.Cut(entry, "="); strings.Contains(name, "V") && name != "INVOCATION_ID" {
				got[name] = value
			}
		}
		if !maps.Equal(got, tc.want) {
			t.Errorf("%s: systemd reads %q, want %q", tc.name, got, tc.want)
		}
	}
}

// Every variable can be put into an environment, and keeps its value when it is written again in quotes.
func FuzzParse(f *testing.F) {
	for _, tc := range cases {
		f.Add([]byte(tc.content))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		variables, _ := envfile.Parse(content)
		for _, v := range variables {
			quoted := v.Name + `="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(v.Value) + `"`
			again, problems := envfile.Parse([]byte(quoted))
			v.Line = 1
			if !utf8.ValidString(v.Value) || len(problems) > 0 || !slices.Equal(again, []envfile.Variable{v}) {
				t.Errorf("%+v became %+v, %v", v, again, problems)
			}
		}
	})
}
