package rollout

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/e2e/stack"
)

// TestWhatIsRepeated follows one package through a typo, a recreation of its NodeWright and a foreign reboot.
func TestWhatIsRepeated(t *testing.T) {
	t.Parallel()
	// The test counts the attempts that manual retries cause, so there are no automatic ones.
	f := newFleet(t, stack.Options{Nodes: []string{"one"}, AgentConfig: "work: {reapplyOnReboot: true, defaults: {retries: 0}}\n"})
	ctx := t.Context()
	restart := nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{witness}}
	takeSteps := func() []string { return strings.Fields(f.run(t, "one", "touch "+ran+"; cat "+ran+"; rm "+ran)) }
	retry := func(name string, currentConfig bool) {
		must(t, f.Client.Create(ctx, &fettlev1alpha1.Operation{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec:       fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionRetry, NodeWright: "typo", Package: "scripts", CurrentConfig: currentConfig},
		}))
	}

	f.roll(t, "typo", restart, map[string]string{"apply.sh": "ture"})
	must(t, stack.Await(ctx, "apply to fail", f.shows("get nodewright typo", "erroring")))
	_, err := f.ControlPlane.Kubectl(ctx, "patch", "nodewright", "typo", "--type=merge", `--patch={"spec":{"packages":{"scripts":{"configMap":{"apply.sh":"true"}}}}}`)
	must(t, err)
	must(t, stack.Await(ctx, "the status to name the fix", f.shows("get nodewright typo -o jsonpath={.status.conditions}", "currentConfig: true")))
	retry("old", false)
	must(t, stack.Await(ctx, "the Operation to name the fix", f.shows("get operation old", "Done", "currentConfig: true")))
	must(t, stack.Await(ctx, "the old script to fail again", func(ctx context.Context) error {
		if f.run(t, "one", "cat "+ran) != "apply\napply" {
			return errors.New("apply has not run twice")
		}
		return f.shows("get hostwork one", "erroring")(ctx)
	}))
	takeSteps()
	retry("new", true)
	must(t, stack.Await(ctx, "the corrected script to succeed", f.complete("typo")))
	f.assertRanOnce(t, "one")

	must(t, f.Client.Delete(ctx, &nodewrightv1alpha1.NodeWright{ObjectMeta: metav1.ObjectMeta{Name: "typo"}}))
	must(t, stack.Await(ctx, "the deletion", func(ctx context.Context) error {
		if _, err := f.nodeWright(ctx, "typo"); !apierrors.IsNotFound(err) {
			return errors.Join(errors.New("the NodeWright still exists"), err)
		}
		return nil
	}))
	nodes := f.watchNodes(t)
	f.roll(t, "typo", restart, map[string]string{"apply.sh": "true"})
	must(t, stack.Await(ctx, "the recreated NodeWright to be complete", f.complete("typo")))
	nodes.mu.Lock()
	cordoned := slices.Clone(nodes.order)
	nodes.mu.Unlock()
	if got := takeSteps(); len(got) > 0 || len(cordoned) > 0 {
		t.Errorf("the recreated NodeWright ran %q and cordoned %q", got, cordoned)
	}

	machine := f.Node("one").Machine
	_, err = machine.Reboot(ctx)
	must(t, err)
	must(t, stack.Await(ctx, "the package to be applied again", func(ctx context.Context) error {
		if _, err := machine.Exec(ctx, "grep", "-q", "post_interrupt_check", ran); err != nil {
			return err
		}
		return f.complete("typo")(ctx)
	}))
	f.assertRanOnce(t, "one")
}
