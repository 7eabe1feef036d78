package stack

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// ConditionRuntimeReady is the condition of the container runtime and the kubelet.
const ConditionRuntimeReady = "fettle.dev/RuntimeReady"

// Fault is a fault for which the host sends an event. Break and Repair are shell commands.
type Fault struct {
	Name, Check, Condition string
	Break, Repair          string
}

// Faults lists faults that a machine can have after PrepareFaults.
var Faults = []Fault{
	{
		"CNI configuration invalid", "cni-config", fettlev1alpha1.ConditionNetworkReady,
		"printf '{' > " + CNIConfigPath, "cp /root/conflist " + CNIConfigPath,
	},
	{
		"CNI configuration removed", "cni-config", fettlev1alpha1.ConditionNetworkReady,
		"rm " + CNIConfigPath, "cp /root/conflist " + CNIConfigPath,
	},
	{
		"CNI plugin removed", "cni-config", fettlev1alpha1.ConditionNetworkReady,
		"mv /opt/cni/bin/portmap /root", "mv /root/portmap /opt/cni/bin",
	},
	{
		"kubelet unit stopped", "systemd-units", ConditionRuntimeReady,
		"systemctl stop kubelet", "systemctl start kubelet",
	},
	{
		"filesystem in fstab unmounted", "filesystems", fettlev1alpha1.ConditionStorageReady,
		"umount /data", "mount /data",
	},
}

// standInUnit runs in place of the kubelet and containerd, and restarts like the kubelet.
const standInUnit = `[Service]
ExecStartPre=/bin/sleep 0.1
ExecStart=/bin/sleep infinity
Restart=always
RestartSec=3
[Install]
WantedBy=multi-user.target
`

// PrepareFaults gives the machine what Faults break, and restarts the agent.
func (n *Node) PrepareFaults(ctx context.Context) error {
	for _, unit := range []string{"kubelet", "containerd"} {
		if err := n.Machine.WriteFile(ctx, "/etc/systemd/system/"+unit+".service", standInUnit, 0o644); err != nil {
			return err
		}
	}
	_, err := n.Machine.Exec(ctx, "sh", "-euc", "cp "+CNIConfigPath+" /root/conflist; "+
		"umount /opt/cni/bin; for plugin in bridge host-local portmap; do cp /bin/true /opt/cni/bin/$plugin; done; "+
		"mkdir /data; echo 'data /data tmpfs defaults' >> /etc/fstab; mount /data; "+
		"systemctl enable --now kubelet containerd; systemctl restart "+AgentUnit)
	return err
}

// TaintOf returns the taint that ApplyRules sets for a condition.
func TaintOf(condition string) string {
	return "readiness.k8s.io/" + strings.ToLower(filepath.Base(condition))
}

// ApplyRules creates a continuous rule for each condition, which selects the named nodes.
func (s *Stack) ApplyRules(ctx context.Context, nodes []string, conditions ...string) error {
	file, err := os.CreateTemp("", "rules-*.yaml")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(file.Name()) }() // best effort: it is a temporary file
	for _, condition := range conditions {
		fmt.Fprintf(file, `---
apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata: {name: %s}
spec:
  nodeSelector: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%s]}]}
  conditions: [{type: %s, requiredStatus: "True"}]
  taint: {key: %s, effect: NoSchedule}
  enforcementMode: continuous
`, filepath.Base(TaintOf(condition)), strings.Join(nodes, ", "), condition, TaintOf(condition))
	}
	if err := file.Close(); err != nil {
		return err
	}
	return s.ControlPlane.Apply(ctx, file.Name())
}
