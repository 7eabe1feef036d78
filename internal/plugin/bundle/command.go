// Package bundle provides the command support-bundle. It collects objects and logs into an archive of limited size, removes
// values that can be secret, and records what it could not read.
package bundle

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

// minSize is the smallest limit that leaves room for every file.
const minSize = 256 << 10

type options struct {
	file    string
	nodes   []string
	maxSize resource.QuantityValue
	timeout time.Duration
}

// summary is the output of the command, and the last file of the archive.
type summary struct {
	File  string   `json:"file,omitempty"`
	Files []string `json:"files"`
	// Problems lists what is missing or incomplete.
	Problems []string `json:"problems"`
}

// Command returns the command support-bundle.
func Command(s *session.Session) *cobra.Command {
	o := options{maxSize: resource.QuantityValue{Quantity: resource.MustParse("64Mi")}}
	cmd := &cobra.Command{
		Use: "support-bundle", Short: "Collect objects and logs into an archive for a bug report", GroupID: session.GroupInspect,
		Long: fmt.Sprintf(`Collect Fettle's objects, the nodes, events, and the logs of the controller and of up to %d agents into a .tar.gz file.
Nodes with problems come first. What cannot be read or does not fit is listed in summary.yaml.

The command reads no Secret and no ConfigMap. It removes the values of env and configMap, sealed values, and the
annotations of other tools. It also removes these values, and text that looks like a credential, from messages and logs.
Names, labels, addresses and serial numbers stay. Read the archive before you publish it.`, maxAgentLogs),
		Example: `  kubectl fettle support-bundle
  kubectl fettle support-bundle --node gpu-17 --file gpu-17.tar.gz`,
		Args: cobra.NoArgs, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd.Context(), s) },
	}
	cmd.Flags().StringVarP(&o.file, "file", "f", "", "File to create, or - for standard output (default: fettle-support-TIME.tar.gz)")
	operate.NodeFlag(s, cmd, &o.nodes, "Put these nodes first")
	cmd.Flags().Var(&o.maxSize, "max-size", "Limit of the content before compression")
	cli.DurationVar(cmd.Flags(), &o.timeout, "timeout", 5*time.Minute, "How long to collect; the archive has what was read until then")
	return cmd
}

func (o *options) run(ctx context.Context, s *session.Session) error {
	switch {
	case o.maxSize.CmpInt64(minSize) < 0:
		return session.Usagef("--max-size must be at least 256Ki")
	case o.timeout <= 0:
		return session.Usagef("--timeout must be more than 0")
	case o.file == "-" && s.Terminal:
		return session.Usagef("the archive is binary; redirect standard output, or name a file")
	}
	now := time.Now()
	name := "fettle-support-" + now.UTC().Format("20060102-150405")
	if o.file == "" {
		o.file = name + ".tar.gz"
	}
	if _, err := os.Lstat(o.file); err == nil && o.file != "-" {
		return fmt.Errorf("%s already exists; remove it, or choose another name with --file", o.file)
	}
	loader, err := s.Loader()
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	var packed bytes.Buffer
	c := &collector{s: s, loader: loader, archive: newArchive(&packed, name, now, o.maxSize.Value())}
	if err := c.collect(limited, o.nodes); err != nil {
		return err
	}
	result, err := c.archive.finish()
	if err = errors.Join(err, ctx.Err()); err != nil {
		return err
	}
	for _, problem := range result.Problems {
		s.Warnf("%s", problem)
	}
	return o.deliver(s, &packed, result)
}

func (o *options) deliver(s *session.Session, packed *bytes.Buffer, result summary) error {
	size, verb := packed.Len(), "Would write"
	switch {
	case s.DryRun:
	case o.file == "-":
		_, err := io.Copy(text.Unescaped(s.Out), packed)
		return err
	default:
		if err := createFile(o.file, packed.Bytes()); err != nil {
			return err
		}
		result.File, verb = o.file, "Wrote"
	}
	return s.Print(result, func() {
		fmt.Fprintf(s.Out, "%s %s: %s, %d KiB, %s. Read it before you publish it.\n",
			verb, o.file, fleet.Count(len(result.Files), "file"), (size+1023)/1024, fleet.Count(len(result.Problems), "warning"))
	})
}

func createFile(path string, content []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("cannot create %s: %w; choose another path with --file", path, failed.Err)
	}
	_, err = file.Write(content)
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(fmt.Errorf("write the archive: %w", err), os.Remove(path))
	}
	return nil
}
