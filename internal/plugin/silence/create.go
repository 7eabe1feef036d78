package silence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/silences"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// request is the command line of a new silence.
type request struct {
	// nodes are patterns for operate.MatchNodes.
	nodes    []string
	selector string
	all      bool
	parts    filters
	length   time.Duration
	spec     fettlev1alpha1.SilenceSpec
}

func (r *request) setArgs(args []string) error {
	byLabels := r.all || strings.TrimSpace(r.selector) != ""
	switch {
	case len(args) == 0, len(args) == 1 && !byLabels:
		return errors.New("name a node and a reason, such as gpu-17 FanFailed, or use the command list or end")
	case len(args) > 1 && byLabels:
		return errors.New("with -l or --all, name only the reason")
	case strings.TrimSpace(r.spec.Comment) == "":
		return errors.New("--comment is required; state why the fault is harmless")
	}
	r.nodes = args[:len(args)-1]
	r.spec.Reason = args[len(args)-1]
	return nil
}

func (r *request) run(ctx context.Context, s *session.Session) error {
	o, err := load(ctx, s, fleet.Repairs)
	if err != nil {
		return err
	}
	user, err := s.Client()
	if err != nil {
		return err
	}
	r.spec.Author = cmp.Or(operate.CurrentUser(ctx, user), "unknown")
	wanted, err := r.objects(o)
	if err != nil {
		return err
	}
	wanted = r.forEachPart(o, wanted)
	total := sum(o.MatchSilences(wanted))
	warnIfInvalid(s, total)
	for _, warning := range review(o, wanted, s.Hints()) {
		s.Warnf("%s", warning)
	}
	if err := s.Confirm(fmt.Sprintf("This will silence %s until %s. It matches %s.", total.Fault(), total.End(), total.Reach())); err != nil {
		return err
	}
	c, err := writer(s)
	if err != nil {
		return err
	}
	var names []string
	for i := range wanted {
		if err := store(ctx, c, &wanted[i], o.Silences); err != nil {
			return fmt.Errorf("silence %s: %w", r.spec.Reason, err)
		}
		names = append(names, wanted[i].Name)
	}
	return s.Print(output{Silences: o.MatchSilences(wanted), DryRun: s.DryRun}, func() {
		s.Paragraph("", session.Plain, "", fmt.Sprintf("Silenced %s until %s%s. It matches %s.", total.Fault(), total.End(), dryRunNote(s), total.Reach()))
		if !s.DryRun {
			fmt.Fprintln(s.Out, "To end it earlier, run:", s.Hints().Plugin(append([]string{"silence", "end"}, names...)...))
		}
	})
}

// objects returns the Silences of a request: one for a selector, or one for each node.
func (r *request) objects(o *fleet.Objects) (all []fettlev1alpha1.Silence, err error) {
	if err := validate(r.spec.SilencedFault, o.Hosts); err != nil {
		return nil, session.Usagef("%v", err)
	}
	s := fettlev1alpha1.Silence{GenerateName: strings.ToLower(r.spec.Reason) + "-", Spec: r.spec}
	s.Spec.Expires = metav1.NewTime(o.Now.Add(r.length).UTC().Truncate(time.Second))
	if len(r.nodes) == 0 {
		if s.Spec.NodeSelector, err = parseSelector(r.selector); err != nil {
			return nil, session.Usagef("-l %q is not a valid selector: %v", r.selector, err)
		}
		return append(all, s), nil
	}
	nodes := make([]operate.Node, len(o.Nodes))
	for i := range o.Nodes {
		nodes[i].Name = o.Nodes[i].Name
	}
	nodes, err = operate.MatchNodes(nodes, r.nodes)
	for _, name := range operate.Names(nodes) {
		s.Spec.NodeName = name
		all = append(all, s)
	}
	return all, err
}

// forEachPart returns a copy of the Silences for each part, if the request names any.
func (r *request) forEachPart(o *fleet.Objects, wanted []fettlev1alpha1.Silence) (all []fettlev1alpha1.Silence) {
	if len(r.parts) == 0 {
		return wanted
	}
	for _, s := range wanted {
		hosts := o.SelectedHosts(silences.Compile(&s))
		var resolved []string
		for _, s.Spec.Part = range r.parts {
			resolved = append(resolved, resolvePart(&s.Spec, hosts))
		}
		for _, s.Spec.Part = range distinct(resolved) {
			all = append(all, *s.DeepCopy())
		}
	}
	return all
}

// parseSelector is metav1.ParseToLabelSelector, but also accepts "!=".
func parseSelector(text string) (*metav1.LabelSelector, error) {
	requirements, err := labels.ParseToRequirements(text)
	if err != nil {
		return nil, err
	}
	var terms []string
	for _, r := range requirements {
		term := r.String()
		if r.Operator() == selection.NotEquals {
			term = r.Key() + " notin (" + r.ValuesUnsorted()[0] + ")"
		}
		terms = append(terms, term)
	}
	return metav1.ParseToLabelSelector(strings.Join(terms, ","))
}

// store creates a Silence, or updates the one that the same command has created.
func store(ctx context.Context, c client.Client, s *fettlev1alpha1.Silence, existing []fettlev1alpha1.Silence) error {
	for i := range existing {
		renewed := existing[i].DeepCopy()
		renewed.Spec.Expires = s.Spec.Expires
		renewed.Spec.Author = s.Spec.Author
		renewed.Spec.Comment = s.Spec.Comment
		if renewed.GenerateName != "" && equality.Semantic.DeepEqual(renewed.Spec, s.Spec) {
			*s = *renewed
			return c.Update(ctx, s)
		}
	}
	return c.Create(ctx, s)
}
