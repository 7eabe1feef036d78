package catalogue

import (
	_ "embed" // for leftOut
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// Describe writes the reference for the given kinds of checks as Markdown. It uses the same tables as the checks
// themselves.
func Describe(w io.Writer, kinds ...probes.Kind) error {
	return describe(w, kinds, (*printer).options)
}

// DescribeAll is like Describe for all kinds, but links to the configuration reference for their options.
func DescribeAll(w io.Writer) error { return describe(w, Kinds(), (*printer).linkToOptions) }

func describe(w io.Writer, kinds []probes.Kind, writeOptions func(*printer, probes.Kind)) error {
	p := printer{w: w, describedIn: map[string]string{}}
	for _, k := range kinds {
		p.printf("## %s\n\n%s\n\n", k.Name, k.Description)
		if k.Template {
			p.printf("This is a template and does not run by default. Each entry `{name: NAME, kind: %s}` in the configuration creates a check.\n\n", k.Name)
		}
		p.printf("Condition `%s`. Runs every %s with a timeout of %s. Failure threshold: %d; success threshold: %d.",
			k.Condition, k.Interval, k.Timeout, k.Thresholds.Failure, k.Thresholds.Success)
		if k.PollWhileFatal {
			p.printf(" While it is fatal, it runs every second.")
		}
		if k.FailureSpacing > 0 {
			p.printf(" After a passing run, failed runs are %s apart, so that a brief interruption does not count as a fault.", k.FailureSpacing)
		}
		if k.Clearing == health.ClearByReboot {
			p.printf(" A fatal verdict stays until the host reboots.")
		}
		if k.Severity != "" {
			p.printf(" Its default severity is `%s`.", k.Severity)
		}
		if len(k.DependsOn) > 0 {
			p.printf(" Has no verdict while `%s` fails.", strings.Join(k.DependsOn, "` or `"))
		}
		if k.OffWith != "" {
			p.printf(" Is disabled by default where `%s` is.", k.OffWith)
		}
		for _, name := range slices.Sorted(maps.Keys(k.Profiles)) {
			p.printf(" With the profile `%s`: `%s`.", name, strings.Trim(k.Profiles[name], "{}"))
		}
		p.printf("\n\n")
		p.printf("- Reads: %s.\n- Needs: %s.\n- Costs: %s.\n\n", k.Reads, k.Needs, k.Costs)
		writeOptions(&p, k)
		p.reasonsOnce(k)
	}
	return p.err
}

// DescribeCommon writes the reasons that any check can report.
func DescribeCommon(w io.Writer) error {
	p := printer{w: w}
	p.printf("## Every check\n\n")
	p.reasons(probes.Kind{}, probes.Common)
	return p.err
}

//go:embed leftout.md
var leftOut string

// DescribeLeftOut writes a table of what no built-in check covers, and why.
func DescribeLeftOut(w io.Writer) error {
	_, err := io.WriteString(w, leftOut)
	return err
}

// printer writes formatted text and keeps the first error.
type printer struct {
	w   io.Writer
	err error
	// describedIn maps the row of a reason to the first check that has it.
	describedIn map[string]string
}

func (p *printer) printf(format string, args ...any) {
	if p.err == nil {
		_, p.err = fmt.Fprintf(p.w, format, args...)
	}
}

func (p *printer) options(k probes.Kind) {
	options := strictyaml.Settings(k.NewOptions())
	if len(options) == 0 {
		p.printf("This check has no specific options.\n\n")
		return
	}
	p.printf("| Option | Type | Default | Meaning |\n|---|---|---|---|\n")
	for _, o := range options {
		p.printf("| `%s` | %s | %s | %s |\n", o.Path, o.Type(), code(o.Default()), cell(o.Doc))
	}
	p.printf("\n")
}

func (p *printer) linkToOptions(k probes.Kind) {
	var names []string
	for _, o := range strictyaml.Settings(k.NewOptions()) {
		names = append(names, code(o.Path))
	}
	if len(names) > 0 {
		p.printf("[Options](configuration.md#%s): %s.\n\n", k.Name, strings.Join(names, ", "))
	}
}

// reasonsOnce writes the reasons of a kind, with links for those that an earlier kind has too.
func (p *printer) reasonsOnce(k probes.Kind) {
	var own reasons.Table
	var links []string
	for _, r := range k.Reasons {
		if first, ok := p.describedIn[reasonRow(k, r)]; ok {
			links = append(links, fmt.Sprintf("[`%s`](#%s)", r.Name, first))
			continue
		}
		p.describedIn[reasonRow(k, r)] = k.Name
		own = append(own, r)
	}
	if len(own) > 0 {
		p.reasons(k, own)
	}
	if len(links) > 0 {
		p.printf("Shared reasons: %s.\n\n", strings.Join(links, ", "))
	}
}

var lifetimeNames = map[reasons.Lifetime]string{reasons.UntilReboot: ", until a reboot", reasons.ForLife: ", wear"}

func reasonRow(k probes.Kind, r reasons.Reason) string {
	class := classNames[r.ClassAt(r.Severity, r.Grace)]
	if r.Grace > 0 {
		class += fmt.Sprintf(" after %.0f minutes", r.Grace.Minutes())
	}
	if r.OutlivesReboot {
		class += ", remembered"
	}
	class += lifetimeNames[r.Lasts]
	if r.HangsJobs {
		class += ", jobs may hang"
	}
	if why := WhyOpen(k, r); why != "" {
		class += "; closes no node: " + why
	}
	return fmt.Sprintf("| `%s` | %s | %s | %s | %s |\n", r.Name, r.Severity, cell(r.Description), cell(r.Advice()), class)
}

// WhyOpen returns why a fatal reason of a kind closes no node in service. It returns "" for any other reason.
func WhyOpen(k probes.Kind, r reasons.Reason) string {
	switch {
	case r.Severity != reasons.Fatal, r.ClosingCondition(k.Condition) != "", k.Condition == fettlev1alpha1.ConditionNetworkReady:
		return ""
	case k.Template:
		return "the check is your own, so add a rule for its condition"
	case k.Condition == fettlev1alpha1.ConditionAgentReady:
		return "pods do not need the agent"
	case r.Driver != "":
		return reasons.PodMayFix
	}
	return r.StaysOpen
}

var classNames = map[reasons.Class]string{
	reasons.Broken:         "broken",
	reasons.NeedsService:   "needs service",
	reasons.NotHardware:    "not hardware",
	reasons.NeedsVisit:     "needs a visit",
	reasons.ForInformation: "for information",
}

func (p *printer) reasons(k probes.Kind, table reasons.Table) {
	p.printf("| Reason | Severity | When | What to do | Class |\n|---|---|---|---|---|\n")
	for _, r := range table {
		p.printf("%s", reasonRow(k, r))
	}
	p.printf("\n")
}

// cell escapes text for use in a Markdown table cell.
func cell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }

func code(text string) string {
	if text == "" {
		return "none"
	}
	return "`" + cell(text) + "`"
}
