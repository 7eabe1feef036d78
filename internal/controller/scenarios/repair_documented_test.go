package scenarios

import (
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/must"
)

func TestBusyNodeBlocksNoOtherUnderADocumentedPolicy(t *testing.T) {
	t.Parallel()
	for file, tc := range map[string]struct {
		policy, fleetSpec string
		check, reason     string
	}{
		"docs/migrate/kured.md": {"os-updates", "{}", "reboot-required", "RebootRequired"},
	} {
		t.Run(file, func(t *testing.T) {
			raw, err := os.ReadFile(repoRoot + file)
			must.NoError(t, err)
			var manifests []string
			for _, block := range yamlBlock.FindAllStringSubmatch(string(raw), -1) {
				manifests = append(manifests, helm.AsManifest(block[1]))
			}
			manifest := strings.Join(manifests, "---\n")
			untilWindow := 90 * time.Minute // the window of kured.md opens at 01:00 UTC on the first simulated day
			simulate(t, func(t *testing.T, f *fixture) {
				time.Sleep(untilWindow)
				onPool(func(p *pool) {
					p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{Cures: func(int, stages.Task) []string { return []string{tc.check} }}})
					p.patch("fleetpolicy/default", tc.fleetSpec)
					p.apply("%s", manifest)
					p.patch("repairpolicy/"+tc.policy, "{mode: Automatic}")
					job := &corev1.Pod{
						Namespace: metav1.NamespaceDefault, Name: "job", Labels: map[string]string{"app": "training"},
						Spec: corev1.PodSpec{NodeName: p.Name(0), TerminationGracePeriodSeconds: new(int64(0))},
					}
					f.create(t, job)
					for i := range p.Size() { // the busy node has its turn before the other one needs work
						must.NoError(p.t, p.SetCheck(t.Context(), i, fettlev1alpha1.HostCheck{Check: tc.check, Status: "degraded", Reason: tc.reason}))
						time.Sleep(5 * time.Minute)
					}
					p.stays(await.All(p.history(p.Name(1), "Succeeded/*"), p.history(p.Name(0), "Waiting/NonInterruptPodsRunning"), p.inService(p.Name(0))))
					must.NoError(p.t, f.Delete(t.Context(), job))
					p.awaitState("the work on the first node", p.history(p.Name(0), "Succeeded/*"))
				})(t, f)
			})
		})
	}
}
