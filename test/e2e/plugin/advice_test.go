package plugin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/roles"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// TestAdviceNamesTheRoleThatACommandNeeds runs commands with the role that advice names for them, and with the one below it.
func TestAdviceNamesTheRoleThatACommandNeeds(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "advice"
	must.NoError(t, c.Apply(t.Context(), "../../../deploy/plugin"))
	c.mustKubectl(t, "create", "rolebinding", pool, "--namespace=fettle-system", "--role="+roles.Operator, "--user="+pool+roles.Operator)
	ascending := []string{roles.Technician, roles.Viewer, roles.OnCall, roles.Operator}
	kubeconfigs := map[string]string{}
	for _, role := range ascending {
		c.mustKubectl(t, "create", "clusterrolebinding", pool+role, "--clusterrole="+role, "--user="+pool+role)
		var err error
		kubeconfigs[role], err = c.KubeconfigFor(pool + role)
		must.NoError(t, err)
	}
	nodes := c.addNodes(t, pool, fleet.Options{Nodes: 1, GPUs: 2})
	node := nodes.Name(0)
	for _, budget := range []string{"1", "2"} { // two revisions
		c.apply(t, tuningOn(pool, "interruptionBudget: {count: "+budget+"}"))
		c.outputOf(t, "wait", "nodewright/"+pool)
	}
	words := func(line string) []string {
		return strings.Fields(strings.NewReplacer("NODE", node, "NAME", pool).Replace(line))
	}
	runAs := func(role, line string) result { return finish(t, command(t, kubeconfigs[role], words(line)...)) }
	isDenied := func(r result) bool { return r.Code == 1 && strings.Contains(r.Stderr, "permission") }

	check := func(line string) {
		need, _ := roles.OfPlugin(words(line)...)
		if at := slices.Index(ascending, need.Role); at > 0 {
			if r := runAs(ascending[at-1], line); !isDenied(r) {
				t.Errorf("%s needs no more than %s: %s", line, ascending[at-1], r)
			}
		}
		if r := runAs(need.Role, line); r.Code != 0 && (line != "status" || r.Code != 2) { // other tests break nodes
			t.Errorf("%s with %s: %s", line, need.Role, r)
		}
	}
	for _, line := range []string{
		"ticket NODE", "repairs list", "silence list", "version", "status", "why NODE", "hosts", "wait NODE", "faults", "history NODE",
		"rollout status NAME", "rollout history NAME", "node status NODE", "join NODE",
		"hold NODE --reason=r --wait --timeout=1m -y", "release NODE --wait --timeout=1m -y", "hold NODE --reason=r --wait --timeout=1m -y", "cancel NODE --wait --timeout=1m -y",
		"reboot NODE --reason=r --wait --timeout=1m -y", "silence NODE FanFailed --for=1h --comment=r -y", "pause --all --reason=r --dry-run",
		"pause NAME -y", "resume NAME -y", "node ignore NODE -y", "node unignore NODE -y",
		"package rerun tuning --nodewright NAME --node NODE -y", "rollback NAME -y",
	} {
		check(line)
	}
	c.addAgentPod(t, node, "started\n") // after the drains, which would wait for it
	check("logs NODE tuning")

	must.NoError(t, nodes.SetCheck(t.Context(), 0, fleet.Failure("gpu-devices", "GPULost", fleet.GPUAddress(1))))
	const onCall = "# needs the role " + roles.OnCall
	await.For(t, "why names the role to a viewer", func(context.Context) error {
		if r := runAs(roles.Viewer, "why NODE -o wide"); !strings.Contains(r.Stdout, onCall) {
			return errors.New(r.String())
		}
		return nil
	})
	expectCode(t, runAs(roles.Operator, "ticket NODE"), 0, onCall)
	expectCode(t, runAs(roles.Technician, "ticket nowhere"), 1, "# needs the role "+roles.Viewer)
	for role, line := range map[string]string{roles.Operator: "why NODE -o wide", roles.Viewer: "why NODE -o json", roles.Technician: "ticket NODE -o json"} {
		if r := runAs(role, line); r.Code != 0 || strings.Contains(r.Stdout, "needs the role") {
			t.Errorf("%s with %s: %s", line, role, r)
		}
	}
}
