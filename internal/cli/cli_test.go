package cli_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/nodewright/manifest"
)

func TestFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"a.yaml", "b.yaml", "with,comma", "dir/1.json", "dir/2.yml", "dir/notes.txt", "dir/sub/3.yaml", "empty/notes.txt"} {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for args, want := range map[string]string{
		"-f b.yaml -f a.yaml":              "b.yaml a.yaml",
		"-f a.yaml,dir,-":                  "a.yaml dir/1.json dir/2.yml standard input",
		"-f with,comma -f dir/notes.txt":   "with,comma dir/notes.txt",
		"-Rf dir":                          "dir/1.json dir/2.yml dir/sub/3.yaml",
		"-f *.yaml":                        "a.yaml b.yaml",
		"-f a.yaml -f ./a.yaml -f - -f -":  "a.yaml standard input",
		"-f a.yaml -f none.yaml":           "open none.yaml: no such file or directory",
		"-f *.none":                        "open *.none: no such file or directory",
		"-f a.yaml,":                       "flag --filename: a file name is empty",
		"-f empty":                         "no .yaml, .yml or .json file in empty (-R also reads subdirectories): file does not exist",
		"-f https://example.invalid/a.yml": "flag --filename: https://example.invalid/a.yml is a URL; download it first, or pipe it to -f -",
	} {
		var selected cli.Files
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		selected.AddFlags(flags)
		if err := flags.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		files, err := selected.Read(strings.NewReader("standard input"))
		var got []string
		for _, f := range files {
			if got = append(got, f.Name); string(f.Content) != f.Name {
				t.Errorf("%s: %s has the content of %s", args, f.Name, f.Content)
			}
		}
		if err != nil {
			got = append(got, err.Error())
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", args, got, want)
		}
	}
}

func TestEndlessFileIsReadOnlyToTheLimit(t *testing.T) {
	files, err := (&cli.Files{Names: []string{"/dev/zero"}}).Read(nil)
	if err != nil || len(files[0].Content) != manifest.MaxFile+1 {
		t.Error(err)
	}
}

func TestOverriddenFlags(t *testing.T) {
	for args, want := range map[string][]string{
		"-o a --output=b -oc":              {"--output"},
		"-o a -o a --wait --wait":          nil,
		"--wait --wait=false":              {"--wait"},
		"-f a -f b":                        nil,
		"--image a=1 --image b=2":          nil,
		"--image a=1,b=2 --image b=3":      {"--image b"},
		"-o a -- -o b":                     nil,
		"-o a --help --unknown --output=b": nil,
	} {
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		output := flags.StringP("output", "o", "", "")
		flags.Bool("wait", false, "")
		flags.StringArrayP("filename", "f", nil, "")
		flags.StringToString("image", nil, "")
		got := cli.OverriddenFlags(flags, strings.Fields(args))
		if !slices.EqualFunc(got, want, func(warning, flag string) bool { return strings.HasPrefix(warning, "flag "+flag+" is given") }) || *output != "" {
			t.Errorf("%s: got %q and output %q", args, got, *output)
		}
	}
}
