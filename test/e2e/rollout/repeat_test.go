package rollout

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestWhatIsRepeated follows one package through a typo, a recreation of its NodeWright and a foreign reboot.
func TestWhatIsRepeated(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	// The test counts the attempts that manual retries cause, so there are no automatic ones.
	f := newFleet(t, stack.Options{Nodes: []string{"one"}, AgentConfig: "work: {reapplyOnReboot: true, defaults: {retries: 0}}\n"})
	ctx := t.Context()
	restart := nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{witness}}
	takeSteps := func() []string { return strings.Fields(f.run(t, "one", "touch "+ran+"; cat "+ran+"; rm "+ran)) }
	retry := func(name string, currentConfig bool) {
		must.NoError(t, f.Client.Create(ctx, &fettlev1alpha1.Operation{
			Name: name,
			Spec: fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionRetry, NodeWright: "typo", Package: "scripts", CurrentConfig: currentConfig},
		}))
	}

	f.roll(t, "typo", restart, map[string]string{"apply.sh": "ture"})
	await.For(t, "apply to fail", f.shows("get nodewright typo", "erroring"))
	_, err := f.ControlPlane.Kubectl(ctx, "patch", "nodewright", "typo", "--type=merge", `--patch={"spec":{"packages":{"scripts":{"configMap":{"apply.sh":"true"}}}}}`)
	must.NoError(t, err)
	await.For(t, "the status to name the fix", f.shows("get nodewright typo -o jsonpath={.status.conditions}", "currentConfig: true"))
	retry("old", false)
	await.For(t, "the Operation to name the fix", f.shows("get operation old", "Done", "currentConfig: true"))
	await.For(t, "the old script to fail again", func(ctx context.Context) error {
		if f.run(t, "one", "cat "+ran) != "apply\napply" {
			return errors.New("apply has not run twice")
		}
		return f.shows("get hostwork one", "erroring")(ctx)
	})
	takeSteps()
	retry("new", true)
	await.For(t, "the corrected script to succeed", f.complete("typo"))
	f.assertRanOnce(t, "one")
	// A NodeWright is complete before the record of its halt is cleared, and a successor would inherit that halt. Only the
	// configuration with the typo stays halted.
	await.For(t, "the halt to be forgotten", func(ctx context.Context) error {
		var all corev1.ConfigMapList
		err := f.Client.List(ctx, &all)
		for _, c := range all.Items {
			if record := c.Data["failures.json"]; strings.Contains(record, `"batches"`) || strings.Contains(record, `"halting"`) {
				return errors.New("the failures are still recorded: " + record)
			}
		}
		return err
	})

	must.NoError(t, f.Client.Delete(ctx, &nodewrightv1alpha1.NodeWright{Name: "typo"}))
	await.For(t, "the deletion", func(ctx context.Context) error {
		if _, err := f.nodeWright(ctx, "typo"); !apierrors.IsNotFound(err) {
			return errors.Join(errors.New("the NodeWright still exists"), err)
		}
		return nil
	})
	nodes := f.watchNodes(t)
	f.roll(t, "typo", restart, map[string]string{"apply.sh": "true"})
	await.For(t, "the recreated NodeWright to be complete", f.complete("typo"))
	nodes.mu.Lock()
	cordoned := slices.Clone(nodes.order)
	nodes.mu.Unlock()
	if got := takeSteps(); len(got) > 0 || len(cordoned) > 0 {
		t.Errorf("the recreated NodeWright ran %q and cordoned %q", got, cordoned)
	}

	machine := f.Node("one").Machine
	_, err = machine.Reboot(ctx)
	must.NoError(t, err)
	await.For(t, "the package to be applied again", func(ctx context.Context) error {
		if _, err := machine.Exec(ctx, "grep", "-q", "post_interrupt_check", ran); err != nil {
			return err
		}
		return f.complete("typo")(ctx)
	})
	f.assertRanOnce(t, "one")
}
