package ui

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/browser"
)

const (
	laptopWidth  = 1440
	windowHeight = 900
)

func openFleet(t *testing.T, s *simulation) *browser.Page {
	t.Helper()
	p := browser.Open(t, serve(t, s).link())
	p.AwaitCount("#map [role=option]", len(s.Nodes))
	resize(p, laptopWidth)
	return p
}

func resize(p *browser.Page, width int64) {
	p.Do(chromedp.EmulateViewport(width, windowHeight))
	settle(p)
}

// settle waits for the map, which follows a new size one frame later.
func settle(p *browser.Page) {
	browser.Eval[bool](p, `(async () => { for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame); return true; })()`)
}

func openNode(p *browser.Page, name string) {
	browser.Eval[bool](p, fmt.Sprintf(`document.querySelector('[data-name=%q]').click(), true`, name))
	p.AwaitText("#node .summary", name)
	settle(p)
}

// textNodes is an expression for the rendered text nodes below root.
const textNodes = `[...root.querySelectorAll(':not(option, .unseen)')].filter((e) => e.checkVisibility())
	.flatMap((e) => [...e.childNodes]).filter((n) => n instanceof Text)`

// aboveTheFold is the text of the node's panel that is in the window.
const aboveTheFold = `((root) => ` + textNodes + `.filter((n) => {
	const range = new Range();
	range.selectNode(n);
	return range.getBoundingClientRect().bottom + scrollY <= innerHeight;
}).sort((a, b) => (a.compareDocumentPosition(b) & Node.DOCUMENT_POSITION_FOLLOWING ? -1 : 1)).map((n) => n.data).join(''))(node)`

// brokenWords lists the words that are on two lines. Names with hyphens count if they are much shorter than a line.
const brokenWords = `((root) => ` + textNodes + `.flatMap((n) => [...n.data.matchAll(/(?<!\S)\S{2,20}(?!\S)|[A-Za-z0-9]+/g)].filter((word) => {
	const range = new Range();
	range.setStart(n, word.index);
	range.setEnd(n, word.index + word[0].length);
	return new Set([...range.getClientRects()].map((r) => r.top)).size > 1;
}).map((word) => word[0])))(document.body)`

// clipped lists the elements whose content does not fit. Only the map and the column beside it may scroll, and not sideways.
const clipped = `[...document.querySelectorAll('html, #figures *, #map, .title b, .cell, aside, aside :not(.unseen)')].filter((e) => {
	const hides = getComputedStyle(e).overflowY !== 'visible' && !e.matches('#map, aside') || e.matches('.cell');
	return e.clientWidth > 0 && (e.scrollWidth > e.clientWidth + 1 || hides && e.scrollHeight > e.clientHeight + 1);
}).map((e) => e.id || e.className + ': ' + e.textContent.slice(0, 60))`

// nodeKinds are the nodes that an operator opens, and what their panels must show first, in order.
var nodeKinds = []struct {
	name   string
	change func(*simulation, int)
	want   []string
}{
	{"quarantined", (*simulation).quarantineGPU, []string{
		"RowRemapFailed", "H100", "slot 5", gpuSerial(0), "technician", "yes, safe to switch off", "replace the GPU", "fettle ticket", "fettle release",
	}},
	{"waits for its job", (*simulation).awaitJob, []string{"reboot", "pretrain-70b-worker-12", "InfiniBandPortLost", "ConnectX-7", "check the port's cable", "get pods"}},
	{"many long faults", (*simulation).failVerbosely, []string{"RowRemapFailed", gpuSerial(2), "GPULost", "replace the GPU", "fettle ticket", "--context=simulated"}},
	{"under repair", (*simulation).rebootForGPU, []string{"GPULost", gpuSerial(3), "reboot: in progress", "Nothing yet", "fettle wait"}},
	{"failed rollout", (*simulation).failRollout, []string{"WorkFailed", "exited with status 100", "fettle logs", "fettle rollback"}},
	{"silent", (*simulation).silence, []string{"AgentSilent", "stopped reporting", "journalctl"}},
	{"healthy", func(*simulation, int) {}, []string{"Nothing is wrong"}},
}

