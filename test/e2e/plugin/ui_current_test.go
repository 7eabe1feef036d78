package plugin

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/test/browser"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/relay"
	"github.com/fettle-dev/fettle/test/tier"
)

// record notes each value that a JavaScript expression has from now on. The result returns those since its last call.
func record(p *browser.Page, expression string) func() []string {
	browser.Eval[bool](p, `window.seen = [], new MutationObserver(() => {
		const value = `+expression+`;
		if (seen.at(-1) !== value) seen.push(value);
	}).observe(document.body, { subtree: true, childList: true, characterData: true, attributes: true }), true`)
	return func() []string { return browser.Eval[[]string](p, `seen.splice(0)`) }
}

func TestSafeToSwitchOffNeedsCurrentEvidence(t *testing.T) {
	t.Parallel()
	c := exclusive(t)
	must.NoError(t, c.Apply(t.Context(), "../../../deploy/plugin"))
	node := c.addNodes(t, "power", fleet.Options{Nodes: 1}).Name(0)
	hold := []string{"hold", c.addNodes(t, "held", fleet.Options{Nodes: 1}).Name(0), "--reason=cables", "--yes", "--wait"}
	c.outputOf(t, hold...)
	c.apply(t, `{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: power}, spec: {nodeName: `+node+`, reason: smoke, steps: [{quarantine: {}}]}}`)
	technician := c.userWith(t, "fettle-technician")
	run := func(args ...string) result { return finish(t, command(t, technician, args...)) }
	recipe := manual.Commands(t, "docs/guides/technician.md", "3. Switch the node off")[0]
	wait := strings.Fields(strings.NewReplacer("kubectl fettle ", "", "gpu-17", node).Replace(recipe))
	expectCode(t, run(wait...), 0, "Safe to switch off:  yes")
	link, ui := startUIProcess(t, technician)
	p := browser.Open(t, link.String()+"&view=tickets&node="+node)
	p.AwaitCount(".power.yes", 1)
	printed := func() string {
		return browser.Eval[string](p, `dispatchEvent(new Event('beforeprint')), paper = sheet.innerText, dispatchEvent(new Event('afterprint')), paper`)
	}

	must.NoError(t, ui.Signal(syscall.SIGSTOP))
	p.AwaitCount(".power.unknown", 1)
	contains(t, printed(), "Not known to be safe", "out of date")
	must.NoError(t, ui.Signal(syscall.SIGCONT))
	p.AwaitCount(".power.yes", 1)

	c.controller.Stop(time.Minute)
	job := &corev1.Pod{
		Namespace: "default", Name: "job",
		Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "main", Image: "example.com/job"}}},
	}
	c.mustKubectl(t, "create", "serviceaccount", "default")
	c.createRunning(t, job)
	const cause = "no controller is active"
	expectCode(t, run("ticket", node), 0, "Safe to switch off:  unknown", cause)
	inOrder(t, run("ticket").Stdout, node, "unknown")
	inOrder(t, run("repairs", "list").Stdout, "SAFE TO SWITCH OFF", node, "unknown")
	expectCode(t, run("ticket", "-l", poolLabel+"=power", "--wait", "--timeout=1ms"), session.ExitTimeout, cause)
	expectCode(t, run(append(hold, "--timeout=1ms")...), session.ExitTimeout, cause)
	p.AwaitText(".power.unknown", cause)
	contains(t, printed(), "Not known to be safe", cause)

	answers := record(p, `document.querySelector('.power').className`)
	must.NoError(t, c.startController())
	p.AwaitText(".power.no", "default/job")
	if got := answers(); slices.Contains(got, "power yes") {
		t.Errorf("while the controller started, the page showed %q", got)
	}
	must.NoError(t, c.Client.Delete(t.Context(), job, client.GracePeriodSeconds(0)))
	expectCode(t, run(wait...), 0, "Safe to switch off:  yes")
	p.AwaitCount(".power.yes", 1)
	expectCode(t, run(hold...), 0, "drained")
}

// The simulated tests of package ui check how soon the page changes. This one logs it.
func TestPageIsLiveOnlyWhileItIsCurrent(t *testing.T) {
	t.Parallel()
	c := exclusive(t)
	must.NoError(t, c.Apply(t.Context(), "../../../deploy/plugin"))
	c.controller.Kill() // the page must keep its alarm
	viewer := c.userWith(t, "fettle-viewer")
	nodes := 0
	addNode := func() {
		nodes++
		must.NoError(t, c.Client.Create(t.Context(), &corev1.Node{GenerateName: "node-"}))
	}
	addNode()
	path := relay.ForTest(t, strings.TrimPrefix(c.Config().Host, "https://"))
	link, ui := startUIProcess(t, viewer, "--server", "https://"+path.Address())
	p := browser.Open(t, link.String())
	p.AwaitText("#attention", "no controller is active")
	states := record(p, `[connection.textContent, map.querySelectorAll('[role=option]').length, notices.textContent].join(' ')`)

	// disturb checks that the page is out of date after begin, and is not live again before it has the nodes that were added.
	disturb := func(what string, begin, end func()) {
		t.Helper()
		p.AwaitCount("body.live", 1)
		began := time.Now()
		begin()
		p.AwaitCount("body.live", 0)
		t.Logf("%s: out of date after %.1f s", what, time.Since(began).Seconds())
		contains(t, p.Text("#attention"), "no controller is active")
		before := states()
		end()
		began = time.Now()
		p.AwaitCount("#map [role=option]", nodes)
		p.AwaitCount("body.live", 1)
		t.Logf("%s: live after %.1f s", what, time.Since(began).Seconds())
		after := states()
		for i, state := range slices.Concat(before, after) {
			isOld := i >= len(before) && strings.HasPrefix(state, "Live ") && state != fmt.Sprintf("Live %d ", nodes)
			if isOld || strings.Contains(state, " 0 ") || strings.Contains(state, "may not") {
				t.Errorf("%s: the page showed %q, then %q", what, before, after)
				return
			}
		}
	}
	start := func() { must.NoError(t, c.StartAPIServer(t.Context())) }
	disturb("a stopped API server", c.StopAPIServer, func() {
		time.Sleep(tier.Scale(0, 25*time.Second))
		path.Cut(true) // until the cluster has changed
		start()
		addNode()
		path.Cut(false)
	})
	disturb("an API server that starts", c.StopAPIServer, start)
	disturb("a frozen API server", func() { c.SignalAPIServer(syscall.SIGSTOP) }, func() { c.SignalAPIServer(syscall.SIGCONT) })
	disturb("a frozen etcd", func() { c.SignalEtcd(syscall.SIGSTOP) }, func() { c.SignalEtcd(syscall.SIGCONT) })
	disturb("a frozen command", func() { must.NoError(t, ui.Signal(syscall.SIGSTOP)) }, func() {
		addNode()
		must.NoError(t, ui.Signal(syscall.SIGCONT))
	})
	disturb("a tab in the background", p.Hide, func() {
		addNode()
		other := browser.Open(t, link.String())
		other.AwaitCount("#map [role=option]", nodes) // the command has the node
		p.Show()
	})
}
