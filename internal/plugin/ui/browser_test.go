package ui

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/browser"
	"github.com/fettle-dev/fettle/test/tier"
)

// tabTo presses Tab until the focused element matches the selector. It fails if that takes many presses.
func tabTo(t *testing.T, p *browser.Page, selector string) {
	t.Helper()
	for range 30 {
		if p.Press(kb.Tab); p.Count(selector+":focus-visible") == 1 {
			return
		}
	}
	t.Fatalf("Tab does not reach %s", selector)
}

// cursor returns the name of the cell that assistive technology sees as the active one.
func cursor(p *browser.Page) string {
	return browser.Eval[string](p, `document.getElementById(document.activeElement.getAttribute('aria-activedescendant'))?.dataset.name ?? ''`)
}

func TestLargeFleetByKeyboard(t *testing.T) {
	tier.Integration(t)
	s := busyDay()
	web := serve(t, s)
	p := browser.Open(t, web.link())
	p.AllowClipboard()
	p.AwaitCount("#map [role=option]", 5000)
	p.AwaitText("#map .title", "zone-a3 of 1,250", "zone-b38 of 1,250")
	p.AwaitText("#rollouts", "gpu-driver", "training", "#632", "#100/48", "kubectl fettle pause gpu-driver --context=simulated")
	await.That(t, "all nodes fit the window", func() bool { return browser.Eval[bool](p, `map.scrollHeight <= map.clientHeight`) })

	tabTo(t, p, "#map")
	columns := browser.Eval[int](p, `getComputedStyle(map.querySelector('.cells')).gridTemplateColumns.split(' ').length`)
	for _, step := range []struct {
		key  string
		want int
	}{
		{kb.ArrowRight, 1}, {kb.ArrowDown, columns + 1}, {kb.ArrowLeft, columns}, {kb.ArrowUp, 0}, {kb.ArrowUp, 0}, {kb.End, 4999},
		{"n", 212}, {"n", 540}, {kb.Home, 0}, {"p", 4760}, {kb.PageUp, 2500}, {kb.PageUp, 1250}, {kb.PageDown, 2500}, {kb.PageUp, 1250}, {"n", 1650},
	} {
		p.Press(step.key)
		equal(t, fmt.Sprintf("the cursor after %q", step.key), cursor(p), nodeName(step.want))
	}
	p.AwaitText("#readout", "gpu-1650", "Unhealthy, InterfaceDown, takes no pods")

	p.Press(kb.Enter)
	p.AwaitText("#node", "gpu-1650 takes no new pods", "ib0 has no carrier", "1 fatal, 40 ok", "fettle.dev/Healthy became False")
	tabTo(t, p, "#node [data-copy]")
	command := p.Text(".command:focus-within code")

	// An update changes only its own cell, and keeps the focus.
	browser.Eval[bool](p, `window.touched = new Set(), new MutationObserver((all) => all.forEach((m) => m.target.closest?.('.cells') && touched.add(m.target)))
		.observe(map, {subtree: true, childList: true, attributes: true}), true`)
	s.failCheck(7, linkDown)
	web.show(s)
	web.own.publish(nodeObjects{events: []corev1.Event{{InvolvedObject: corev1.ObjectReference{Kind: "Node"}, Reason: "JustNow", LastTimestamp: ago(0)}}})
	p.AwaitCount("#map .Unhealthy", 38)
	p.AwaitText("#node", "JustNow")
	equal(t, "changed cells", browser.Eval[[]string](p, `[...touched].map((e) => e.dataset.name ?? e.className)`), []string{"gpu-0007"})
	p.Press(kb.Enter)
	p.AwaitText("#toast", "Copied")
	if copied := browser.Eval[string](p, `navigator.clipboard.readText()`); copied != command || !strings.HasPrefix(copied, "kubectl ") {
		t.Errorf("copied %q, want %q", copied, command)
	}
	p.Press(kb.Escape)
	equal(t, "the cursor after closing the node", cursor(p), "gpu-1650")

	tabTo(t, p, "#attention [data-verdict]")
	p.Press(kb.Enter)
	p.AwaitText("#shown", "38 of 5,000")
	p.Press(kb.Escape, "/", "gpu-4402", kb.Enter)
	p.AwaitText("#node", "Silent", "Last report")
	p.Press(kb.Escape, kb.Escape)
	tabTo(t, p, "#group")
	p.Press(kb.ArrowUp)
	p.AwaitCount("#map [role=group]", 100)
	tabTo(t, p, "[data-state=Degraded]")
	p.Press(" ")
	p.AwaitCount("#map [role=option]", 8)

	p.Do(chromedp.Reload())
	p.AwaitText("#map .title", "rack-4", "rack-95")
	equal(t, "cells after a reload", p.Count("#map [role=option]"), 8)
}

