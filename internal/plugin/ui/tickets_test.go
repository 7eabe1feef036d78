package ui

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/test/browser"
)

// visit opens a fragment, and waits for an element of its view.
func visit(p *browser.Page, fragment, selector string) {
	browser.Eval[string](p, fmt.Sprintf("location.hash = %q", fragment))
	p.AwaitCount(selector, 1)
	settle(p)
}

func TestTechnicianFindsTheFaultyPart(t *testing.T) {
	s := threeWeeks(4).asTechnician()
	web := serve(t, s)
	p := browser.Open(t, web.link())
	p.AwaitText("#omitted", "rollouts, readiness rules")
	equal(t, "panels that need other permissions", p.Count("#attention, #rollouts"), 0)
	equal(t, "the figures", p.Text("#figures dt"), "Tickets\nNodes that take pods\nSilent agents")

	p.Do(chromedp.Click("#views [data-key=tickets]"))
	p.AwaitCount("#tickets tbody tr", 2)
	equal(t, "the tickets", p.Text("#tickets a"), "gpu-0001\ngpu-0000")
	p.Press("/", gpuSerial(0))
	p.AwaitCount("#tickets tbody tr", 1)
	p.Press(kb.Enter, kb.Enter)
	p.AwaitText("#sheet", "gpu-0000", "Yes, safe to switch off", "replace the GPU", "SYS00000", "GPULost", "kubectl fettle release gpu-0000")
	equal(t, "slots", p.Count(".slot"), 16)
	equal(t, "the faulty slot", p.Text(".slot.faulty > *"), "Slot 5\n"+gpuAddress+"\n"+gpuSerial(0)+"\nFaulty")

	visit(p, "view=tickets&node=gpu-0001", "[data-key='tickets gpu-0001'] #sheet")
	p.AwaitText(".slot.faulty", "Slot 12", "mlx5_4")
	web.show(gpuFleet(4, nodeName).asTechnician())
	p.AwaitText("#sheet", "no fault keeps pods off this node")
	p.Press(kb.Escape)
	p.AwaitText("#page", "No node has a ticket.")
	visit(p, "view=tickets&node=unknown", "[data-key='tickets unknown'] .empty")
	p.AwaitText("#page", "unknown has no ticket.")
}

func TestLongListOfTicketsGrowsOnRequest(t *testing.T) {
	s := gpuFleet(150, nodeName)
	for i := range s.Nodes {
		s.awaitTechnician(i, remapFailed, time.Duration(i+1)*time.Hour)
	}
	p := browser.Open(t, serve(t, s).link()+"&view=tickets")
	p.AwaitCount("#tickets tbody tr", 100)
	equal(t, "the oldest ticket", p.Text("#tickets tr:first-child a"), "gpu-0149")
	p.Do(chromedp.Click("[data-rows]"))
	p.AwaitCount("#tickets tbody tr", 150)
}

// failedRack returns 18 nodes of one rack that have failed together.
func failedRack() *simulation {
	s := gpuFleet(18, cloudName)
	for i := range s.Nodes {
		m := s.awaitTechnician(i, portLost, time.Hour)
		metav1.SetMetaDataAnnotation(&s.Nodes[i].ObjectMeta, racks.Annotation, rackLabel+"=rack-01")
		metav1.SetMetaDataAnnotation(&m.ObjectMeta, fettlev1alpha1.SharedCauseAnnotation, record.Encode(faults.Onset{Since: s.Now.Add(-time.Hour)}))
	}
	return s
}

// worstNode returns a node with many long faults and a long past.
func worstNode() *simulation {
	s := gpuFleet(1, cloudName)
	for days := 9; days > 0; days-- {
		s.loseGPU(0, time.Duration(days)*oneDay, time.Hour)
	}
	s.failVerbosely(0)
	return s
}

var pdfPage = regexp.MustCompile(`/Type /Page\b`)

func TestTicketPrintsOnOnePage(t *testing.T) {
	for name, s := range map[string]*simulation{"one fault": threeWeeks(1), "many long faults": worstNode(), "a rack": failedRack()} {
		t.Run(name, func(t *testing.T) {
			p := browser.Open(t, serve(t, s).link()+"&view=tickets&node="+s.Nodes[0].Name)
			p.AwaitCount(".slot", 16)
			browser.Eval[bool](p, `addEventListener('beforeprint', () => {
				window.zoom = Number(getComputedStyle(sheet).zoom);
				window.broken = `+brokenWords+`;
			}), true`)
			for paper, inches := range map[string][2]float64{"A4": {8.27, 11.69}, "Letter": {8.5, 11}} {
				equal(t, "pages of "+paper, len(pdfPage.FindAll(p.PDF(inches[0], inches[1]), -1)), 1)
			}
			if zoom := browser.Eval[float64](p, `zoom`); zoom < 0.65 {
				t.Errorf("the print is scaled to %.2f, which is too small to read", zoom)
			}
			equal(t, "broken words", browser.Eval[[]string](p, `broken`), []string{})
			p.AwaitText("#views", "Tickets")
		})
	}
}

