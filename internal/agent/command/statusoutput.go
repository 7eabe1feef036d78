package command

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/terminal"
	fettletext "github.com/fettle-dev/fettle/internal/text"
)

func writeStatusTable(w io.Writer, a statusResult) error     { return writeStatusTables(w, a, false) }
func writeStatusWideTable(w io.Writer, a statusResult) error { return writeStatusTables(w, a, true) }

// writeStatusTables writes the status with the summary first, so that the most important facts are on the first screen.
func writeStatusTables(w io.Writer, a statusResult, wide bool) error {
	var b strings.Builder
	s, now := a.Status, time.Now()
	if a.warning != "" {
		fmt.Fprintf(&b, "%s\n\n", a.warning)
	}
	fmt.Fprintf(&b, "Host\t%s\n", hostLine(s.Health, now))
	fmt.Fprintf(&b, "Agent\t%s\n", agentLine(s.Agent, now))
	fmt.Fprintf(&b, "Cluster\t%s\n", clusterLine(s))
	if s.Cluster != nil && s.Cluster.Joined {
		fmt.Fprintf(&b, "Lease\t%s\n", withDetail(s.Cluster.Lease.State, s.Cluster.Lease.Detail))
		fmt.Fprintf(&b, "Published\t%s\n", publishedLine(*s.Cluster, now))
	}
	if c := s.Credential; c != nil {
		fmt.Fprintf(&b, "Credential\t%s\n", credentialLine(*c, now))
	}
	fmt.Fprintf(&b, "Configuration\t%s\n", configurationLine(s.Configuration, now))
	if s.Work != nil {
		fmt.Fprintf(&b, "Work\t%s\n", workLine(*s.Work, now))
	}
	if h := s.Hardware; h != nil && h.System != (fettlev1alpha1.HostSystem{}) {
		fmt.Fprintf(&b, "System\t%s\n", systemLine(h.System, a.warning != ""))
	}
	if s.Configuration.Error != "" {
		fmt.Fprintf(&b, "\nThe configuration is invalid:\n%s\n", indented(s.Configuration.Error))
	}
	if s.Work != nil {
		b.WriteString(workTables(*s.Work, wide, now))
	}
	b.WriteString("\nCONDITION\tSTATUS\tREASON\tMESSAGE\n")
	for _, c := range s.Health.Conditions {
		fmt.Fprintf(&b, "%s\t%s\t%s\t%s\n", c.Type, c.Status, c.Reason, c.Message)
	}
	for _, name := range s.Health.Pending {
		fmt.Fprintf(&b, "%s\t%s\t%s\t%s\n", name, "-", "Pending", "its checks have no verdict yet; the Node keeps its current condition")
	}
	b.WriteString("\nCHECK\tVERDICT\tREASON\tSINCE\tLAST RUN\tMESSAGE\n")
	folded := 0
	for _, c := range worstFirst(s.Health.Checks) {
		if !wide && c.Verdict == string(health.NotApplicable) {
			folded++
			continue
		}
		fmt.Fprintf(&b, "%s\t%s\t%s\t%s\t%s\t%s\n", c.Name, c.Verdict+choose(c.DryRun, " (dry run)", ""), c.Reason, ago(now, c.Since), ago(now, c.LastRun), c.Message)
	}
	if folded > 0 {
		fmt.Fprintf(&b, "\n%d not applicable (-o wide shows them)\n", folded)
	}
	b.WriteString(hardwareTable(s.Hardware))
	return terminal.Print(w, b.String())
}

// hostLine returns a line such as "Unhealthy for 5m0s (CNIConfigMissing): 1 fatal, 2 ok".
func hostLine(h api.Health, now time.Time) string {
	line := h.Status
	if !h.Since.IsZero() {
		line += " for " + ago(now, h.Since)
	}
	if h.Reason != "" {
		line += " (" + h.Reason + ")"
	}
	if !h.Decided {
		line += ", some checks pending"
	}
	p := checkReport{Status: line, Counts: reportCounts(h.Counts)}
	_, counts, _ := strings.Cut(p.summary(), ": ")
	return line + ": " + counts
}

func agentLine(a api.Agent, now time.Time) string {
	line := fmt.Sprintf("%s on node %s, version %s, PID %d, up %s", a.Mode, a.Node, a.Version, a.PID, ago(now, a.StartedAt))
	if a.PublicKey == "" {
		line += "; NO KEY FOR SEALED VALUES, see the journal"
	}
	if a.Stalled != "" {
		line += "; STALLED: " + a.Stalled
	}
	return line
}