// allVerdicts returns one node for each verdict, in the order of fleet.Verdicts, and a halted rollout.
func allVerdicts() *simulation {
	s := simulate(len(fleet.Verdicts))
	s.repair(0, fettlev1alpha1.MaintenanceQuarantined)
	s.failCheck(1, linkDown)
	s.silence(2)
	s.Nodes[3].Status.Conditions = nil
	s.repair(8, fettlev1alpha1.MaintenanceWorking)
	s.rollOut("driver", 9, 1)
	s.haltRollout("tuning", 4)
	s.taint(5)
	s.Hosts[6].Status = fettlev1alpha1.HostStatus{}
	s.failCheck(7, badClock)
	s.Nodes[10].Spec.Unschedulable = true
	return s
}

// lowContrast lists the symbols and texts whose contrast is below the minimum of WCAG 2 AA.
const lowContrast = `(() => {
	const luminance = (color) => color.match(/[\d.]+/g).slice(0, 3).map((v) => v / 255)
		.map((v) => (v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4)).reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0.05);
	const ratio = (a, b) => Math.max(luminance(a) / luminance(b), luminance(b) / luminance(a));
	const behind = (e) => (getComputedStyle(e).backgroundColor === 'rgba(0, 0, 0, 0)' ? behind(e.parentElement) : getComputedStyle(e).backgroundColor);
	const texts = [...document.body.querySelectorAll('*')].filter((e) => e.checkVisibility() && [...e.childNodes].some((n) => n.data?.trim()));
	return [
		...[...document.querySelectorAll('.mark:not(.Healthy, .silenced, .planned)')].filter((e) => ratio(getComputedStyle(e, '::after').backgroundColor, behind(e)) < 3).map((e) => e.className),
		...texts.filter((e) => ratio(getComputedStyle(e).color, behind(e)) < 4.5).map((e) => e.textContent),
	];
})()`

func TestPageDoesNotRelyOnColor(t *testing.T) {
	p := browser.Open(t, serve(t, allVerdicts()).link())
	p.AwaitText("#rollouts", "Halted", "kubectl fettle retry tuning --context=simulated", "kubectl fettle rollback tuning --context=simulated")
	shapes := map[string]fleet.Verdict{}
	for i, verdict := range fleet.Verdicts {
		cell := fmt.Sprintf(`document.querySelector('[data-name=%s]')`, nodeName(i))
		label := browser.Eval[string](p, cell+`.ariaLabel`)
		want := strings.ReplaceAll(string(verdict), "Held", "Tainted")
		if !strings.Contains(strings.ToLower(strings.ReplaceAll(label, " ", "")), strings.ToLower(want)) {
			t.Errorf("the cell for %s has the label %q", verdict, label)
		}
		shape := browser.Eval[string](p, `getComputedStyle(`+cell+`, '::after').clipPath`)
		if other, taken := shapes[shape]; taken {
			t.Errorf("%s has the shape of %s", verdict, other)
		}
		shapes[shape] = verdict
	}

	background := func() string { return browser.Eval[string](p, `getComputedStyle(document.body).backgroundColor`) }
	backgrounds := map[string]string{}
	for _, scheme := range []string{"light", "dark"} {
		p.Prefer("prefers-color-scheme", scheme)
		backgrounds[scheme] = background()
		equal(t, "low contrast in the "+scheme+" theme", browser.Eval[[]string](p, lowContrast), []string{})
	}
	p.Do(chromedp.Click("#theme"))
	if got := background(); got != backgrounds["light"] || got == backgrounds["dark"] {
		t.Errorf("the background is %s after choosing the light theme; the themes have %v", got, backgrounds)
	}
}

