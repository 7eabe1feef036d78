package lint

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// report is the output of lint.
type report struct {
	Valid    bool     `json:"valid"`
	Objects  int      `json:"objects"`
	Errors   []string `json:"errors"`
	Warnings []string `json:"warnings"`
	Notes    []string `json:"notes,omitempty"`
}

// Command returns the command lint.
func Command(s *session.Session) *cobra.Command {
	var files cli.Files
	var strict bool
	cmd := &cobra.Command{
		Use: "lint -f FILE", Short: "Validate manifests without a cluster", GroupID: session.GroupOperate,
		Long: `Validate NodeWrights, DeploymentPolicies, NodeReadinessRules, RepairPolicies, Maintenances and the FleetPolicy without
a cluster. Each finding names its file, line and key. Other kinds are skipped, but a misspelled kind is an error.

The exit code is 1 if there is an error, and 0 if there are only warnings. Notes never fail, even with --strict.`,
		Example: `  kubectl fettle lint -f gpu-tuning.yaml
  kubectl fettle lint -R -f manifests/ --strict
  kustomize build . | kubectl fettle lint -f -`,
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := Read(cmd.Context(), s, files, args)
			if err != nil {
				return err
			}
			out := report{Objects: r.Objects(), Errors: append([]string{}, r.Errors...), Warnings: append([]string{}, slices.Concat(r.Warnings, r.Assumptions)...)}
			out.Notes = r.Notes
			out.Valid = len(out.Errors) == 0 && (!strict || len(out.Warnings) == 0)
			if err := s.Print(out, func() { printReport(s, out) }); err != nil || out.Valid {
				return err
			}
			return session.Exit(session.ExitError, nil)
		},
	}
	files.AddFlags(cmd.Flags())
	cmd.Flags().BoolVar(&strict, "strict", false, "Also fail if there is a warning")
	return cmd
}

// Read reads and checks the files of -f and of the arguments. Problems in the files are in the result, not in the error.
func Read(ctx context.Context, s *session.Session, selected cli.Files, args []string) (Result, error) {
	if selected.Names = slices.Concat(selected.Names, args); len(selected.Names) == 0 {
		return Result{}, session.Usagef("no file is specified; use -f FILE, or -f - for standard input")
	}
	files, err := selected.Read(s.In)
	if missing, ok := errors.AsType[*fs.PathError](err); ok {
		return Result{}, fmt.Errorf("cannot read %s: %w; check the path in -f", missing.Path, missing.Err)
	}
	if err != nil {
		return Result{}, err
	}
	r := Check(ctx, files)
	if r.Objects() == 0 && len(r.Errors) == 0 {
		r.Warnings = append(r.Warnings, "no NodeWright, DeploymentPolicy, NodeReadinessRule, RepairPolicy, Maintenance or FleetPolicy in "+selected.String())
	}
	return r, nil
}

func printReport(s *session.Session, r report) {
	for _, problem := range r.Errors {
		fmt.Fprintln(s.Out, problem)
	}
	for _, warning := range r.Warnings {
		fmt.Fprintln(s.Out, "warning:", warning)
	}
	for _, note := range r.Notes {
		fmt.Fprintln(s.Out, "note:", note)
	}
	if r.Valid {
		s.Paint(session.Green, fmt.Sprintf("valid: %s, %s\n", fleet.Count(r.Objects, "object"), fleet.Count(len(r.Warnings), "warning")))
		return
	}
	s.Paint(session.Red, fmt.Sprintf("not valid: %s, %s\n", fleet.Count(len(r.Errors), "error"), fleet.Count(len(r.Warnings), "warning")))
}
