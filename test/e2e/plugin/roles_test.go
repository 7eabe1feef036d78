package plugin

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// TestRolesOfTheChart runs the plugin as users who have only the chart's roles. It reads the audit log, because some commands
// continue without a permission.
func TestRolesOfTheChart(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool, viewer, operator = "roles", "roles-viewer", "roles-operator"
	must.NoError(t, c.Apply(t.Context(), "../../../deploy/plugin"))
	for _, binding := range []string{
		"clusterrolebinding roles-viewer --clusterrole=fettle-viewer --user=" + viewer,
		"clusterrolebinding roles-operator --clusterrole=fettle-operator --user=" + operator,
		"rolebinding roles-operator --namespace=fettle-system --role=fettle-operator --user=" + operator,
	} {
		_, err := c.Kubectl(t.Context(), strings.Fields("create "+binding)...)
		must.NoError(t, err)
	}
	nodes := c.addNodes(t, pool, fleet.Options{Nodes: 1})
	node := nodes.Name(0)
	for _, count := range []int{1, 2} { // two revisions
		c.apply(t, tuningOn(pool, fmt.Sprintf("interruptionBudget: {count: %d}", count)))
		c.outputOf(t, "wait", "nodewright/"+pool)
	}
	c.addAgentPod(t, node, "started\n") // after the rollout, whose drain would evict it
	manifest := filepath.Join(t.TempDir(), "tuning.yaml")
	must.NoError(t, os.WriteFile(manifest, []byte(strings.Replace(tuningOn(pool, ""), "1.0.0", "2.0.0", 1)), 0o600))
	kubeconfigs := map[string]string{}
	for _, user := range []string{viewer, operator} {
		var err error
		kubeconfigs[user], err = c.KubeconfigFor(user)
		must.NoError(t, err)
	}
	runAs := func(user, line string) result {
		line = strings.NewReplacer("NODE", node, "NAME", pool, "FILE", manifest).Replace(line)
		return finish(t, command(t, kubeconfigs[user], strings.Fields(line)...))
	}
	mark, err := c.Mark()
	must.NoError(t, err)
	requests := func(user string) controlplane.Requests {
		all, err := c.RequestsSince(mark)
		must.NoError(t, err)
		return all.By(user)
	}

	for _, line := range []string{
		"status", "version", "hosts", "why NODE", "why nodewright/NAME", "wait NODE nodewright/NAME", "rollout status NAME --watch", "rollout history NAME",
		"plan -f FILE", "node status NODE", "package status tuning --nodewright NAME", "repairs list", "faults", "history NODE", "ticket", "ticket NODE",
	} {
		if r := runAs(viewer, line); r.Code != 0 && (line != "status" || r.Code != 2) { // other tests break nodes
			t.Errorf("%s as a viewer: %s", line, r)
		}
	}
	openNodePage(t, kubeconfigs[viewer], node)
	await.For(t, "the page watches the node's events and pods", func(context.Context) error {
		for _, resource := range []string{"events", "pods"} {
			if !slices.ContainsFunc(requests(viewer), func(r controlplane.Request) bool { return r.Resource == resource && r.Verb == "watch" }) {
				return errors.New(requests(viewer).String())
			}
		}
		return nil
	})
	expectNoDenials := func(user string) {
		if denied := requests(user).Where(func(r controlplane.Request) bool { return r.Code == http.StatusForbidden }); len(denied) > 0 {
			t.Errorf("denied for %s:\n%s", user, denied)
		}
	}
	expectNoDenials(viewer)
	for _, line := range []string{"pause NAME -y", "node ignore NODE -y", "reset NAME -y", "join NODE", "logs NODE tuning", "reboot NODE --reason=r -y"} {
		if r := runAs(viewer, line); r.Code != 1 || !strings.Contains(r.Stderr, "permission") {
			t.Errorf("%s as a viewer: %s", line, r)
		}
	}

	must.NoError(t, nodes.SetCheck(t.Context(), 0, fleet.Failure("kernel-log", "HardwareError")))
	must.NoError(t, nodes.ClearCheck(t.Context(), 0, "kernel-log"))
	expectCode(t, runAs(operator, "hold NODE --reason=r -y"), 0)
	expectCode(t, runAs(operator, "release NODE -y"), 0, "only the hold")
	expectCode(t, runAs(operator, "release NODE -y"), 0, "marked as repaired: HardwareError")
	for _, line := range []string{
		"logs NODE tuning", "support-bundle --file=-", "join NODE", "retry NAME -y", "pause NAME -y", "resume NAME -y",
		"node ignore NODE -y", "node unignore NODE -y", "rollback NAME -y", "package rerun tuning --nodewright NAME --node NODE -y",
		"hold NODE --reason=r -y", "release NODE -y", "reboot NODE --reason=r -y", "cancel NODE -y", "repairs approve NODE -y",
	} {
		if r := runAs(operator, line); r.Code != 0 {
			t.Errorf("%s as an operator: exit code %d\n%s", line, r.Code, r.Stderr)
		}
	}
	expectNoDenials(operator)
	for _, request := range []string{
		"get secrets --namespace=fettle-system", "create pods --subresource=exec --namespace=default", "delete nodes",
		"create serviceaccounts/controller --subresource=token --namespace=fettle-system",
	} {
		if out, _ := c.Kubectl(t.Context(), strings.Fields("auth can-i "+request+" --as="+operator)...); strings.TrimSpace(out) != "no" {
			t.Errorf("can an operator %s? %s", request, out)
		}
	}
}

// openNodePage starts the web view and streams the details of a node until the test ends.
func openNodePage(t *testing.T, kubeconfig, node string) {
	t.Helper()
	cmd := command(t, kubeconfig, "ui")
	out, err := cmd.StdoutPipe()
	must.NoError(t, err)
	must.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context kills it
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if address, token, found := strings.Cut(lines.Text(), "#token="); found {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address+"api/node?name="+node, nil)
			must.NoError(t, err)
			request.Header.Set("Authorization", "Bearer "+token)
			response, err := http.DefaultClient.Do(request) //nolint:bodyclose // the cleanup closes it
			must.NoError(t, err)
			t.Cleanup(func() { response.Body.Close() })
			return
		}
	}
	t.Fatal("the web view printed no link")
}
