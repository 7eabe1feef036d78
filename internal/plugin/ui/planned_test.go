package ui

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/test/browser"
)

// inJanuary returns a date of 2036, whose 7 January is a Monday.
func inJanuary(day int) *metav1.Time {
	return new(metav1.NewTime(time.Date(2036, time.January, day, 10, 0, 0, 0, time.UTC)))
}

func (s *simulation) request(i int, spec fettlev1alpha1.MaintenanceSpec, wait fettlev1alpha1.WaitingFor) *fettlev1alpha1.Maintenance {
	spec.NodeName = s.Nodes[i].Name
	s.Maintenances = append(s.Maintenances, fettlev1alpha1.Maintenance{
		Name: fmt.Sprint("request-", len(s.Maintenances)), CreationTimestamp: ago(time.Hour),
		Spec:   spec,
		Status: fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceWaiting, NodeUID: s.Nodes[i].UID, WaitingFor: &wait},
	})
	return &s.Maintenances[len(s.Maintenances)-1]
}

// planReboot adds what reboot --when-idle --evict-after requests.
func (s *simulation) planReboot(i int) *fettlev1alpha1.Maintenance {
	return s.request(i,
		fettlev1alpha1.MaintenanceSpec{Reason: "kernel update", Steps: []fettlev1alpha1.MaintenanceStep{{Reboot: &fettlev1alpha1.EmptyStep{}}}, WhenIdle: true, EvictAfter: inJanuary(11)},
		fettlev1alpha1.WaitingFor{Reason: planner.NonInterruptPodsRunning, Message: "waiting for protected pods to finish: research/pretrain-0"})
}

// planHold adds what hold --not-before --evict-after requests. Its dates are before that of planReboot.
func (s *simulation) planHold(i int) *fettlev1alpha1.Maintenance {
	return s.request(i,
		fettlev1alpha1.MaintenanceSpec{Reason: "new cables", Steps: []fettlev1alpha1.MaintenanceStep{{Hold: &fettlev1alpha1.EmptyStep{}}}, NotBefore: inJanuary(7), EvictAfter: inJanuary(8)},
		fettlev1alpha1.WaitingFor{Reason: string(planner.Scheduled)})
}

func TestWhichWorkIsPlanned(t *testing.T) {
	drain := func(m *fettlev1alpha1.Maintenance) {
		m.Status.StartTime = new(ago(time.Minute))
		m.Status.Attempts = []fettlev1alpha1.Attempt{{Action: fettlev1alpha1.StepHold}}
	}
	for name, test := range map[string]struct {
		change func(*fettlev1alpha1.Maintenance)
		want   string
	}{
		"a request that waits":           {func(*fettlev1alpha1.Maintenance) {}, "hold"},
		"one without a status":           {func(m *fettlev1alpha1.Maintenance) { m.Status = fettlev1alpha1.MaintenanceStatus{} }, "hold"},
		"a repair that waits":            {func(m *fettlev1alpha1.Maintenance) { m.Spec.Repair = &fettlev1alpha1.Repair{} }, "hold"},
		"a drain that waits for a date":  {drain, "hold"},
		"a drain without a date":         {func(m *fettlev1alpha1.Maintenance) { drain(m); m.Spec.EvictAfter = nil }, ""},
		"a hold that has the empty node": {func(m *fettlev1alpha1.Maintenance) { drain(m); m.Status.Attempts[0].ActionTime = new(ago(0)) }, ""},
		"a cancelled request":            {func(m *fettlev1alpha1.Maintenance) { m.Spec.Cancelled = true }, ""},
		"an expired request":             {func(m *fettlev1alpha1.Maintenance) { m.Status.EndTime = new(ago(0)) }, ""},
	} {
		s := simulate(1)
		test.change(s.planHold(0))
		cells, _, _ := newSnapshot(&s.Objects, testHints, "").diffCells(nil, "")
		equal(t, name, cells[nodeName(0)].Planned, test.want)
	}
}

func TestPlannedWorkIsOneCompleteList(t *testing.T) {
	s := gpuFleet(200, nodeName)
	for i := range 120 {
		s.planReboot(i)
	}
	s.planHold(119)
	p := openFleet(t, s)
	equal(t, "marked nodes", p.Count("#map .planned"), 120)
	equal(t, "the label", browser.Eval[string](p, `map.querySelector('[data-name=gpu-0119]').ariaLabel`), "gpu-0119: Healthy, planned: hold, reboot")
	equal(t, "cells that show a mark", browser.Eval[int](p, `[...map.querySelectorAll('.cell')].filter((e) => getComputedStyle(e).backgroundImage !== 'none').length`), 120)
	p.Do(chromedp.Click("[data-state=Planned]"))
	p.AwaitText("#shown", "120 of 200")

	p.Do(chromedp.Click("#repairs a"))
	p.AwaitCount("#planned tbody tr", 100)
	equal(t, "the first rows", strings.Split(p.Text("#planned tbody tr:nth-child(-n+2) > *"), "\n"), []string{
		"gpu-0119", "hold", "not before Mon 2036-01-07 10:00 UTC", "Tue 2036-01-08 10:00 UTC", "new cables", "",
		"gpu-0000", "reboot", "when idle", "Fri 2036-01-11 10:00 UTC", "kernel update", "waiting for protected pods to finish: research/pretrain-0",
	})
	p.Do(chromedp.Click("[data-rows]"))
	p.AwaitCount("#planned tbody tr", 121)
	p.Press("/", "0119 reboot")
	p.AwaitCount("#planned tbody tr", 1)
	p.Press(kb.Enter, kb.Enter)
	p.AwaitText("#node .summary", "gpu-0119")
}

func TestNodePanelStartsWithWhatHappensNext(t *testing.T) {
	s := gpuFleet(4, nodeName)
	s.rebootForGPU(1)
	s.quarantineGPU(2)
	s.rollOut("driver", 3, 1)
	for i := range s.Nodes {
		s.planReboot(i)
		s.planHold(i)
	}
	p := openFleet(t, s)
	for i, first := range []string{"What happens next", "What is wrong", "What is wrong", "State"} {
		openNode(p, nodeName(i))
		equal(t, "the first section of "+nodeName(i), p.Text(".sections > :first-child > :first-child h3"), first)
		equal(t, "the planned work of "+nodeName(i), p.Text("#node .entry:has(.planned)"), "hold: new cables\nreboot: kernel update")
		p.AwaitText("#node", "not before Mon 2036-01-07 10:00 UTC", "after Tue 2036-01-08 10:00 UTC", "after Fri 2036-01-11 10:00 UTC")
	}
	p.AwaitText("[data-key=State]", "Rollout", "driver")
}
