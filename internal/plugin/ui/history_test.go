package ui

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/browser"
)

func TestHistoryLeadsFromTheFleetToANode(t *testing.T) {
	p := browser.Open(t, serve(t, threeWeeks(4)).link()+"&view=history")
	// Eight GPUs each, for 44 hours of faults, 2 of rollouts, 4 of a hold and 2 of a cordon.
	p.AwaitText("[data-key='GPU hours lost']", "416")
	p.AwaitText("[data-key='The records go back']", "21 d")
	equal(t, "GPU hours by cause", p.Text("#top-causes td:last-child"), "352\n32.0\n16.0\n16.0")
	equal(t, "the node that fails most often", p.Text("#top-nodes tbody tr:first-child > :nth-child(-n+2)"), "gpu-0000\n3")
	equal(t, "the part that fails most often", p.Text("#top-parts tbody tr:first-child > :nth-child(-n+2)"), "GPU "+gpuSerial(0)+"\n3")
	equal(t, "days before the records", p.Count(".columns .unknown"), 10)
	p.Do(chromedp.Click("[data-table]"))
	p.AwaitCount("#day-table tbody tr", 22)

	p.Do(chromedp.Click("[data-days='1']"))
	p.AwaitText("[data-key='GPU hours lost']", "232", "in total")
	p.Do(chromedp.Click("[data-days='31']"))
	p.AwaitText("[data-key='GPU hours lost']", "416", "a partial sum")

	p.Do(chromedp.Click("#top-nodes a"))
	p.AwaitText("#timeline", "GPULost", "serial "+gpuSerial(0), "reboot", "RowRemapFailed", "Quarantined", "open")
	p.AwaitText("[data-key='GPU hours lost']", "116")
	p.Press("/", "unknown", kb.Enter)
	p.AwaitText("#page", "No node has this name")
}

func TestHistoryWithoutRecords(t *testing.T) {
	p := browser.Open(t, serve(t, simulate(2)).link()+"&view=history")
	p.AwaitText("#page", "No records", "No node has failed.", "Incomplete")
}

func TestTechnicianHasTheSameTotals(t *testing.T) {
	s := threeWeeks(4)
	full := s.Objects
	want := newSnapshot(&full, testHints, "").history(31, "")
	got := newSnapshot(&s.asTechnician().Objects, testHints, "", s.omitted...).history(31, "")
	if !strings.Contains(strings.Join(got.Gaps, "\n"), "may not read rollouts") {
		t.Errorf("the gaps do not name the omission: %q", got.Gaps)
	}
	got.Gaps = want.Gaps
	equal(t, "the history", got, want)
}

func TestSilencedFaultShowsOnTheMap(t *testing.T) {
	p := openFleet(t, threeWeeks(4))
	equal(t, "the label", browser.Eval[string](p, `map.querySelector('.silenced').ariaLabel`), "gpu-0002: Healthy, silenced: FanFailed on FAN3")
	p.Do(chromedp.Click("[data-state=Silenced]"))
	p.AwaitCount("#map [role=option]", 1)
	openNode(p, "gpu-0002")
	if shown := browser.Eval[string](p, aboveTheFold); strings.Contains(shown, "Nothing is wrong") {
		t.Errorf("the panel hides the silenced fault:\n%s", shown)
	}
	p.AwaitText("[data-key='Silenced faults']", "FanFailed on FAN3")
}

func TestPageNamesErrorCodes(t *testing.T) {
	s := gpuFleet(1, nodeName)
	s.Hosts[0].Status.Faults = []fettlev1alpha1.HostFault{{
		Check: "gpu-xid", Reason: "XidFatal", Codes: []string{"Xid119"}, Part: gpuAddress, Class: "ForInformation", Start: ago(oneDay), Silenced: true,
	}, {
		Check: "gpu-xid", Reason: "XidFatal", Codes: []string{"Xid48"}, Part: gpuAddress, Class: "Broken", Start: ago(oneDay),
	}}
	view := newSnapshot(&s.Objects, testHints, "")
	equal(t, "the panel", view.details(nodeName(0), nodeObjects{}).Silenced, "XidFatal (Xid119) on "+gpuAddress)
	equal(t, "the timeline", view.history(7, nodeName(0)).Timeline.Bars[0].Title, "XidFatal (Xid48)")
}
