package daemonset

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

// limitedNodeWright has one package, which uses all the memory and CPU time that it can get and then reboots the node.
const limitedNodeWright = `apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata:
  name: bounded
spec:
  packages:
    limits:
      image: 10.0.2.2:%s/limits
      version: 1.0.0
      interrupt: {type: reboot}
      resources: {cpuRequest: 100m, cpuLimit: 200m, memoryRequest: 32Mi, memoryLimit: 64Mi}
`

// limitsApply records the step's cgroup limits. The first attempt exhausts the memory limit and is killed. The second
// runs a busy loop and is throttled.
const limitsApply = `#!/bin/sh
group=/sys/fs/cgroup$(cut -d: -f3 /proc/self/cgroup)
mkdir -p /var/lib/bounded
cat $group/memory.max > /var/lib/bounded/memory
cut -d' ' -f1,2 $group/cpu.max > /var/lib/bounded/cpu
if [ ! -e /var/lib/bounded/greedy ]; then touch /var/lib/bounded/greedy; tail /dev/zero; fi
i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done
grep nr_throttled $group/cpu.stat > /var/lib/bounded/throttled
cat /proc/sys/kernel/random/boot_id >> /var/lib/bounded/boots
`

const limitsPostInterrupt = `#!/bin/sh
cat /proc/sys/kernel/random/boot_id >> /var/lib/bounded/boots
`

// packageWithReboot checks that the controller admits the node, that the agent's pod runs the steps as systemd units
// within their resource limits, and that the node reboots once.
func packageWithReboot(t *testing.T, w *fixture) {
	ctx := t.Context()
	port := w.serveLimits(t)
	manifest := filepath.Join(t.TempDir(), "bounded.yaml")
	must.NoError(t, os.WriteFile(manifest, fmt.Appendf(nil, limitedNodeWright, port), 0o600))
	before, err := w.vm.BootID(ctx)
	must.NoError(t, err)
	await.Within(waitTimeout).For(t, "the webhook to accept the NodeWright", func(ctx context.Context) error {
		_, err := w.ControlPlane.Kubectl(ctx, "apply", "-f", manifest)
		return err
	})
	// The drain evicts both replicas, so the standby has to finish the rollout.
	await.Within(waitTimeout).For(t, "the standby to lead", w.ledBy("standby/"))
	await.Within(waitTimeout).For(t, "the package to be complete", func(ctx context.Context) error {
		var nw nodewrightv1alpha1.NodeWright
		if err := w.Client.Get(ctx, client.ObjectKey{Name: "bounded"}, &nw); err != nil {
			return err
		}
		node, err := w.GetNode(ctx, nodeName)
		if err != nil {
			return err
		}
		if nw.Status.Status != nodewrightv1alpha1.StatusComplete || node.Spec.Unschedulable {
			return fmt.Errorf("the NodeWright is %+v; unschedulable: %t", nw.Status, node.Spec.Unschedulable)
		}
		return nil
	})
	after, err := w.vm.BootID(ctx)
	must.NoError(t, err)
	for file, want := range map[string]string{
		"memory": "67108864\n", "cpu": "20000 100000\n", "boots": before + "\n" + after + "\n",
	} {
		if got := w.guest(t, "cat", "/var/lib/bounded/"+file); got != want {
			t.Errorf("%s: %q, want %q", file, got, want)
		}
	}
	if throttled := strings.TrimSpace(w.guest(t, "cat", "/var/lib/bounded/throttled")); throttled == "nr_throttled 0" || !strings.HasPrefix(throttled, "nr_throttled ") {
		t.Errorf("the step was not throttled: %q", throttled)
	}
	if killed := w.guest(t, "sh", "-c", "journalctl --no-pager --output=cat --unit='fettle-bounded-*' | grep -c \"Failed with result 'oom-kill'\" || true"); killed != "1\n" && killed != "1" {
		t.Errorf("got %q OOM-killed steps, want 1", killed)
	}
	await.Within(waitTimeout).For(t, "the node to be healthy", w.healthy())
	if c := node(w.node(t), "nodewright.nvidia.com/bounded/NotReady"); c != corev1.ConditionFalse {
		t.Errorf("the NodeWright's node condition is %q, want False", c)
	}
	await.Within(waitTimeout).For(t, "the replicas to return", w.controllerRuns, w.ledBy("controller-"))
}

func node(n *corev1.Node, condition string) corev1.ConditionStatus {
	for _, c := range n.Status.Conditions {
		if string(c.Type) == condition {
			return c.Status
		}
	}
	return ""
}

// serveLimits serves the package's image on loopback, which the VM reaches as 10.0.2.2. The registry uses TLS with a
// private CA that only the VM trusts.
func (w *fixture) serveLimits(t *testing.T) (port string) {
	t.Helper()
	folder := t.TempDir()
	must.NoError(t, os.MkdirAll(filepath.Join(folder, "skyhook_dir"), 0o755))
	modes := map[string]any{}
	for mode, script := range map[string]string{
		"apply": limitsApply, "apply-check": "#!/bin/sh\ntest -s /var/lib/bounded/throttled\n",
		"post-interrupt": limitsPostInterrupt, "post-interrupt-check": "#!/bin/sh\ntest -s /var/lib/bounded/boots\n",
	} {
		file := strings.ReplaceAll(mode, "-", "_") + ".sh"
		must.NoError(t, os.WriteFile(filepath.Join(folder, "skyhook_dir", file), []byte(script), 0o755))
		modes[mode] = []map[string]any{{"name": mode, "path": file, "arguments": []string{}, "returncodes": []int{0}, "on_host": true, "idempotence": true, "upgrade_step": false}}
	}
	text, err := json.Marshal(map[string]any{"schema_version": "v1", "package_name": "limits", "package_version": "1.0.0", "expected_config_files": []string{}, "modes": modes})
	must.NoError(t, err)
	must.NoError(t, os.WriteFile(filepath.Join(folder, "config.json"), text, 0o644))

	archive := filepath.Join(t.TempDir(), "limits.tar")
	if out, err := exec.CommandContext(t.Context(), w.Path("bin/tools/image"), "--output", archive, "--tag", "fettle.dev/limits:1.0.0", "--folder", folder+"=/skyhook-package").CombinedOutput(); err != nil {
		t.Fatalf("build the package image: %v\n%s", err, out)
	}
	certificate, key, err := cert.GenerateSelfSignedCertKey("10.0.2.2", []net.IP{net.IPv4(127, 0, 0, 1)}, nil)
	must.NoError(t, err)
	pair, err := tls.X509KeyPair(certificate, key)
	must.NoError(t, err)
	server := httptest.NewUnstartedServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	server.StartTLS()
	t.Cleanup(server.Close)
	const trustStore = "/etc/ssl/certs/ca-certificates.crt"
	w.guest(t, "sh", "-c", `printf %s "$1" >> `+trustStore, "sh", string(certificate))
	_, port, _ = strings.CutLast(server.URL, ":")
	image, err := tarball.ImageFromPath(archive, nil)
	must.NoError(t, err)
	at, err := name.ParseReference("127.0.0.1:" + port + "/limits:1.0.0")
	must.NoError(t, err)
	must.NoError(t, remote.Write(at, image, remote.WithContext(t.Context()), remote.WithTransport(server.Client().Transport)))
	return port
}
