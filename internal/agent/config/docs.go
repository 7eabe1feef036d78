package config

import (
	"fmt"
	"io"
	"strings"

	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// Docs writes the configuration reference as Markdown. It is generated from the struct tags.
func Docs(w io.Writer, kinds []probes.Kind) error {
	p := markdown{w: w, describedIn: map[string]string{}}
	c := Default(kinds)
	p.printf("%s", docsIntro)
	p.row("Key", "Type", "Default", "Allowed", "Variable", "Flag", "Description")
	p.row("---", "---", "---", "---", "---", "---", "---")
	for _, k := range c.keys() {
		if strings.HasPrefix(k.Path, "checks[") {
			continue
		}
		flag := "none"
		if k.flag != "" {
			flag = code("--" + k.flag)
		}
		p.row(code(k.Path), k.Type(), p.formatDefault(k.Setting, k.Default()), allowed(k.Setting), code(k.variable()), flag, p.description(k.Setting))
	}
	p.overlays()
	p.checks()
	for _, kind := range kinds {
		p.kind(kind)
	}
	return p.err
}

const docsOverlayLabels = `
A file can have at most 16 overlays and must be valid with each of them. ` + "`config print`" + ` shows which one is active.

In a cluster, the labels come from the Node. While the controller runs, the active overlay follows a change of a label within a
minute. Until it has read the Node, the agent uses the labels that it read last, which it saves across restarts.
Without a cluster, or if it has never read the Node, it uses ` + "`work.labels`" + `.
`

const docsIntro = `The agent reads these sources. Later ones override earlier ones:

1. The defaults.
2. The file that ` + "`--config`" + ` or ` + "`FETTLE_CONFIG`" + ` names, or ` + "`" + DefaultPath + "`" + ` if it exists.
3. The [variables](../install/standalone.md#variables) in the file that ` + "`FETTLE_ENV_FILE`" + ` names, or in ` + "`" + DefaultEnvFile + "`" + ` if it exists.
4. The variables of the process. They cannot enable host work that this file disables.
5. Flags.

An empty variable is ignored. A list in a variable is either comma-separated or YAML in brackets: ` + "`[a, \"b, c\"]`" + `.
An unknown variable that starts with ` + "`FETTLE_`" + ` is an error, except for those that the kubelet sets for Services.

` + "`nodeagent config validate FILE`" + ` lists all errors in a file. Without FILE, it also checks the environment.
` + "`nodeagent config print`" + ` shows the effective values and the source of each.

A running agent reloads its configuration on SIGHUP, and when the file or a file that it references changes. This includes files
from a ConfigMap. Each reload also detects the host's profile again. The agent [restarts itself](../guides/health-checks.md#settings-that-need-a-restart) to apply keys marked *restart*.
A configuration is applied completely or not at all. While a file is invalid, empty or missing, the last valid configuration stays
active and the agent's own check reports the error.

The agent saves the last valid file in its state directory. If it starts without a file at the default path, it uses the
defaults. If it starts with an invalid file, it reports the error and uses that
copy, or the defaults if there is no copy. It ignores invalid variables, flags and referenced files. To find the copy, it takes the
state directory from a flag or variable, then from the readable part of the file, then from the default. All other commands
reject an invalid configuration.

A duration has a unit, as in 500ms, 30s or 2m. A regular expression has the RE2 syntax, in which (?m) makes ^ and $ match
at line boundaries.

## The agent

`

func (p *markdown) overlays() {
	p.printf(`
## Overlays

` + "`overlays`" + ` lists settings for nodes with certain labels. Only the first overlay whose ` + "`nodeSelector`" + ` matches is active.
It overrides the rest of the file, and variables and flags override it. Its ` + "`checks`" + ` can configure existing checks, but cannot
create new ones. To run a check only on some nodes, list it as disabled at the top level and enable it in an overlay.

` + "```yaml" + `
checks:
- {name: scratch, kind: mount, path: /scratch, disabled: true}
overlays:
- name: train
  nodeSelector: pool=train,!spot
  profile: nvidia-gpu
  checks:
  - {name: scratch, disabled: false}
  - {name: pressure, interval: 10s}
` + "```" + `

`)
	p.row("Key", "Type", "Default", "Allowed", "Description")
	p.row("---", "---", "---", "---", "---")
	for _, s := range strictyaml.Settings(&NodeOverlay{}) {
		p.row(code(s.Path), s.Type(), p.formatDefault(s, s.Default()), allowed(s), p.description(s))
	}
	p.row(code("checks"), "list", "none", "same as the top-level "+code("checks"), "settings that override those of existing checks")
	p.printf("%s", docsOverlayLabels)
}

func (p *markdown) checks() {
	p.printf(`
## Checks

` + "`checks`" + ` is a list. An entry with the name of a built-in check configures that check. Unlisted checks keep their defaults.
An entry whose ` + "`kind`" + ` is a template creates a new check with the entry's name.

` + "```yaml" + `
checks:
- name: root-filesystem
  interval: 2m
- name: cni-config
  disabled: true
` + "```" + `

The variables of a check contain its name in upper case, with ` + "`_`" + ` in place of ` + "`-`" + `. The tables show this as NAME.
Variables can configure existing checks, but cannot create new ones. Every check has these keys:

`)
	p.row("Key", "Type", "Default", "Allowed", "Variable", "Description")
	p.row("---", "---", "---", "---", "---", "---")
	every := newCheck(probes.Define(probes.Kind{}, func() struct{} { return struct{}{} }, func(probes.Env, struct{}) probes.Probe { return nil }), "NAME")
	for _, s := range strictyaml.Settings(&every.Settings) {
		variable := code(variableOf("checks[NAME]." + s.Path))
		if s.Path == "name" || s.Path == "kind" {
			variable = "none"
		}
		p.row(code(s.Path), s.Type(), p.formatDefault(s, s.Default()), allowed(s), variable, p.description(s))
	}
}

// kind writes the options of a kind and its defaults for the common keys.
func (p *markdown) kind(k probes.Kind) {
	name := k.Name
	p.printf("\n### %s\n\n[Description](checks.md#%[1]s).", k.Name)
	if k.Template {
		name = "NAME"
		p.printf(" This is a template: `- {name: NAME, kind: %s, …}` creates a check.", k.Name)
	}
	check := newCheck(k, name)
	at := checkPath(name)
	var defaults []string
	for _, s := range strictyaml.Settings(&check.Settings) {
		if s.Default() != s.ValueString() && s.ValueString() != "" && s.Path != "name" && s.Path != "kind" && s.Path != "staleAfter" {
			defaults = append(defaults, s.Path+" "+code(s.ValueString()))
		}
	}
	p.printf(" Defaults: %s.\n", strings.Join(defaults, ", "))
	options := strictyaml.SettingsAt(at, check.Options)
	if len(options) == 0 {
		return
	}
	p.printf("\n")
	p.row("Key", "Type", "Default", "Allowed", "Variable", "Description")
	p.row("---", "---", "---", "---", "---", "---")
	for _, s := range options {
		key := strings.TrimPrefix(s.Path, at+".")
		description := p.description(s)
		if first, ok := p.describedIn[key+description]; ok {
			description = fmt.Sprintf("as for [%s](#%[1]s)", first)
		} else {
			p.describedIn[key+description] = k.Name
		}
		p.row(code(key), s.Type(), p.formatDefault(s, s.Default()), allowed(s), code(variableOf(s.Path)), description)
	}
}

// markdown writes Markdown and remembers the first write error.
type markdown struct {
	w   io.Writer
	err error
	// describedIn maps an option and its description to the first kind that has them.
	describedIn map[string]string
}

func (p *markdown) printf(format string, args ...any) {
	if p.err == nil {
		_, p.err = fmt.Fprintf(p.w, format, args...)
	}
}

func (p *markdown) row(cells ...string) {
	for i := range cells {
		cells[i] = strings.ReplaceAll(cells[i], "|", `\|`)
	}
	p.printf("| %s |\n", strings.Join(cells, " | "))
}

// formatDefault formats a default value as code, and the description of a default as plain text.
func (p *markdown) formatDefault(s strictyaml.Setting, value string) string {
	switch {
	case value == "":
		return "none"
	case value != s.ValueString():
		return value
	default:
		return code(value)
	}
}

func (p *markdown) description(s strictyaml.Setting) string {
	if s.Restart {
		return s.Doc + " (*restart*)"
	}
	if s.Secret {
		return s.Doc + " (*secret*: not shown)"
	}
	return s.Doc
}

// allowed returns the allowed values without the explanations that docsIntro has.
func allowed(s strictyaml.Setting) string {
	return strings.NewReplacer(" with a unit, e.g. 500ms, 30s or 2m", "", ", e.g. ^ok$; (?m) makes ^ and $ match at line boundaries", "").Replace(s.Allowed())
}

func code(text string) string { return "`" + text + "`" }