func TestPrintWarnsIfItIsOutOfDate(t *testing.T) {
	web := serve(t, threeWeeks(1))
	p := browser.Open(t, web.link()+"&view=tickets&node=gpu-0000")
	p.AwaitText("#sheet", "Yes, safe to switch off")
	warns := func() bool {
		return browser.Eval[bool](p, `dispatchEvent(new Event('beforeprint')), sheet.innerText.includes('out of date')`)
	}
	equal(t, "a warning on a live page", warns(), false)
	web.stop()
	p.AwaitCount("body.live", 0)
	equal(t, "a warning without a connection", warns(), true)
}

func TestSlots(t *testing.T) {
	gpus := func(s *simulation) *[]fettlev1alpha1.HostDevice { return &s.Hosts[0].Status.Hardware.GPUs[0].Devices }
	for name, test := range map[string]struct {
		change func(*simulation)
		slots  int
		faulty string
	}{
		"the faulty GPU":             {func(*simulation) {}, 16, "5"},
		"a GPU that is not reported": {func(s *simulation) { *gpus(s) = (*gpus(s))[:4] }, 13, "5 Missing"},
		"a deleted Node":             {func(s *simulation) { s.Nodes = nil }, 16, "5"},
		"a replaced GPU": {func(s *simulation) {
			(*gpus(s))[4].Serial = "new"
			s.Hosts[0].Status.Health.Checks = nil
			s.Maintenances[0].Status.ChangedParts = []fettlev1alpha1.PartChange{{Kind: fettlev1alpha1.PartGPU, Address: gpuAddress, Old: gpuSerial(0), New: "new", Faulty: true}}
		}, 16, ""},
		"a card with two functions": {func(s *simulation) {
			cards := s.Hosts[0].Status.Hardware.RDMACards[0].Devices
			cards[1].Serial = cards[0].Serial
		}, 15, "5"},
	} {
		s := gpuFleet(1, nodeName)
		s.quarantineGPU(0)
		test.change(s)
		slots := newSnapshot(&s.Objects, testHints, "").sheet(nodeName(0), "").Slots
		var faulty string
		for _, one := range slots {
			if len(one.Faults) > 0 {
				faulty += one.Slot.Slot + " " + string(one.State)
			}
		}
		equal(t, "slots with "+name, len(slots), test.slots)
		equal(t, "faulty slots with "+name, strings.TrimSpace(faulty), test.faulty)
		equal(t, "the last slot with "+name, slots[len(slots)-1].Slot.Slot, "16")
	}
}

func TestTicketsShowTheGroupOfTheMap(t *testing.T) {
	s := gpuFleet(1, nodeName)
	s.quarantineGPU(0)
	view := newSnapshot(&s.Objects, testHints, "")
	for groupBy, want := range map[string]struct{ row, sheet string }{
		"":                       {"rack-01", rackLabel + "=rack-01"},
		corev1.LabelTopologyZone: {"zone-a", corev1.LabelTopologyZone + "=zone-a"},
		"unused":                 {},
	} {
		var place string
		if first := view.sheet(nodeName(0), groupBy).Host[0]; first.Label == "Place" {
			place = first.Text
		}
		equal(t, "the sheet with --group-by "+groupBy, place, want.sheet)
		equal(t, "the row with --group-by "+groupBy, view.ticketsWithPlaces(groupBy).Tickets[0].Place, want.row)
	}
}

func TestFilterFindsAllThatIdentifiesATicket(t *testing.T) {
	s := failedRack()
	last := len(s.Nodes) - 1
	s.Nodes[last].Labels[corev1.LabelTopologyZone] = "zone-last"
	alone := gpuFleet(60, nodeName)
	alone.recordFor(oneDay)
	alone.loseGPU(59, 2*time.Hour, time.Hour)
	alone.Hosts[59].Status.Faults[0].Serial = "REPLACED"
	alone.Maintenances = nil
	cards := portLost
	cards.Subjects = []string{"mlx5_1", "mlx5_2", "mlx5_6"}
	alone.awaitTechnician(59, cards, time.Hour)
	s.Nodes = append(s.Nodes, alone.Nodes[59])
	s.Hosts = append(s.Hosts, alone.Hosts[59])
	s.Maintenances = append(s.Maintenances, alone.Maintenances...)
	s.groupBy = corev1.LabelTopologyZone

	p := browser.Open(t, serve(t, s).link()+"&view=tickets")
	p.AwaitCount("#tickets tbody tr", 2)
	rack, node := cloudName(0), nodeName(59)
	for _, test := range []struct{ name, filter, want string }{
		{"a part that the row leaves out", "mlx5_6", node},
		{"its serial number", "mt2406x00059", node},
		{"its slot", "mlx5_6 slot 10", node},
		{"the serial number of a sound part", gpuSerial(59), node},
		{"that of an earlier fault", "REPLACED", node},
		{"that of the server", "SYS00059", node},
		{"a rack that does not group the map", "rack rack-03", node},
		{"the name of a part that is sound on the other node", "mlx5_4", rack},
		{"a serial number of any node of a rack", fmt.Sprintf("MT2404X%05d", last), rack},
		{"the name of any node of a rack", cloudName(last), rack},
		{"the group of any node of a rack", "zone-last", rack},
		{"a part that is sound everywhere", "mlx5_7", ""},
	} {
		browser.Eval[bool](p, fmt.Sprintf(`((box) => (box.value = %q, box.dispatchEvent(new Event('input', { bubbles: true }))))(document.getElementById('find'))`, test.filter))
		equal(t, "tickets found by "+test.name, p.Text("#tickets a"), test.want)
	}
}