func TestTextFromTheClusterStaysText(t *testing.T) {
	const markup = `"'><img src=x onerror="window.ran=1"><script>window.ran=1</script><b id=injected>&amp;`
	hostile := markup + "\u202e\x1b[2J" + strings.Repeat("W", 600)
	shown := markup + `\u202e\u001b[2JWWW`
	s := simulate(3)
	s.failCheck(0, fettlev1alpha1.HostCheck{Check: hostile, Status: "fatal", Reason: hostile, Message: hostile, Subjects: []string{hostile}})
	s.Hosts[0].Status.Agent.Version, s.Policy.Status.Message = hostile, hostile
	s.Nodes[0].Labels[corev1.LabelTopologyZone], s.Nodes[1].Labels[corev1.LabelTopologyZone] = hostile, "__proto__"
	nw := s.rollOut("constructor", 0, 1)
	nw.Status.PackageList = hostile
	nw.Status.Conditions = []metav1.Condition{{Type: "DrainBlocked", Status: metav1.ConditionTrue, Reason: hostile, Message: hostile}}
	s.HostWorks[0].Status.Work[0].Reason, s.HostWorks[0].Status.Work[0].Packages[0].Name = hostile, hostile
	s.repair(0, fettlev1alpha1.MaintenanceWaiting).Spec.Reason = hostile
	s.repair(2, fettlev1alpha1.MaintenanceWorking).Spec.Reason = hostile
	s.Policy.Spec.Pause = &fettlev1alpha1.FleetPause{Reason: hostile}
	s.Hosts[0].Status.GPUTest = &fettlev1alpha1.HostGPUTest{Last: &fettlev1alpha1.GPUTestResult{Result: fettlev1alpha1.GPUNotTested, Time: ago(time.Hour), Message: hostile}}
	web := serve(t, s)
	web.own.publish(nodeObjects{eventsError: hostile, events: []corev1.Event{
		{InvolvedObject: corev1.ObjectReference{Kind: "Node"}, Reason: hostile, Message: hostile, LastTimestamp: ago(time.Minute)},
	}})

	p := browser.Open(t, web.link())
	intact := func(selectors ...string) {
		t.Helper()
		for _, selector := range selectors {
			p.AwaitText(selector, shown)
		}
		if p.Count("#injected, :is(main, #page) :is(img, script)") > 0 || browser.Eval[bool](p, `'ran' in window || /[\u202e\x1b]/.test(document.documentElement.outerHTML)`) {
			t.Error("text from the cluster has become markup or controls")
		}
		equal(t, "parts that scroll sideways", browser.Eval[[]string](p,
			`[...document.querySelectorAll('html, #map, aside')].filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.id || e.tagName)`), []string{})
	}
	intact("#notices", "#figures", "#map .title", "#attention", "#repairs", "#rollouts")
	p.Do(chromedp.Click("[data-name=gpu-0000]"))
	intact("#readout", ".summary", ".finding", "[data-key='What happens next']", "[data-key=Why]", "[data-key=Checks]", "[data-key=Timeline]", "[data-key=Conditions]")
	p.AwaitText("[data-key='What is wrong']", "GPU test", "NotTested at")

	s.quarantineGPU(1)
	s.Maintenances[2].Status.Evidence.FaultyParts[0].Serial = hostile
	web.show(s)
	for fragment, selector := range map[string]string{
		"view=planned": "#planned", "view=tickets": "#tickets", "view=tickets&node=gpu-0001": "#sheet", "view=history": "#top-parts",
	} {
		visit(p, fragment, selector)
		intact(selector)
	}
}

