package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/config/reload"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/logs"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/text"
)

// statusNoLogs means that the package has no logs.
const statusNoLogs exitStatus = 1

// allStages lists the stages that produce output, in lifecycle order.
var allStages = []stages.Stage{stages.Apply, stages.Upgrade, stages.Config, stages.Interrupt, stages.PostInterrupt, stages.Uninstall, stages.UninstallInterrupt}

// logsFlags holds the flags of nodeagent logs.
type logsFlags struct {
	query  logs.Query
	follow bool
	lines  int
	output string
}

func newLogsCommand() *cobra.Command {
	var f logsFlags
	cmd := &cobra.Command{
		Use:   "logs PACKAGE",
		Short: "Print the output of a package's steps",
		Long: `Print the output of a package's steps, and systemd's messages about failed steps, from this boot and earlier
ones. The command reads the journal, and the steps' log files for older output. It needs no running agent.

For the steps of a Maintenance, the package is "repair", "reboot" or "service".

A header line names each run of a stage. Output from log files has no stage. --output=raw prints only the
output of the steps, and --output=json prints one object per line.

Exit status: 0 on success; 1 the package has no logs; 2 the logs are unreadable.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f.query.Package = args[0]
			if err := f.validate(); err != nil {
				return statusError{exitUsage, err}
			}
			c, _ := reload.Start(cmd.Flags(), catalogue.Kinds()) // show logs even if the configuration is invalid
			return f.run(cmd.Context(), c, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.query.Stage, "stage", "", "show only this stage: "+stageNames())
	flags.StringVar(&f.query.NodeWright, "nodewright", "", "show only this NodeWright")
	flags.BoolVarP(&f.follow, "follow", "f", false, "keep printing new output")
	flags.IntVarP(&f.lines, "lines", "n", -1, "number of most recent lines to show; -1 shows all")
	flags.StringVarP(&f.output, "output", "o", "text", "text, raw or json")
	config.AddFlags(flags, "hostRoot", "stateDir", "work.packageRoot", "work.logRoot")
	return cmd
}

func stageNames() string {
	names := make([]string, len(allStages))
	for i, s := range allStages {
		names[i] = string(s)
	}
	return strings.Join(names, ", ")
}

func (f *logsFlags) validate() error {
	var errs []error
	if s := f.query.Stage; s != "" && !slices.Contains(allStages, stages.Stage(s)) {
		errs = append(errs, fmt.Errorf("flag --stage: unknown stage %q (allowed: %s)", s, stageNames()))
	}
	if linePrinters[f.output] == nil {
		errs = append(errs, fmt.Errorf("flag --output: unknown format %q (allowed: text, raw, json)", f.output))
	}
	if f.lines < -1 {
		errs = append(errs, fmt.Errorf("flag --lines: invalid value %d (allowed: 0 or more, or -1 for all)", f.lines))
	}
	return errors.Join(errs...)
}

func (f *logsFlags) run(ctx context.Context, c config.Config, stdout, stderr io.Writer) error {
	printed := 0
	printer := linePrinters[f.output](stdout)
	each := func(l logs.Line) error {
		printed++
		return printer(l)
	}
	var journal logs.Journal
	if f.follow {
		return f.withHint(journal.Follow(ctx, f.query, f.lines, f.filter(each)))
	}
	host, err := hostfs.Open(c.HostRoot)
	if err != nil {
		return err
	}
	defer func() { _ = host.Close() }() // only read from
	last, take := lastLines{limit: f.lines}, each
	if f.lines >= 0 {
		take = last.add
	}
	unsorted, err := logs.All(ctx, journal, logs.Files{Host: host, Root: c.Work.PackageRoot, Logs: c.Work.LogRoot}, f.query, f.filter(take))
	if err != nil {
		return f.withHint(err)
	}
	if err := last.each(each); err != nil {
		return err
	}
	if unsorted > 0 {
		fmt.Fprintf(stderr, "nodeagent: skipped %s in %s: these runs are no longer in the journal, and log files do not record the stage; omit --stage to see them\n",
			pluralize(unsorted, "log file"), c.Work.LogRoot)
	}
	if printed == 0 && f.lines != 0 && ctx.Err() == nil {
		fmt.Fprintln(stderr, "nodeagent:", f.noLogsMessage(logs.KnownPackages(ctx, journal)))
		return statusNoLogs
	}
	return nil
}

func (f *logsFlags) withHint(err error) error {
	switch {
	case err != nil && os.Geteuid() != 0:
		return fmt.Errorf("%w; %s", err, journalPermissionHint)
	case errors.Is(err, logs.ErrNoJournal):
		return fmt.Errorf("%w; if this is the agent's container, run on the host: journalctl --follow FETTLE_PACKAGE=%s", err, text.ShellWord(f.query.Package))
	}
	return err
}

// filter drops the lines that the output format omits. The raw format has only the output of steps.
func (f *logsFlags) filter(take func(logs.Line) error) func(logs.Line) error {
	return func(l logs.Line) error {
		if f.output == "raw" && !isStepOutput(l) {
			return nil
		}
		return take(l)
	}
}

const journalPermissionHint = "only root and members of the group systemd-journal can read the whole journal"

// noLogsMessage reports that no logs were found, with a hint about the likely cause.
func (f *logsFlags) noLogsMessage(known []string) string {
	what := "package " + f.query.Package
	if f.query.NodeWright != "" {
		what += " of NodeWright " + f.query.NodeWright
	}
	if f.query.Stage != "" {
		what += " at stage " + f.query.Stage
	}
	text := what + " has no logs"
	switch {
	case os.Geteuid() != 0:
		text += "; " + journalPermissionHint
	case slices.Contains(known, f.query.Package):
	case len(known) > 0:
		slices.Sort(known)
		text += "; packages with logs: " + strings.Join(known, ", ")
	default:
		text += ", and neither has any other package"
	}
	return text
}

// lastLines keeps the most recent lines, up to a limit.
type lastLines struct {
	limit int
	lines []logs.Line
}

func (l *lastLines) add(line logs.Line) error {
	l.lines = append(l.lines, line)
	l.lines = l.lines[max(len(l.lines)-l.limit, 0):]
	return nil
}

func (l *lastLines) each(do func(logs.Line) error) error {
	for _, line := range l.lines {
		if err := do(line); err != nil {
			return err
		}
	}
	return nil
}

// linePrinters has the constructor of a line printer for each output format.
var linePrinters = map[string]func(io.Writer) func(logs.Line) error{
	"text": textLines,
	"raw": func(w io.Writer) func(logs.Line) error {
		return func(l logs.Line) error {
			_, err := fmt.Fprintln(w, l.Text)
			return err
		}
	},
	"json": func(w io.Writer) func(logs.Line) error {
		e := json.NewEncoder(w)
		e.SetEscapeHTML(false)
		return func(l logs.Line) error { return e.Encode(l) }
	},
}

// textLines returns a printer that writes a header before each run of a stage.
func textLines(w io.Writer) func(logs.Line) error {
	var run string
	return func(l logs.Line) error {
		if now := runHeader(l); now != run {
			run = now
			if _, err := fmt.Fprintf(w, "== %s, %s\n", run, l.At.Format(time.DateOnly)); err != nil {
				return err
			}
		}
		text := l.Text
		if !isStepOutput(l) {
			text = l.Source + ": " + redundantFields.ReplaceAllString(text, "")
		}
		_, err := fmt.Fprintf(w, "%s  %s\n", l.At.Format(time.TimeOnly), text)
		return err
	}
}

// isStepOutput reports whether a step printed the line, rather than the agent or systemd. Log files contain only such
// lines.
func isStepOutput(l logs.Line) bool {
	return l.Source == "" || strings.HasPrefix(l.Source, stepProgram)
}

// redundantFields matches the fields of the agent's log lines that are empty or repeat the header.
var redundantFields = regexp.MustCompile(` (?:(?:nodewright|package|version|stage|attempt)=(?:"[^"]*"|\S+)|\w+="")`)

// stepProgram is the prefix of the journal identifier of step output.
const stepProgram = "fettle-step"

// runHeader describes the run of the stage or step that printed a line.
func runHeader(l logs.Line) string {
	what := l.Stage
	if what == "" {
		what = l.Step
	}
	text := fmt.Sprintf("%s of %s %s (NodeWright %s)", what, l.Package, l.Version, l.NodeWright)
	if l.NodeWright == fettlev1alpha1.MaintenanceWork {
		text = fmt.Sprintf("%s of %s (Maintenance)", what, l.Package)
	}
	if l.Attempt != "" && l.Attempt != "1" {
		text += ", attempt " + l.Attempt
	}
	return text
}
