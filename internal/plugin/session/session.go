// Package session holds what all commands of the kubectl plugin share: the global flags, the API clients, the streams,
// confirmation, completion, and the conversion of errors to one line and an exit code.
package session

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/rest"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

// DefaultProgram is the plugin's name in the source of help texts. The root command replaces it with Session.Program.
const DefaultProgram = "kubectl fettle"

// The sections of the root command's help, for cobra.Command.GroupID.
const (
	GroupInspect    = "inspect"
	GroupOperate    = "operate"
	GroupNodeWright = "nodewright"
)

// Session is one run of the plugin. The fields for flags are valid once a command runs.
type Session struct {
	// Program is how the user calls the plugin: "kubectl fettle" or "kubectl nodewright". Use it in hints.
	Program string
	In      io.Reader
	// Out and ErrOut escape control characters, because the cluster supplies parts of the output. text.Unescaped bypasses
	// that for binary data.
	Out, ErrOut io.Writer
	// Terminal is true if Out is a terminal that understands control sequences.
	Terminal bool
	// Color is true if Terminal is, unless NO_COLOR is set.
	Color bool

	// Output is the value of -o.
	Output Format
	// DryRun is true if the command must change nothing.
	DryRun bool
	// Yes is true if the user has confirmed in advance.
	Yes bool
	// Verbose is true if API requests are printed to ErrOut.
	Verbose bool

	flags  *genericclioptions.ConfigFlags
	config func() (*rest.Config, error)
	// access is shared with the session's copies, one of which draws each frame of a watch.
	access *access
	clock  *fleet.ServerClock
	// inTerminal is true if In is a terminal, which echoes the answer to a question.
	inTerminal bool
	answers    *bufio.Reader
}

// New returns a session on the given streams. It does not read the kubeconfig yet.
func New(program string, in io.Reader, out, errOut io.Writer) *Session {
	s := &Session{
		Program: program, In: in, Out: text.NewWriter(out), ErrOut: text.NewWriter(errOut), Output: Table,
		Terminal: isTerminal(out) && enableSequences(out) && os.Getenv("TERM") != "dumb", inTerminal: isTerminal(in),
		flags: genericclioptions.NewConfigFlags(true), clock: &fleet.ServerClock{}, access: &access{}, answers: bufio.NewReader(in),
	}
	s.Color = s.Terminal && os.Getenv("NO_COLOR") == ""
	s.config = sync.OnceValues(s.loadConfig)
	return s
}

func isTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// Height returns the number of lines of the terminal, or 24 if it is unknown.
func (s *Session) Height() int {
	if file, ok := text.Unescaped(s.Out).(*os.File); ok {
		if _, height, err := term.GetSize(int(file.Fd())); err == nil && height > 0 {
			return height
		}
	}
	return 24
}

// AddFlags registers the global flags on the root command.
func (s *Session) AddFlags(root *cobra.Command) {
	flags := root.PersistentFlags()
	s.flags.CacheDir = nil // the plugin caches nothing
	s.flags.AddFlags(flags)
	flags.Lookup("namespace").Usage = "Namespace of Fettle's workloads (default " + fettlev1alpha1.InstallNamespace + ")"
	flags.VarP(&s.Output, "output", "o", "Output format: table, wide, json or yaml")
	flags.VarPF((*dryRun)(&s.DryRun), "dry-run", "", "Show what would change, and change nothing").NoOptDefVal = "true"
	flags.BoolVarP(&s.Yes, "confirm", "y", false, "Do not ask for confirmation; --yes is an alias")
	flags.BoolVarP(&s.Verbose, "verbose", "v", false, "Print each API request to standard error")
	root.SetGlobalNormalizationFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "yes" {
			return "confirm"
		}
		return pflag.NormalizedName(name)
	})
	// Registering fails only for a flag that does not exist.
	_ = root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	_ = root.RegisterFlagCompletionFunc("context", s.completeContexts)
}

// dryRun is a boolean flag that also accepts the values of kubectl's --dry-run.
type dryRun bool

func (d *dryRun) String() string { return fmt.Sprint(bool(*d)) }
func (*dryRun) Type() string     { return "bool" }
func (*dryRun) IsBoolFlag() bool { return true }

func (d *dryRun) Set(value string) error {
	if !slices.Contains([]string{"true", "client", "server", "false", "none"}, value) {
		return errors.New("must be true, false, client, server or none")
	}
	*d = value != "false" && value != "none"
	return nil
}

// Namespace returns the namespace of Fettle's workloads. The namespace of the kubeconfig's context has no effect on it.
func (s *Session) Namespace() string {
	if *s.flags.Namespace != "" {
		return *s.flags.Namespace
	}
	return fettlev1alpha1.InstallNamespace
}

// WarnAboutNamespace warns if -n names a namespace in which the chart and the manifests install nothing. Users pass the
// namespace of their workloads out of habit, and would then read that Fettle has no pods.
func (s *Session) WarnAboutNamespace() {
	if s.Namespace() != fettlev1alpha1.InstallNamespace {
		s.Warnf("searching for Fettle's pods in namespace %s; omit --namespace to use %s, where Fettle is installed", s.Namespace(), fettlev1alpha1.InstallNamespace)
	}
}

// Hints returns the writer of commands for the user to run next. In output for programs, they have no comments.
func (s *Session) Hints() advice.Hints {
	hints := advice.Hints{Program: s.Program, Namespace: *s.flags.Namespace}
	if !s.Structured() {
		hints.Lacks = s.lacks
	}
	for _, flag := range []struct{ name, value string }{
		{"kubeconfig", *s.flags.KubeConfig}, {"context", *s.flags.Context}, {"cluster", *s.flags.ClusterName}, {"server", *s.flags.APIServer},
	} {
		if flag.value != "" {
			hints.Flags = append(hints.Flags, "--"+flag.name+"="+flag.value)
		}
	}
	return hints
}

// Confirm prints what is about to happen, such as "This will reset 3 nodes.", and returns nil if the user agrees. It does
// not ask with -y or --dry-run.
func (s *Session) Confirm(what string) error {
	if s.Yes || s.DryRun {
		return nil
	}
	fmt.Fprintf(s.ErrOut, "%s Continue? [y/N] ", what)
	line, err := s.answers.ReadString('\n')
	if !s.inTerminal || err != nil {
		fmt.Fprintln(s.ErrOut)
	}
	switch answer := strings.ToLower(strings.TrimSpace(line)); {
	case answer == "y", answer == "yes":
		return nil
	case answer == "" && err != nil:
		return errors.New("nothing was changed, because there is no input to confirm with; add -y")
	}
	return errors.New("canceled; nothing was changed")
}

// Warnf prints a warning of one line to ErrOut.
func (s *Session) Warnf(format string, args ...any) {
	s.printNotice("warning", OneLine(fmt.Sprintf(format, args...)))
}
