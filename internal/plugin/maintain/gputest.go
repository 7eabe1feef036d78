package maintain

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/gpureport"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/terminal"
	"github.com/fettle-dev/fettle/internal/text"
)

var gpuTest = requestVerb{
	step:  fettlev1alpha1.MaintenanceStep{TestGPUs: &fettlev1alpha1.GPUTest{}},
	short: "Drain nodes and test their GPUs under load",
	long: `Drain nodes, test their NVIDIA GPUs under load, and uncordon them. A node whose GPU fails is quarantined. A node that
cannot be tested is not drained, and its Maintenance ends as NotTested.` + technicianHelp + `

--wait prints the result of each GPU, and exits with 2 unless all have passed. For several nodes, it prints only the
GPUs of those that have failed; -o wide prints all. The duration of a request cannot be changed.`,
	example: `  kubectl fettle test gpu-17 --reason="jobs fail" --wait
  kubectl fettle test gpu-17 --reason="new GPU" --duration=30m --urgent --wait
  kubectl fettle test -l example.com/rack=r12 --reason=acceptance --when-idle`,
	effect: "drain %s for a load test of the GPUs",
	goal: goal{until: "the nodes are tested, and print the results", deleted: missed, check: func(m *fettlev1alpha1.Maintenance) outcome {
		if m.Finished() && m.Status.Phase != fettlev1alpha1.MaintenanceSucceeded { // only a test that all GPUs pass succeeds
			return missed
		}
		return reachedIf(gaveBack(m))
	}},
}

// checkDuration returns an error if a test repeats a request with another duration, because steps cannot be changed.
func (r *request) checkDuration(s *session.Session, orders []order) error {
	for _, o := range orders {
		if earlier := o.earlier; earlier != nil && !r.hasStepOf(earlier) {
			was := earlier.Spec.Steps[0].TestGPUs.Load()
			return fmt.Errorf("the test of node %s for this reason is already requested with --duration=%s; give that duration or another reason, or first run: %s",
				earlier.Spec.NodeName, was, s.Hints().Plugin("cancel", "maintenance/"+earlier.Name))
		}
	}
	return nil
}

// warnOfUntestable names the nodes whose GPUs cannot be tested, and returns the others. The controller decides again later, so an
// error does not stop the request.
func warnOfUntestable(ctx context.Context, s *session.Session, c client.Client, nodes []string) (testable []string) {
	list, err := listHosts(ctx, c, nodes)
	if err != nil {
		s.Warnf("cannot check which nodes can be tested: %v", err)
		return nodes
	}
	hosts := fleet.Index(list)
	byCause := map[string][]string{}
	for _, node := range nodes {
		cause := maintenance.CannotTestGPUs(hosts[node])
		byCause[cause] = append(byCause[cause], node)
	}
	for _, cause := range slices.Sorted(maps.Keys(byCause)) {
		if cause != "" {
			s.Warnf("%s cannot be tested, and will not be drained: %s", operate.DescribeNodes(byCause[cause]), session.OneLine(cause))
		}
	}
	return byCause[""]
}

// printGPUTests prints the results of the tests that have ended. One that waits for a release counts as not tested.
func (t *tracker) printGPUTests() {
	several := len(t.entries) > 1
	nodes := map[fettlev1alpha1.GPUTestOutcome][]string{}
	for _, e := range t.entries {
		result := e.Status.GPUTest
		if e.isUnderWay() {
			continue
		}
		if result == nil {
			result = &fettlev1alpha1.GPUTestResult{Result: fettlev1alpha1.GPUNotTested}
		}
		nodes[result.Result] = append(nodes[result.Result], e.Spec.NodeName)
		isShown := !several || t.s.Output == session.Wide || result.Result == fettlev1alpha1.GPUTestFailed
		if isShown && len(result.GPUs) > 0 {
			table := strings.TrimSuffix(gpureport.Table(result), "\n")
			_ = terminal.Print(t.s.Out, "\nNode "+e.Spec.NodeName+":\n"+table) // a failure to print cannot be reported anywhere
		}
	}
	if !several {
		return
	}
	fmt.Fprintln(t.s.Out)
	for _, outcome := range []fettlev1alpha1.GPUTestOutcome{fettlev1alpha1.GPUTestPassed, fettlev1alpha1.GPUNotTested, fettlev1alpha1.GPUTestFailed} {
		if names := nodes[outcome]; len(names) > 0 {
			t.printf("%s: %s (%s)", outcome, fleet.Count(len(names), "node"), text.Some(names, session.MaxNames))
		}
	}
}
