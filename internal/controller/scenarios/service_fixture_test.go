package scenarios

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

var (
	failedFan = fleet.Failure("bmc", "FanFailed", "Fan 3")
	lostGPU   = fleet.Failure("gpu-devices", "GPULost", fleet.GPUAddress(1))
	fatalXid  = fleet.Failure("gpu-xid", "XidFatal", fleet.GPUAddress(1))
	// A reboot clears these two.
	eccErrors = fleet.Failure("gpu-memory", "ECCErrors", fleet.GPUAddress(1))
	rebootXid = fleet.Failure("gpu-xid", "XidRebootRequired", fleet.GPUAddress(1))
)

// Patterns for pool.history.
const (
	needsPart    = "Quarantined/NeedsTechnician"
	rebootFailed = "Quarantined/StepsFailed reboot=NotVerified"
	relapsed     = "Quarantined/Relapse"
	waitsForJobs = "Waiting/NonInterruptPodsRunning"
)

// server is the first node of a gpuFleet that has only the policies, and reboots quickly.
type server struct {
	*gpuFleet
	node         string
	packagesFail atomic.Bool
}

func onServer(t *testing.T, scenario func(*server)) {
	s := &server{}
	fleetSetup{
		gpuNodes: 4, bootTime: time.Second, onlyPolicies: true,
		taskFails: func(_ int, task stages.Task) bool { return task.Stage == stages.Apply && s.packagesFail.Load() },
		taskCures: func(int, stages.Task) []string { return []string{eccErrors.Check, rebootXid.Check} },
	}.run(t, func(g *gpuFleet) {
		s.gpuFleet = g
		s.node = g.Name(0)
		scenario(s)
	})
}

func (s *server) begin(fault fettlev1alpha1.HostCheck) { s.fail(fault, 0) }

func (s *server) end(fault fettlev1alpha1.HostCheck) { s.endFault(fault, 0) }

func (s *server) replaceGPU(n int) {
	must.NoError(s.t, s.ReplacePart(s.t.Context(), 0, fleet.GPUAddress(n)))
}

func (s *server) selectJobs() {
	s.patch("fleetpolicy/default", "{podNonInterruptLabels: {matchLabels: {app: job}}}")
}

// runPod starts a pod with a name as its label app.
func (s *server) runPod(name, ownerKind string) {
	s.apply(`{apiVersion: v1, kind: Pod, spec: {nodeName: %s, containers: [{name: c, image: c}]}, metadata: {namespace: default, name: %s, labels: {app: %[2]s},
  ownerReferences: [{apiVersion: apps/v1, kind: %s, name: %[2]s, uid: %[2]s, controller: true}]},
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}`, s.node, name, ownerKind)
}

func (s *server) endPod(name string) {
	must.NoError(s.t, s.Client.Delete(s.t.Context(), named("pod/default/"+name), client.GracePeriodSeconds(0)))
}

// runs checks that exactly these pods, in alphabetical order, have not been evicted.
func (s *server) runs(want ...string) check {
	return func(ctx context.Context) error {
		var pods corev1.PodList
		err := s.Client.List(ctx, &pods)
		var got []string
		for i := range pods.Items {
			if pods.Items[i].DeletionTimestamp == nil {
				got = append(got, pods.Items[i].Name)
			}
		}
		if slices.Sort(got); err == nil && !slices.Equal(got, want) {
			return fmt.Errorf("the pods %v run, want %v", got, want)
		}
		return err
	}
}

// quarantine waits for a history, and returns the Maintenance that quarantines the node.
func (s *server) quarantine(patterns ...string) string {
	s.t.Helper()
	s.awaitState("the quarantine", s.history(s.node, patterns...), s.TakesPods(s.node, false))
	all, err := s.maintenancesOf(s.t.Context(), s.node)
	must.NoError(s.t, err)
	return "maintenance/" + all[slices.IndexFunc(all, func(m fettlev1alpha1.Maintenance) bool { return m.Quarantines() })].Name
}

// switchOff checks the condition of a quarantine, and parts of the message on the Node.
func (s *server) switchOff(quarantine, status string, mentions ...string) check {
	checks := []check{s.shows(quarantine, `{.status.conditions[?(@.type=="SafeToSwitchOff")].status}`, status)}
	for _, text := range mentions {
		checks = append(checks, s.contains("node/"+s.node, `{.status.conditions[?(@.reason=="Quarantined")].message}`, text))
	}
	return await.All(checks...)
}

func (s *server) returns(quarantine string, reason fettlev1alpha1.ReleaseReason) {
	s.t.Helper()
	s.awaitState("the return", s.shows(quarantine, "{.status.releaseReason}", string(reason)), s.inService(s.node))
}

// lacks checks that a JSONPath of an object does not contain a text.
func (s *server) lacks(name, path, text string) check {
	return s.compares(name, path, text, func(got, text string) bool { return !strings.Contains(got, text) })
}
