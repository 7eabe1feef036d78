package fleet

import (
	"cmp"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// lastingShortage is when status lists a shortage of GPUs. An open repair does not hide it, because a busy node may never become idle.
const lastingShortage = 15 * time.Minute

// shortageOf returns the check which shows that the device plugin or the DRA driver has stopped offering working GPUs, or nil.
func shortageOf(h faults.Health) *fettlev1alpha1.HostCheck {
	withdrawn := faults.HasWithdrawnGPUs(h.Node, h.Host)
	if !h.Reporting || !withdrawn && !faults.HasUnhealthyGPUs(h.Node) {
		return nil
	}
	for i := range h.Checks {
		if c := &h.Checks[i]; builtin.Reason(c.Reason).WithholdsGPUs && !h.IsExplainedShortage(c) {
			return c
		}
	}
	return nil
}

// stoppedComputeDomains returns the check that misses the driver for ComputeDomains, or nil. The agent cannot see that it was uninstalled.
func (o *Objects) stoppedComputeDomains(h faults.Health) *fettlev1alpha1.HostCheck {
	at := slices.IndexFunc(h.Checks, func(c fettlev1alpha1.HostCheck) bool { return c.Reason == computeDomainDown })
	runsIt := func(d appsv1.DaemonSet) bool { return hasContainer(&d, computeDomainContainer) }
	if at < 0 || !h.Reporting || !o.OtherDaemonSetsForbidden && !slices.ContainsFunc(o.OtherDaemonSets, runsIt) {
		return nil
	}
	return &h.Checks[at]
}

// shortages returns one problem for each reason for which nodes in service have long offered too few GPUs.
func (o *Objects) shortages(nodes []Node, hints Hints) (problems []Problem) {
	byName := index(o.Nodes)
	hosts := index(o.Hosts)
	var short []Node
	for i := range nodes {
		name := nodes[i].Name
		health := faults.Of(byName[name], hosts[name])
		c := cmp.Or(shortageOf(health), o.stoppedComputeDomains(health))
		if c != nil && nodes[i].InService() && o.Now.Sub(c.Since.Time) >= lastingShortage {
			short = append(short, Node{Name: name, Verdict: Degraded, Source: c.Check, Reason: c.Reason, Message: c.Message, Since: c.Since.Time})
		}
	}
	for _, c := range GroupByReason(short) {
		p := aboutNodes(c.Nodes, c.Reason, hints)
		p.Since = c.Since
		p.Message = "pods cannot get all GPUs until the device plugin or DRA driver starts again" + detail(c.Message)
		if c.Reason == computeDomainDown {
			p.Message = "pods with a ComputeDomain can neither start nor end" + detail(c.Message)
		}
		problems = append(problems, p)
	}
	return problems
}

// explainShortage names the cause of a shortage of GPUs, which the agent cannot see.
func (e *nodeExplainer) explainShortage() {
	health := faults.Of(e.node, e.host)
	if shortageOf(health) != nil {
		e.act("Find the pod of the device plugin or DRA driver; deleting it restarts the plugin and stops no job", e.podsCommand())
	}
	if driver := stoppedDRADriver(health); driver != "" {
		e.link("gpus", "", planner.NoGPUsOffered, "the plugin of the DRA driver %s is missing, or CDI is off in the runtime, so pods get no GPU\n"+
			"without the plugin, a pod with a claim stays Running after its containers have ended", driver)
	}
	isShortage := func(c fettlev1alpha1.HostCheck) bool { return c.Reason == faults.GPUsNotAllocatable }
	switch {
	case !health.Reporting || !slices.ContainsFunc(health.Checks, isShortage):
	case faults.HasUnhealthyGPUs(e.node):
		e.link("gpus", "", "", "the device plugin has marked GPUs unhealthy, and does not check them again until it restarts")
	default:
		e.link("gpus", "", "", "the device plugin has marked no GPU unhealthy, so its configuration probably leaves some out")
	}
}

// stoppedDRADriver returns the driver whose absence leaves a node without GPUs to offer, or "".
func stoppedDRADriver(h faults.Health) string {
	if !h.Reporting || !faults.HasWithdrawnGPUs(h.Node, h.Host) {
		return ""
	}
	return h.Host.Status.StoppedDRADriver
}
