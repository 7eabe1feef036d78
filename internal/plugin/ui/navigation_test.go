package ui

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/browser"
)

// place returns the address, the focus and the scroll positions, once an element of the view is there.
func place(p *browser.Page, selector string) []any {
	p.AwaitCount(selector, 1)
	settle(p)
	return browser.Eval[[]any](p, `(({ id, textContent, ariaActiveDescendantElement: cell }) => [
		location.hash, id || textContent, cell?.dataset.name, scrollY, map.scrollTop, panels.scrollTop, node.scrollTop,
	])(document.activeElement)`)
}

// reach focuses the last element that matches, and scrolls to it.
func reach(p *browser.Page, selector string) {
	browser.Eval[bool](p, `[...document.querySelectorAll("`+selector+`")].at(-1).focus(), true`)
}

// travel goes back or forward in the browser's history.
func travel(p *browser.Page, direction string) {
	browser.Eval[bool](p, `new Promise((resolve) => { addEventListener('popstate', () => resolve(true)); history.`+direction+`(); })`)
}

// manyTickets returns a fleet in which every view scrolls.
func manyTickets() *simulation {
	s := gpuFleet(24, nodeName)
	for i := range s.Nodes {
		s.awaitTechnician(i, remapFailed, time.Duration(i+1)*time.Hour)
	}
	return s
}

func TestEveryWayBackKeepsThePlace(t *testing.T) {
	p := openFleet(t, manyTickets())
	const overview, panel = "main:not([hidden]) #panels:not([hidden]) #repairs", "#node:not([hidden]) .summary"
	for _, view := range []struct {
		name, fragment string
		width          int64
		// list and detail are elements of the two views. link opens the second, and control is at its end.
		list, link, detail, control, closer string
	}{
		{"the panels", "text=gpu", 768, overview, "#repairs [data-node]", panel, "#node [data-copy]", "[data-close]"},
		{"the tickets", "view=tickets&text=remap", 1024, "#tickets", "#tickets a", "#sheet", "#sheet [data-copy]", ".crumbs a"},
		{"the history", "view=history&days=7", 1024, "#top-nodes", "#top-nodes a", "#timeline", "[data-days]", ".crumbs a"},
	} {
		p.Do(chromedp.EmulateViewport(view.width, 400))
		visit(p, view.fragment, view.list)
		reach(p, view.link)
		list := place(p, view.list)
		if list[3] == 0.0 {
			t.Fatalf("%s need no scrolling, so the test shows nothing", view.name)
		}
		p.Press(kb.Enter)
		p.AwaitCount(view.detail, 1)
		reach(p, view.control)
		detail := place(p, view.detail)

		for _, step := range []struct {
			name   string
			do     func()
			inList bool
		}{
			{"a reload of the node", func() { p.Do(chromedp.Reload()) }, false},
			{"Back", func() { travel(p, "back") }, true},
			{"a reload", func() { p.Do(chromedp.Reload()) }, true},
			{"Forward", func() { travel(p, "forward") }, false},
			{"Escape", func() { p.Press(kb.Escape) }, true},
			{"Back to the node", func() { travel(p, "back") }, false},
			{"a click that closes the node", func() { p.Do(chromedp.Click(view.closer)) }, true},
		} {
			step.do()
			if step.inList {
				equal(t, view.name+" after "+step.name, place(p, view.list), list)
			} else {
				equal(t, view.name+" after "+step.name, place(p, view.detail), detail)
			}
		}
	}
}

func TestBackClosesThePanelOfAnyNode(t *testing.T) {
	p := openFleet(t, troubledFleet(600))
	reach(p, "#map")
	p.Press(kb.End)
	browser.Eval[int](p, `panels.scrollTop = 200`)
	const overview = "#panels:not([hidden]) #attention"
	before := place(p, overview)
	p.Do(chromedp.Reload())
	equal(t, "the place after a reload", place(p, overview), before)

	openNode(p, cloudName(0))
	openNode(p, cloudName(599))
	travel(p, "back")
	equal(t, "the place after Back", place(p, overview), before)
}

func TestFilterBoxesAgreeWithTheirLists(t *testing.T) {
	s := manyTickets()
	s.groupBy = corev1.LabelTopologyZone
	p := openFleet(t, s)
	for _, view := range []struct{ tab, box, rows string }{
		{"[data-key='']", "search", "#map [role=option]"}, {"[data-key=tickets]", "find", "#tickets tbody tr"},
	} {
		expect := func(after, text string, rows int) {
			t.Helper()
			p.AwaitCount(view.rows, rows)
			equal(t, view.box+" after "+after, browser.Eval[string](p, `document.getElementById('`+view.box+`').value`), text)
		}
		click := func(tab string) { p.Do(chromedp.Click("#views " + tab)) }
		click(view.tab)
		expect("the first visit", "", 24)
		p.Press("/", "zone-b")
		expect("typing", "zone-b", 6)
		click(view.tab)
		expect("a click on its tab", "", 24)
		travel(p, "back")
		expect("Back", "zone-b", 6)
		click("[data-key=history]")
		travel(p, "back")
		expect("Back from another tab", "zone-b", 6)
		click("[data-key=history]")
		click(view.tab)
		expect("a change of tab", "", 24)
	}
}