func (s *simulation) failRollout(i int) {
	s.haltRollout("tuning", i)
	s.NodeWrights[0].Spec.NodeSelectors.MatchLabels = s.Nodes[i].Labels
}

func (s *simulation) failVerbosely(i int) {
	check := remapFailed
	check.Message = strings.Repeat("NVRM: Xid (PCI:0000:9d:00): 64, GPU-5f2c1a9e-77b1-4c0d-9d3e-0a1b2c3d4e5f row remapping failed; ", 10)
	s.repairPart(i, check, "gpu-broken", fettlev1alpha1.MaintenanceQuarantined)
	health := s.Hosts[i].Status.Health
	health.Checks = append(health.Checks, gpuLost, linkDown, portLost, badClock)
}

// troubledFleet returns nodes and racks with long names. The first nodes are the nodeKinds.
func troubledFleet(nodes int) *simulation {
	s := gpuFleet(nodes, cloudName)
	for i := range s.Nodes {
		s.Nodes[i].Labels[rackLabel] += "-hall-b-row-12"
		if i < len(nodeKinds) {
			nodeKinds[i].change(s, i)
		}
	}
	return s
}

func TestNodePanelLeadsWithTheFaultAndTheFix(t *testing.T) {
	for _, nodes := range []int{3, 24, 600} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			p := openFleet(t, troubledFleet(nodes))
			for i, kind := range nodeKinds[:min(nodes, len(nodeKinds))] {
				openNode(p, cloudName(i))
				shown := browser.Eval[string](p, aboveTheFold)
				rest := shown
				for _, text := range kind.want {
					var found bool
					if _, rest, found = strings.Cut(rest, text); !found {
						t.Errorf("%s: %q is not in its place above the fold:\n%s", kind.name, text, shown)
						break
					}
				}
			}
		})
	}
}

func TestTextIsNeitherBrokenNorClipped(t *testing.T) {
	for _, nodes := range []int{3, 50, 600} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			p := openFleet(t, troubledFleet(nodes))
			check := func(view string) {
				for _, width := range []int64{laptopWidth, 1024, 420} {
					resize(p, width)
					where := fmt.Sprintf("%s at %d pixels", view, width)
					equal(t, "broken words in "+where, browser.Eval[[]string](p, brokenWords), []string{})
					equal(t, "clipped in "+where, browser.Eval[[]string](p, clipped), []string{})
				}
			}
			check("the overview")
			for i, kind := range nodeKinds[:3] {
				openNode(p, cloudName(i))
				check(kind.name)
			}
		})
	}
}

func TestFailingConditionsStandOut(t *testing.T) {
	p := openFleet(t, troubledFleet(3))
	openNode(p, cloudName(0))
	equal(t, "the first conditions, which have the symbol of a fault", p.Text(".conditions :nth-child(-n+5) > .state:has(.Unhealthy)"),
		"fettle.dev/Healthy\nfettle.dev/GPUReady\nfettle.dev/GPUHardwareHealthy\nrepair.fettle.dev/Quarantined")
	for i := range 2 {
		openNode(p, cloudName(i))
		for _, scheme := range []string{"light", "dark"} {
			p.Prefer("prefers-color-scheme", scheme)
			equal(t, "low contrast in the "+scheme+" theme", browser.Eval[[]string](p, lowContrast), []string{})
		}
	}
}

func TestModeOfAPolicyIsPlainText(t *testing.T) {
	p := openFleet(t, troubledFleet(3))
	equal(t, "elements with the mode that look like a button", browser.Eval[[]string](p, `[...repairs.querySelectorAll('article *')].filter((e) => {
		const style = getComputedStyle(e);
		return e.textContent.includes('Approve') && (style.backgroundColor !== 'rgba(0, 0, 0, 0)' || style.borderWidth !== '0px');
	}).map((e) => e.outerHTML)`), []string{})
	equal(t, "the mode", p.Text("#repairs h3 + p"), "Mode Approve: each repair waits for approval")
}