func TestPageShowsRepairs(t *testing.T) {
	s := simulate(20)
	web := serve(t, s)
	p := browser.Open(t, web.link())
	p.AwaitCount("[role=option]", 20)
	equal(t, "panels without repairs", p.Count("#repairs"), 0)

	s.repair(0, fettlev1alpha1.MaintenanceWorking)
	s.repair(1, fettlev1alpha1.MaintenanceQuarantined)
	for i := range maxMaintenances {
		s.repair(2+i, fettlev1alpha1.MaintenanceWaiting).Status.CloseTime = new(ago(time.Minute))
	}
	s.RepairPolicies[0].Status.Conditions = append(s.RepairPolicies[0].Status.Conditions,
		metav1.Condition{Type: fettlev1alpha1.RepairPolicyRuleHalted, Status: metav1.ConditionTrue, Message: "rule link has harmed 3 nodes"})
	s.Policy.Spec.Freezes = []fettlev1alpha1.Freeze{{Name: "audit", From: ago(time.Hour), Until: ago(-time.Hour)}}
	s.Hosts[1].Status.FaultsSince = new(ago(time.Hour))
	s.Silences = []fettlev1alpha1.Silence{{Spec: fettlev1alpha1.SilenceSpec{
		NodeName: nodeName(1), SilencedFault: fettlev1alpha1.SilencedFault{Reason: "FanFailed", Part: "FAN3", Expires: ago(-time.Hour)}, Author: "on-call", Comment: "<b>unused</b>",
	}}}
	web.show(s)
	p.AwaitText("#silences", "FanFailed on FAN3", "gpu-0001", "by on-call: <b>unused</b>", "silence end")
	p.AwaitText("#repairs", "gpu-nodes", "has harmed 3 nodes", "repairs resume gpu-nodes", "Quarantined (StepsFailed)", "safe to switch off", "Waiting (Approval)", "and 2 more", "Planned work: 10", "fettle ticket", "the freeze audit")
	p.AwaitText("#attention", "10 Maintenances", "StepsFailed")
	p.AwaitCount("[data-name=gpu-0000].Maintenance, [data-name=gpu-0001].Quarantined", 2)
	p.Do(chromedp.Click("#repairs [data-node=gpu-0001]"))
	p.AwaitText("#node", "kubectl fettle release gpu-0001", "is silenced until")
	p.AwaitText("[data-key=Timeline]", "Step reboot: NotVerified", "requested")
}

func TestPageShowsWhenItIsNotCurrent(t *testing.T) {
	s := simulate(2)
	web := serve(t, s)
	p := browser.Open(t, web.URL)
	p.AwaitText("#notices", "open the whole link")
	equal(t, "cells without the token", p.Count("[role=option]"), 0)

	browser.Eval[string](p, `location.hash = 'node=gpu-0001&token=`+testToken+`'`)
	p.AwaitText("#connection", "Live")
	p.AwaitText("#node", "Healthy")
	equal(t, "the address", browser.Eval[string](p, `location.hash + document.cookie`), "#node=gpu-0001")

	web.snapshots.publish(newSnapshot(&fleet.Objects{}, testHints, "cannot reach the cluster"))
	p.AwaitText("#notices", "out of date: cannot reach the cluster")
	p.AwaitText("main", "The cluster has no nodes", "This node does not exist")

	web.CloseClientConnections()
	web.show(s)
	p.AwaitText("#connection", "Live")
	p.AwaitCount("[role=option]", 2)

	web.stop()
	p.AwaitText("#connection", "Disconnected")
}

func TestSmallFleetLeavesThePageToThePanels(t *testing.T) {
	s := simulate(3)
	s.haltRollout("tuning", 0)
	p := browser.Open(t, serve(t, s).link())
	p.AwaitText("#figures > :first-child", "Rollout halted", "tuning")
	p.AwaitCount("[role=option]", 3)
	equal(t, "the map is a strip", browser.Eval[bool](p, `map.clientHeight < innerHeight / 5`), true)
	equal(t, "the panels are side by side", browser.Eval[bool](p, `attention.offsetTop === rollouts.offsetTop`), true)
	equal(t, "the rollout is on the screen", browser.Eval[bool](p, `rollouts.getBoundingClientRect().bottom <= innerHeight`), true)
}

func TestCopiedCommandHasNoNoteOfItsRole(t *testing.T) {
	p := openFleet(t, busyDay())
	p.AwaitText("body", "needs the role fettle-")
	browser.Eval[bool](p, `navigator.clipboard.writeText = async (text) => { window.copied = text; },
		document.querySelector('.command small + button').click(), true`)
	p.AwaitText("#toast", "Copied")
	if copied := browser.Eval[string](p, `copied`); !strings.HasPrefix(copied, "kubectl ") || strings.Contains(copied, "role") {
		t.Errorf("copied %q", copied)
	}
}
