package daemonset

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/bmcsim"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
	"github.com/fettle-dev/fettle/test/vm"
)

// TestHardwareThroughRealDrivers reads a simulated BMC through the kernel's IPMI driver, and RoCE ports through rdma_rxe.
func TestHardwareThroughRealDrivers(t *testing.T) {
	tier.Full(t)
	h := startHardware(t)
	part := func(name string, test func(*testing.T)) {
		if !t.Run(name, test) {
			t.FailNow() // later parts depend on this one
		}
	}
	part("the default pod reads the BMC", h.defaultPod)
	part("the pod of a GPU node reads the BMC", h.privilegedPod)
	h.cluster.kubectl(t, "delete", "daemonsets", "--all", "--namespace="+namespace)
	await.Within(waitTimeout).For(t, "the pod to stop", h.succeeds("! pgrep --exact nodeagent"))
	part("the unit reads a BMC whose driver loads later", h.lateDriver)
	part("a hung BMC keeps its fault", h.hungBMC)
	part("RoCE ports lose their link and their GID", h.softRoCE)
}

// hardware is a node with a BMC. It has the chart's default agent, and the unit, which is not started.
type hardware struct {
	unit
	cluster *fixture
	bmc     *bmcsim.Sim
}

func startHardware(t *testing.T) *hardware {
	must.NoError(t, programs.Make("image"))
	s := stack.ForTest(t, stack.Options{Scheduler: true, HostAliases: map[string]string{nodeName: "127.0.0.1"}, HelmFlags: []string{}})
	bmc := bmcsim.ForTest(t, "")
	node := vm.ForTest(t, vm.Options{
		Name: nodeName, ControlPlane: s.ControlPlane, Images: []string{s.Path("bin/nodeagent-image.tar")}, Files: unitFiles(t), Devices: bmc.QEMUArgs(),
	})
	return &hardware{vm: node, cluster: &fixture{Stack: s, vm: node}, bmc: bmc}
}

func (h *hardware) succeeds(script string) assertion {
	return func(ctx context.Context) error {
		_, err := h.vm.Exec(ctx, "sh", "-euc", script)
		return err
	}
}

func (h *hardware) expect(t *testing.T, check, verdict, reason string) {
	t.Helper()
	await.Within(waitTimeout).For(t, reason, h.hasVerdict(check, verdict, reason))
	t.Log(check, verdict, reason)
}

// expectOneHandover checks that only one run of one pod needed the host's systemd.
func (h *hardware) expectOneHandover(t *testing.T) {
	t.Helper()
	journal := h.run(t, "journalctl --no-pager --output=cat _PID=1")
	if n := strings.Count(journal, "Starting fettle-bmc-"); n != 1 {
		t.Errorf("%d units opened the device, want 1", n)
	}
}

func (h *hardware) defaultPod(t *testing.T) {
	h.expect(t, "bmc", "ok", "OK")
	must.NoError(t, h.bmc.Set(bmcsim.Supply(2), bmcsim.SupplyFailed))
	must.NoError(t, h.bmc.Set(bmcsim.Supply(3), bmcsim.SupplyFailed|bmcsim.SupplyInputLost))
	await.Within(waitTimeout).For(t, "the condition", h.cluster.Says(nodeName, "fettle.dev/NoServiceNeeded", corev1.ConditionFalse, "PowerSupplyFailed"))
	h.expectOneHandover(t)
}

func (h *hardware) privilegedPod(t *testing.T) {
	pid, err := h.cluster.agentPID(t.Context())
	must.NoError(t, err)
	h.cluster.kubectl(t, "label", "node", nodeName, "nvidia.com/gpu.present=true")
	await.Within(waitTimeout).For(t, "the first pod to stop", h.succeeds("test ! -e /proc/"+pid))
	must.NoError(t, h.bmc.Set(bmcsim.Supply(2), bmcsim.SupplyOK))
	h.expect(t, "bmc", "degraded", "PowerInputLost")
	await.Within(waitTimeout).For(t, "the condition", h.cluster.Says(nodeName, "fettle.dev/NoServiceNeeded", corev1.ConditionTrue, "OK"))
	h.expectOneHandover(t)
	must.NoError(t, h.bmc.Set(bmcsim.Supply(3), bmcsim.SupplyOK))
}

// restartUnit shortens the intervals, and expects a number of RDMA ports.
func (h *hardware) restartUnit(t *testing.T, ports int) {
	t.Helper()
	h.run(t, fmt.Sprintf(`mkdir -p /etc/fettle; cat >/etc/fettle/nodeagent.yaml <<END
checks:
- {name: bmc, interval: 10s, timeout: 9s}
- {name: infiniband, interval: 6s, dropAfter: 5s, ports: %d, flaps: 0, flapping: {changes: 0}}
END
systemctl daemon-reload; systemctl restart nodeagent.service`, ports))
}

func (h *hardware) lateDriver(t *testing.T) {
	h.run(t, "systemctl stop kubelet kube-proxy; rm -rf /var/lib/fettle; rmmod $(cut -d' ' -f1 /proc/modules | grep ipmi); ! grep ipmidev /proc/devices")
	h.restartUnit(t, 0)
	h.expect(t, "bmc", "notApplicable", "NotApplicable")
	h.run(t, "modprobe ipmi_si")
	h.expect(t, "bmc", "ok", "OK")
}

func (h *hardware) hungBMC(t *testing.T) {
	must.NoError(t, h.bmc.Set(bmcsim.Fan(3), bmcsim.FanStopped))
	h.expect(t, "bmc", "degraded", "FanRedundancyLost")
	h.run(t, "nodeagent check bmc | grep 'FanRedundancyLost.*FAN3'")
	h.bmc.Hang()
	await.Within(waitTimeout).For(t, "a scan to fail", h.succeeds("nodeagent status --output=json | grep 'last known state'"))
	must.NoError(t, h.hasVerdict("bmc", "degraded", "FanRedundancyLost")(t.Context()))
	h.run(t, "nodeagent check bmc | grep BMCUnreadable")
	h.bmc.Resume()
	must.NoError(t, h.bmc.Set(bmcsim.Fan(3), bmcsim.FanRunning))
	h.expect(t, "bmc", "ok", "OK")
}

// softRoCE pulls a cable by taking down the far end of a veth pair.
func (h *hardware) softRoCE(t *testing.T) {
	after := func(script, verdict, reason string) {
		t.Helper()
		h.run(t, script)
		h.expect(t, "infiniband", verdict, reason)
	}
	after(`systemctl stop nodeagent.service; modprobe rdma_rxe; for i in 0 1 2 3; do
		ip link add roce$i type veth peer name switch$i; ip link set switch$i up; ip link set roce$i up
		ip address add 10.77.$i.2/24 dev roce$i; rdma link add rxe$i type rxe netdev roce$i
	done; systemctl start nodeagent.service`, "ok", "OK")
	after("ip link set switch1 down", "degraded", "InfiniBandPortDown")
	after("ip link set switch1 up", "ok", "OK")

	h.restartUnit(t, 4)
	after("ip link set switch2 down", "fatal", "InfiniBandPortsMissing")
	after("ip link set switch2 up", "ok", "OK")
	after("ip address delete 10.77.3.2/24 dev roce3", "degraded", "RoCEGIDMissing")
	after("ip address add 10.77.3.2/24 dev roce3", "ok", "OK")
	// Another address takes the free index.
	after("ip address delete 10.77.0.2/24 dev roce0; ip address add fe80::77/64 dev roce0 nodad; ip address add 10.77.0.2/24 dev roce0", "degraded", "RoCEGIDMoved")
}
