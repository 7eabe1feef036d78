package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fettle-dev/fettle/internal/agent/config/envfile"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// DefaultEnvFile is the EnvironmentFile= of the systemd unit. It does not have to exist.
const DefaultEnvFile = "/etc/fettle/nodeagent.env"

const (
	envFileVariable  = "FETTLE_ENV_FILE"
	disabledVariable = "FETTLE_WORK_DISABLED"
)

// EnvFile is the unit's file of variables. Every command reads it, so that it sees the same configuration as the unit.
type EnvFile struct {
	Path string
	// Problems lists the lines that systemd drops, or why the file could not be read.
	Problems strictyaml.Errors
	// Forbidden is true if the file could not be read because the user is not root.
	Forbidden bool
	// Blank is true if the file is missing or has only white space.
	Blank bool

	variables map[string]envfile.Variable
}

// ReadEnvFile reads the file that FETTLE_ENV_FILE names, or DefaultEnvFile. It fails safe: if the file is unreadable, or
// has a line that was meant to disable host work and has no effect, the result disables host work.
func ReadEnvFile() EnvFile {
	named := os.Getenv(envFileVariable)
	path := cmp.Or(named, DefaultEnvFile)
	content, err := statefile.ReadPlain(path, maxSize)
	if err == nil || errors.Is(err, fs.ErrNotExist) && named == "" {
		return parseEnvFile(path, content)
	}
	return EnvFile{
		Path:      path,
		Problems:  strictyaml.Errors{{Where: path, Problem: fmt.Sprintf("cannot be read, so host work counts as disabled: %v", err)}},
		Forbidden: errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0,
		variables: map[string]envfile.Variable{disabledVariable: {Name: disabledVariable, Value: "true"}},
	}
}

var (
	// mentionsDisabled matches a line that names disabledVariable before any comment, also in lower case.
	mentionsDisabled = regexp.MustCompile(`(?i)^[^#]*\bFETTLE_WORK_DISABLE`)
	setsFalse        = regexp.MustCompile(`(?i)FETTLE_WORK_DISABLED?\s*=\s*["']?(false|0)\b`)
	isComment        = regexp.MustCompile(`^\W*;`)
)

// maxEnvProblems limits the problems that are reported for one file.
const maxEnvProblems = 20

func parseEnvFile(path string, content []byte) EnvFile {
	f := EnvFile{Path: path, Blank: len(bytes.TrimSpace(content)) == 0, variables: map[string]envfile.Variable{}}
	variables, problems := envfile.Parse(content)
	effective := map[int]bool{} // lines that set disabledVariable for every version of systemd
	for _, v := range variables {
		f.variables[v.Name], effective[v.Line] = v, v.Name == disabledVariable
	}
	for _, p := range problems {
		effective[p.Line] = false
		if p.Line == 0 { // no line can be read
			f.variables[disabledVariable] = envfile.Variable{Name: disabledVariable, Value: "true"}
		}
	}
	problems = problems[:min(len(problems), maxEnvProblems)]
	for i, line := range strings.Split(string(content), "\n") {
		if !effective[i+1] && mentionsDisabled.MatchString(line) && !isComment.MatchString(line) && !setsFalse.MatchString(line) {
			f.variables[disabledVariable] = envfile.Variable{Name: disabledVariable, Value: "true", Line: i + 1}
			problems = append(problems, envfile.Problem{Line: i + 1, Text: "systemd does not read this line as " + disabledVariable + "; host work counts as disabled until you correct it"})
			break
		}
	}
	for _, p := range problems {
		f.Problems = append(f.Problems, strictyaml.Error{Where: f.location(p.Line), Problem: p.Text})
	}
	return f
}

// location returns FILE:LINE, or FILE for line 0.
func (f EnvFile) location(line int) string {
	if line == 0 {
		return f.Path
	}
	return f.Path + ":" + strconv.Itoa(line)
}

// Changes returns the sorted names of the variables whose values differ between f and from.
func (f EnvFile) Changes(from EnvFile) []string {
	all := map[string]envfile.Variable{}
	maps.Copy(all, f.variables)
	maps.Copy(all, from.variables)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return f.variables[name].Value == from.variables[name].Value })
}

// Export adds the variables that set no key, such as HTTPS_PROXY, to the environment of the process. It keeps those that
// are already set.
func (f EnvFile) Export() {
	for name, v := range f.variables {
		if _, set := os.LookupEnv(name); !set && !strings.HasPrefix(name, envPrefix) {
			_ = os.Setenv(name, v.Value) // Parse returns only valid names and values
		}
	}
}

// Replace returns environ as if the process had started with f instead of old. A variable whose value is not that of old has
// another source, and stays.
func (f EnvFile) Replace(old EnvFile, environ []string) []string {
	environ = slices.Clone(environ)
	for _, name := range f.Changes(old) {
		environ = slices.DeleteFunc(environ, func(entry string) bool { return entry == name+"="+old.variables[name].Value })
		overridden := slices.ContainsFunc(environ, func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
		if v, set := f.variables[name]; set && !overridden {
			environ = append(environ, name+"="+v.Value)
		}
	}
	return environ
}

// envValue is the value of a FETTLE_ variable, and its source in the format of strictyaml.Error.Where.
type envValue struct{ value, where string }

// mergeEnvironment returns the non-empty FETTLE_ variables of the file and of environ, which has the format of os.Environ.
// environ overrides the file, but it cannot enable host work that the file disables.
func mergeEnvironment(file EnvFile, environ []string) map[string]envValue {
	all := map[string]envValue{}
	for name, v := range file.variables {
		if strings.HasPrefix(name, envPrefix) && v.Value != "" {
			all[name] = envValue{v.Value, "environment " + name + " in " + file.location(v.Line)}
		}
	}
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		switch inFile := all[name].value; {
		case !strings.HasPrefix(name, envPrefix), value == "", value == inFile:
		case name == disabledVariable && inFile != "" && !isFalse(inFile) && isFalse(value):
		default:
			all[name] = envValue{value, "environment " + name}
		}
	}
	return all
}

func isFalse(value string) bool {
	set, err := strconv.ParseBool(value)
	return err == nil && !set
}
