package operate

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// Switch is an annotation or label that has an effect with the value "true". The key of the Skyhook API group has the same.
type Switch struct {
	// Field is "annotations" or "labels".
	Field          string
	Key, LegacyKey string
}

// Set turns the switch of an object on or off, and updates the object. Off removes both keys.
func (w Switch) Set(ctx context.Context, s *session.Session, c client.Client, object client.Object, on bool) error {
	values := map[string]any{w.Key: nil, w.LegacyKey: nil}
	if on {
		values = map[string]any{w.Key: "true"}
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{w.Field: values}})
	if err != nil {
		return err
	}
	if s.DryRun {
		c = client.NewDryRunClient(c)
	}
	if err := c.Patch(ctx, object, client.RawPatch(types.MergePatchType, patch), FieldOwner); err != nil {
		return fmt.Errorf("change the %s of %s: %w", w.Field, object.GetName(), err)
	}
	return nil
}

// Switched is the output of a command that sets a Switch.
type Switched struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// State is the result, such as "paused".
	State string `json:"state"`
	// Changed is false if the object was in that state before.
	Changed bool `json:"changed"`
	DryRun  bool `json:"dryRun,omitempty"`
}

func (r Switched) String() string {
	text := fmt.Sprintf("%s %q %s", r.Kind, r.Name, r.State)
	switch {
	case !r.Changed:
		return text + " (no change)"
	case r.DryRun:
		return text + " (dry run)"
	}
	return text
}

// switchVerb is a command that sets an annotation of a NodeWright.
type switchVerb struct {
	verb, state, short string
	// effect is added to the question.
	effect string
	key    Switch
	isOn   func(annotations map[string]string) bool
	on     bool
}

var (
	pauseSwitch   = Switch{"annotations", nodewrightv1alpha1.PauseAnnotation, nodewrightv1alpha1.LegacyPauseAnnotation}
	disableSwitch = Switch{"annotations", nodewrightv1alpha1.DisableAnnotation, nodewrightv1alpha1.LegacyDisableAnnotation}

	pause = switchVerb{
		verb: "pause", state: "paused", short: "Start no new work of a NodeWright, or of later ones on its nodes",
		effect: "Running stages finish, cordons stay, and later NodeWrights wait on its nodes.", key: pauseSwitch, isOn: nodewrightv1alpha1.IsPaused, on: true,
	}
	resume = switchVerb{
		verb: "resume", state: "resumed", short: "Continue a paused NodeWright",
		effect: "Its remaining work starts, including drains and reboots.", key: pauseSwitch, isOn: nodewrightv1alpha1.IsPaused,
	}
	disable = switchVerb{
		verb: "disable", state: "disabled", short: "Skip a NodeWright, so that later ones continue",
		effect: "Running stages finish, cordons stay, and later NodeWrights continue.", key: disableSwitch, isOn: nodewrightv1alpha1.IsDisabled, on: true,
	}
	enable = switchVerb{
		verb: "enable", state: "enabled", short: "Continue a disabled NodeWright",
		effect: "Its remaining work starts, including drains and reboots.", key: disableSwitch, isOn: nodewrightv1alpha1.IsDisabled,
	}
)

// SwitchCommands returns the commands pause, resume, disable and enable.
func SwitchCommands(s *session.Session) []*cobra.Command {
	return []*cobra.Command{pause.commandWithAll(s), resume.commandWithAll(s), disable.command(s), enable.command(s)}
}

func (v switchVerb) command(s *session.Session) *cobra.Command {
	action := "removes the annotation " + v.key.Key
	if v.on {
		action = "sets the annotation " + v.key.Key + "=true"
	}
	return &cobra.Command{
		Use: v.verb + " NAME", Short: v.short, Long: fmt.Sprintf("%s.\n\n%s\nThe command %s.", v.short, v.effect, action),
		Example: "  kubectl fettle " + v.verb + " gpu-tuning",
		Args:    cobra.ExactArgs(1), ValidArgsFunction: session.Positional(s.CompleteNodeWrights),
		RunE: func(cmd *cobra.Command, args []string) error { return v.run(cmd.Context(), s, args[0]) },
	}
}

func (v switchVerb) run(ctx context.Context, s *session.Session, name string) error {
	c, nw, err := GetNodeWright(ctx, s, name)
	if err != nil {
		return err
	}
	result := Switched{Kind: "NodeWright", Name: nw.Name, State: v.state, Changed: v.isOn(nw.Annotations) != v.on, DryRun: s.DryRun}
	warnOfPendingRollback(s, nw)
	if result.Changed {
		if err := s.Confirm(fmt.Sprintf("This will %s NodeWright %s. %s", v.verb, nw.Name, v.effect)); err != nil {
			return err
		}
		patched := &nodewrightv1alpha1.NodeWright{}
		patched.Name = nw.Name
		if err := v.key.Set(ctx, s, c, patched, v.on); err != nil {
			return err
		}
		nw = patched
	}
	if !v.on {
		WarnIfStopped(s, nw)
		WarnIfFleetPaused(ctx, s, c)
		if IsHalted(nw) {
			s.Warnf("the rollout has halted; fix the cause, then run: %s", s.Hints().Plugin("retry", nw.Name))
		}
	}
	return s.Print(result, func() { fmt.Fprintln(s.Out, result) })
}
