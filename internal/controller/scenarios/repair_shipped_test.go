package scenarios

import (
	"fmt"
	"os"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestShippedPolicyRestartsTheUnitOfTheRuntime(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	policy, err := os.ReadFile(repoRoot + "deploy/repair/repairpolicy.yaml")
	must.NoError(t, err)
	for name, tc := range map[string]struct{ kubelet, runtime, label, want string }{
		"containerd":                     {"v1.33.1-eks-473151a", "containerd://1.7.27", "", "containerd"},
		"CRI-O that is down":             {"v1.33.1", "cri-o://Unknown", "", "crio"},
		"k3s":                            {"v1.33.1+k3s1", "containerd://2.0.5-k3s1", "", "k3s-agent"},
		"k3s with the host's containerd": {"v1.33.1+k3s1", "containerd://1.7.27", "", "containerd"},
		"k3s with Docker":                {"v1.33.1+k3s1", "docker://28.1.1", "", "docker"},
		"RKE2 that is down":              {"v1.33.1+rke2r1", "containerd://Unknown", "", "rke2-agent"},
		"an RKE2 server":                 {"v1.33.1+rke2r1", "containerd://2.0.5-k3s1", "node-role.kubernetes.io/etcd", "rke2-server"},
		"k0s":                            {"v1.33.1+k0s", "containerd://1.7.27", "", "k0sworker"},
		"MicroK8s":                       {"v1.33.1", "containerd://1.7.27", "microk8s.io/cluster", "snap.microk8s.daemon-containerd"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Takes: func(int, stages.Task) time.Duration { return time.Minute }}})
				node := p.Name(0)
				p.label(node, corev1.LabelOSStable, "linux")
				p.f.patch(p.t, p.f.node(p.t, node), fmt.Sprintf(`{"status":{"nodeInfo":{"kubeletVersion":%q,"containerRuntimeVersion":%q}}}`, tc.kubelet, tc.runtime), "status")
				p.apply("%s", policy)
				if tc.label != "" { // a policy selects a server only by its role
					p.label(node, tc.label, "true")
					p.patch("repairpolicy/default", "{nodeSelector: {matchLabels: {"+tc.label+`: "true"}}}`)
				}
				p.patch("repairpolicy/default", "{mode: Automatic}")
				must.NoError(p.t, p.SetCheck(p.t.Context(), 0, fettlev1alpha1.HostCheck{Check: "container-runtime", Reason: "RuntimeUnreachable"}))
				p.awaitState("the restart", p.history(node, "Working/* restartUnits="))
				p.f.settle()
				if got := plannedOf(p.f.work(p.t, node), fettlev1alpha1.MaintenanceWork).Maintenance.Interrupt.Services; len(got) != 1 || got[0] != tc.want {
					p.t.Errorf("the agent restarts %q, want %s", got, tc.want)
				}
			}))
		})
	}
}

func TestWhenIdleWithoutProtectedPodsIsAWarning(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		warns := p.shows("repairpolicy/"+p.name, specWarning, "NoProtectedPods")
		p.policy("rules: [{name: gpu, whenIdle: true, when: [{check: " + gpuCheck + "}], steps: [{reboot: {}}]}]")
		p.assertAfter(time.Minute, p.policyIs(fettlev1alpha1.RepairPolicySpecWarning, false))
		p.patch("repairpolicy/"+p.name, "{podNonInterruptLabels: {}}")
		p.awaitState("the warning about an empty selector", warns)
	}))
}
