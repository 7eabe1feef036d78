package catalogue

import (
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/reasons"
)

// softwareChecks examine no hardware. Every other built-in check, including a new one, must classify its reasons.
var softwareChecks = []string{
	"cni-config", "cni-daemon", "cni-addresses", "cni-status", "forwarding", "service-proxy", "default-route", "tunnel-mtu",
	"root-filesystem", "filesystems", "mount", "device-mapper", "iscsi", "csi-drivers", "lvm",
	"clock", "process-ids", "file-handles", "conntrack", "neighbour-table", "kernel-taints", "pressure", "reboot-required",
	"gpu-driver", "gpu-mig", "gpu-versions", "gpu-processes", "gpu-device-plugin",
	"container-runtime", "runtime-network", "kubelet", "systemd-units", "container-images",
	"agent-config", "agent-heartbeat", "agent-work",
	"exec", "http", "tcp", "file", "grpc", "dns", "log-pattern", "journal-pattern", "file-pattern",
}

func TestEveryHardwareReasonHasOneClass(t *testing.T) {
	classes := map[string]reasons.Class{}
	for _, k := range Kinds() {
		for _, r := range k.Reasons {
			isFault := r.Severity == reasons.Fatal || r.Severity == reasons.Degraded
			if isFault && r.Class == "" && !slices.Contains(softwareChecks, k.Name) {
				t.Errorf("reason %s of check %s has no class", r.Name, k.Name)
			}
			if other, seen := classes[r.Name]; seen && other != r.Class {
				t.Errorf("reason %s has the classes %q and %q", r.Name, other, r.Class)
			}
			if r.Class == reasons.Broken && r.Severity != reasons.Fatal {
				t.Errorf("reason %s is broken, but only %s", r.Name, r.Severity)
			}
			classes[r.Name] = r.Class
		}
	}
}
