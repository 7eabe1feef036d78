package why

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// linkGPUTest is the kind of the link with the result of the last load test.
const linkGPUTest = "gpu test"

// explainGPUTest shows the last load test. It offers another one where no fault explains why jobs could fail.
func (e *nodeExplainer) explainGPUTest() {
	if last := fleet.LastGPUTest(e.host); last != nil {
		e.link(linkGPUTest, "", "", "%s", fleet.DescribeGPUTest(last))
	}
	isHealthyOnHold := slices.ContainsFunc(e.history, maintenance.IsOnHold) && fleet.HealthFinding(e.host).Verdict == ""
	if e.summary.Verdict == fleet.Healthy || isHealthyOnHold {
		e.offerGPUTest(rankOptional, "If jobs fail on this node, test its GPUs under load", "jobs fail")
	}
}

// offerGPUTest offers a load test, unless one is requested or none can run.
func (e *nodeExplainer) offerGPUTest(r rank, purpose, reason string) {
	if e.unfinishedGPUTest() == nil && maintenance.CannotTestGPUs(e.host) == "" {
		e.offer(r, purpose, e.hints.Plugin("test", e.node.Name, "--reason="+reason, "--wait"))
	}
}

// unfinishedGPUTest returns the latest Maintenance that has yet to test the GPUs as its step, or nil.
func (e *nodeExplainer) unfinishedGPUTest() *fettlev1alpha1.Maintenance {
	for _, m := range slices.Backward(e.history) {
		if !m.Finished() && maintenance.OnlyTestsGPUs(m) {
			return m
		}
	}
	return nil
}

// actOnHold offers the release of a hold, unless that would return the node before its test.
func (e *nodeExplainer) actOnHold() {
	switch test := e.unfinishedGPUTest(); {
	case test == nil, maintenance.IsScheduled(test, e.Now):
		e.act("When the work is done, release the node", e.hints.Plugin("release", e.node.Name))
	case maintenance.EnclosingHold(test, e.history) != "":
		e.act("Wait for the test of the GPUs; the node stays on hold afterwards", "")
	default:
		e.act("To test the GPUs during the hold, request the test again", e.hints.Request(test))
	}
}