func clusterLine(s api.Status) string {
	c := s.Cluster
	switch {
	case c == nil && s.Configuration.Error != "": // the invalid file may name a cluster
		return "none in the active configuration (the configuration is invalid); running standalone"
	case c == nil:
		return "none configured; running standalone"
	case !c.Joined:
		return withDetail("not joined", cmp.Or(c.Publishing.Detail, "no API server found yet"))
	default:
		return "joined at " + c.Server
	}
}

func publishedLine(c api.Cluster, now time.Time) string {
	line := withDetail(choose(c.Publishing.Current, "yes", "NO"), c.Publishing.Detail)
	if !c.LastApplied.IsZero() {
		line += ", last written " + ago(now, c.LastApplied) + " ago"
	}
	return line
}

func credentialLine(c api.Credential, now time.Time) string {
	line := "expiry unknown"
	switch {
	case c.ExpiresAt.IsZero():
	case now.Before(c.ExpiresAt):
		line = "expires in " + ago(c.ExpiresAt, now)
	default:
		line = "EXPIRED " + ago(now, c.ExpiresAt) + " ago"
	}
	switch {
	case c.Renews && !c.RenewAt.IsZero():
		line += ", renewal in " + ago(c.RenewAt, now)
	case c.Renews:
		line += ", renewed by the agent"
	case c.Detail != "":
		line += ", not renewed by the agent: " + c.Detail
	}
	return withDetail(line, c.Error)
}

func configurationLine(c api.Configuration, now time.Time) string {
	line := cmp.Or(c.Path, "defaults, environment and flags")
	if c.Generation > 0 {
		line += fmt.Sprintf(", generation %d", c.Generation)
	}
	if !c.LoadedAt.IsZero() {
		line += ", loaded " + ago(now, c.LoadedAt) + " ago"
	}
	if c.RestartBlocked != "" {
		line += ", CANNOT RESTART to apply " + strings.Join(c.RestartNeeded, ", ") + ": " + c.RestartBlocked
	} else if len(c.RestartNeeded) > 0 {
		line += ", RESTART THE AGENT to apply " + strings.Join(c.RestartNeeded, ", ")
	}
	return line + choose(c.Error == "", "", ", NOT FULLY APPLIED")
}

func withDetail(text, detail string) string {
	if detail == "" || detail == text {
		return text
	}
	return text + ": " + detail
}

func indented(text string) string { return "  " + strings.ReplaceAll(text, "\n", "\n  ") }

// worstFirst sorts the checks by verdict, worst first, and otherwise keeps the configured order.
func worstFirst(checks []api.Check) []api.Check {
	order := []string{"fatal", "unknown", "degraded", "ok", "notApplicable"}
	sorted := slices.Clone(checks)
	slices.SortStableFunc(sorted, func(a, b api.Check) int {
		return slices.Index(order, a.Verdict) - slices.Index(order, b.Verdict)
	})
	return sorted
}

// ago formats the time from then to now with at most two units.
func ago(now, then time.Time) string {
	if then.IsZero() {
		return "-"
	}
	d := max(now.Sub(then), 0)
	switch {
	case d < time.Hour:
		return d.Truncate(time.Second).String()
	case d < 48*time.Hour:
		return strings.TrimSuffix(d.Truncate(time.Minute).String(), "0s")
	default:
		return fmt.Sprintf("%dd%dh", d/(24*time.Hour), d%(24*time.Hour)/time.Hour)
	}
}

// writeStatusJSON writes the documented, stable JSON form. It has no warning: saidAt shows whether the status is stale.
func writeStatusJSON(w io.Writer, a statusResult) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(a.Status)
}

// writeStatusYAML writes the JSON form as YAML, and keeps the order of the keys.
func writeStatusYAML(w io.Writer, a statusResult) error {
	var body bytes.Buffer
	if err := writeStatusJSON(&body, a); err != nil {
		return err
	}
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(fettletext.Escape(body.String())), &document); err != nil {
		return err
	}
	useBlockStyle(&document)
	return writeYAMLNode(w, &document)
}

// writeYAMLNode writes a document. It puts a string with control characters in double quotes, in which escaping them
// keeps the value.
func writeYAMLNode(w io.Writer, document *yaml.Node) error {
	var quote func(n *yaml.Node)
	quote = func(n *yaml.Node) {
		if fettletext.Escape(n.Value) != n.Value {
			n.Style = yaml.DoubleQuotedStyle
		}
		for _, each := range n.Content {
			quote(each)
		}
	}
	quote(document)
	e := yaml.NewEncoder(w)
	e.SetIndent(2)
	if err := e.Encode(document); err != nil {
		return err
	}
	return e.Close()
}

// useBlockStyle switches a node and its children from flow style to block style.
func useBlockStyle(n *yaml.Node) {
	n.Style = 0
	for _, each := range n.Content {
		useBlockStyle(each)
	}
}