func TestPanelsBelowTheProblemsAreOneClickAway(t *testing.T) {
	p := openFleet(t, troubledFleet(600))
	p.AwaitText("#figures", "only tainted", "their own fault has closed do not count")
	const inWindow = `rollouts.getBoundingClientRect().bottom <= innerHeight`
	equal(t, "the rollouts are in the window at first", browser.Eval[bool](p, inWindow), false)
	p.Do(chromedp.Click("[data-panel=rollouts]"))
	equal(t, "the rollouts are in the window", browser.Eval[bool](p, inWindow), true)
}

func TestPagesAreLegible(t *testing.T) {
	s := threeWeeks(4)
	s.planHold(2)
	s.planReboot(3)
	p := openFleet(t, s)
	for fragment, selector := range map[string]string{
		"view=planned": "#planned",
		"view=tickets": "#tickets", "view=tickets&node=gpu-0000": "#sheet", "view=history": "#days", "view=history&node=gpu-0000": "#timeline",
	} {
		visit(p, fragment, selector)
		for _, width := range []int64{420, 1024, laptopWidth} {
			resize(p, width)
			where := fmt.Sprintf("%s at %d pixels", fragment, width)
			equal(t, "broken words in "+where, browser.Eval[[]string](p, brokenWords), []string{})
			equal(t, "clipped in "+where, browser.Eval[[]string](p, clipped), []string{})
		}
		for _, scheme := range []string{"light", "dark"} {
			p.Prefer("prefers-color-scheme", scheme)
			equal(t, "low contrast in "+fragment+", "+scheme, browser.Eval[[]string](p, lowContrast), []string{})
		}
	}
}

// longName returns a name of 75 characters.
func longName(i int) string {
	return fmt.Sprintf("gke-research-training-prod-a3-megagpu-8g-pool-%04d.europe-west4-b.c.example", i)
}

// longNames returns a fleet in which three nodes have faults, and six others spend the disruption budget.
func longNames(nodes int) *simulation {
	s := gpuFleet(nodes, longName)
	s.loseGPU(0, 2*oneDay, time.Hour)
	s.awaitTechnician(0, remapFailed, time.Hour)
	longReason := portLost
	longReason.Reason = "PowerSupplyFailurePredicted"
	s.awaitTechnician(1, longReason, time.Hour)
	s.awaitJob(2)
	for i := range 6 {
		s.Nodes[3+i].Spec.Unschedulable = true
	}
	return s
}

// cutOff lists the elements that hide a part of their content at the side, even if they scroll.
const cutOff = `[...document.querySelectorAll('html, body :not(.unseen)')].filter((e) => e.clientWidth > 0 && e.scrollWidth > e.clientWidth + 1
	&& (e.matches('html') || getComputedStyle(e).overflowX !== 'visible')).map((e) => e.id || e.className + ': ' + e.textContent.slice(0, 60))`

func TestLongNamesFitSmallWindows(t *testing.T) {
	p := openFleet(t, longNames(48))
	p.Do(chromedp.EmulateViewport(1024, 768))
	settle(p)
	p.AwaitText("#figures", "GPU nodes: ")
	equal(t, "the map has a third of the window", browser.Eval[bool](p, `map.clientHeight > innerHeight / 3 && map.getBoundingClientRect().bottom <= innerHeight`), true)

	resize(p, 768)
	equal(t, "the problems begin in the window", browser.Eval[bool](p, `attention.getBoundingClientRect().top < innerHeight`), true)
	node := "node=" + longName(0)
	for fragment, selector := range map[string]string{
		node: "#node .summary", "text=": "#panels:not([hidden])", "view=tickets": "#tickets", "view=tickets&" + node: "#sheet",
		"view=planned": "#planned", "view=history&table=days": "#day-table", "view=history&" + node: "#timeline",
	} {
		visit(p, fragment, selector)
		equal(t, "cut off in "+fragment, browser.Eval[[]string](p, cutOff), []string{})
		equal(t, "broken words in "+fragment, browser.Eval[[]string](p, brokenWords), []string{})
	}
}
