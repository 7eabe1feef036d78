package repair

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	containerdUnit = `[Service]
Type=notify
ExecStart=/usr/bin/containerd
[Install]
WantedBy=multi-user.target
`
	// The machine's root is an overlay, on which the default snapshotter does not work.
	containerdConfig = `version = 2
[plugins."io.containerd.grpc.v1.cri".containerd]
snapshotter = "native"
`
	// bootLog gets a line at every boot.
	bootLog     = "/var/lib/boots"
	bootLogUnit = "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo boot >> " + bootLog + "'\n[Install]\nWantedBy=multi-user.target\n"

	// breakUntilReboot keeps containerd from starting until /run is cleared.
	breakUntilReboot = `mkdir -p /run/systemd/system/containerd.service.d
printf '[Service]\nExecStartPre=/bin/false\n' > /run/systemd/system/containerd.service.d/broken.conf
systemctl daemon-reload; systemctl stop containerd`
)

// machine is a cluster of one real node.
type machine struct {
	cluster
	node *stack.Node
}

func (m machine) run(script string) string {
	m.t.Helper()
	out, err := m.node.Machine.Exec(m.t.Context(), "sh", "-ec", script)
	must.NoError(m.t, err)
	return out
}

// assertBoots takes the number of reboots since the last call.
func (m machine) assertBoots(want int) {
	m.t.Helper()
	if got := len(strings.Fields(m.run("touch " + bootLog + "; cat " + bootLog + "; rm " + bootLog))); got != want {
		m.t.Errorf("the machine rebooted %d times, want %d", got, want)
	}
}

// newMachine starts a healthy node with containerd. Its agent has the default configuration.
func newMachine(t *testing.T, name string) machine {
	t.Helper()
	c := newCluster(t, stack.Options{})
	containerd, err := exec.LookPath("containerd")
	must.NoError(c.t, err)
	node := c.NodeForTest(t, stack.NodeOptions{Name: name, Binds: []machines.Bind{{Source: containerd, Target: "/usr/bin/containerd"}}})
	for path, text := range map[string]string{
		"/etc/systemd/system/containerd.service": containerdUnit, "/etc/containerd/config.toml": containerdConfig, "/etc/systemd/system/boots.service": bootLogUnit,
	} {
		must.NoError(c.t, node.Machine.WriteFile(t.Context(), path, text, 0o644))
	}
	machine{c, node}.run("systemctl enable boots; systemctl enable --now containerd; systemctl restart " + stack.AgentUnit)
	await.For(c.t, "the node to be healthy", c.Says(node.Name, stack.ConditionRuntimeReady, corev1.ConditionTrue, ""), c.Says(node.Name, fettlev1alpha1.ConditionHealthy, corev1.ConditionTrue, ""))
	return machine{c, node}
}

// TestOneMachine repairs the only node of a cluster.
func TestOneMachine(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "only")
	c, node := m.cluster, m.node
	c.apply(`
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: runtime}
spec:
  nodeSelector: {}
  mode: Automatic
  verify: {soak: 1s, probation: 0s}
  limits: {maxPerHour: 10, perNode: {count: 10}}
  rules:
  - {name: runtime, when: [{check: container-runtime, reasons: [RuntimeUnreachable]}], steps: [{restartUnits: {units: [containerd]}}, {reboot: {}}]}`)

	part := func(name string, test func(machine)) {
		if !t.Run(name, func(t *testing.T) { test(machine{cluster{c.Stack, t}, node}) }) {
			t.FailNow() // later parts depend on this one
		}
		c.kubectl("delete", "maintenances", "--all")
	}
	for range 3 { // the third recovery must not count as flapping
		part("a stopped runtime is restarted", restartsTheRuntime)
	}
	part("a fault that needs a reboot escalates while agent and controller are killed in every phase", rebootsOnceUnderKills)
	part("a restore repeats no reboot and ends no quarantine", survivesRestores)
	part("a node that returns with fewer GPUs waits until that is accepted", missesGPUs)
}

func restartsTheRuntime(m machine) {
	name := m.node.Name
	m.run("systemctl stop containerd")
	await.For(m.t, "the repair", m.history(name, restarted), m.inService(name))
	m.run("systemctl is-active containerd")
	m.assertBoots(0)
}

func rebootsOnceUnderKills(m machine) {
	name := m.node.Name
	killBoth := func() {
		_ = m.node.KillAgent(m.t.Context()) // fails while the machine is rebooting
		must.NoError(m.t, m.ReplaceController())
	}
	m.patch("repairpolicy/runtime", "{mode: Approve, verify: {soak: 5s}}")
	unblock := m.blockDrain(name)
	m.run(breakUntilReboot)
	await.For(m.t, "the request", m.history(name, "Waiting/Approval"))
	killBoth()
	m.patchOpen(name, "{approved: true}")
	await.For(m.t, "the restart", m.history(name, "*/* restartUnits=*"))
	killBoth()
	await.For(m.t, "the drain", m.history(name, "Draining/* restartUnits=Failed reboot="), m.evicting(name))
	killBoth()
	unblock()
	// A slow test can miss a phase, so each wait also ends at any later one.
	for _, phases := range []string{"[WVS]*", "[VS]*"} {
		await.For(m.t, "the next phase", m.history(name, phases+"/* restartUnits=Failed reboot=*"))
		killBoth()
	}
	repaired := await.All(m.history(name, "Succeeded/Verified restartUnits=Failed reboot=Succeeded"), m.inService(name))
	await.For(m.t, "the repair", repaired)
	must.NoError(m.t, stack.Holds(m.t.Context(), time.Second, repaired))
	m.run("systemctl is-active containerd")
	m.assertBoots(1)
}
