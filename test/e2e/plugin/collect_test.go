package plugin

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// writeStepLog appends lines to the log file of a step, all with the same time.
func (a *agentPod) writeStepLog(t *testing.T, step string, day int, lines ...string) {
	t.Helper()
	path := filepath.Join(a.hostRoot, fmt.Sprintf("var/log/skyhook/logs/output/1.0.0/%s-2001-01-%02d-000000.log", step, day))
	must.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	must.NoError(t, err)
	defer file.Close()
	var content strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&content, "[out]2001-01-%02dT00:00:01.000000 %s\n", day, line)
	}
	_, err = file.WriteString(content.String())
	must.NoError(t, err)
}

func TestLogs(t *testing.T) {
	t.Parallel()
	c := shared(t)
	f := c.addNodes(t, "logs", fleet.Options{Nodes: 2})
	c.apply(t, packagesOn("logs", "", "output: {version: 1.0.0"))
	c.awaitStatus(t, "logs", nodewrightv1alpha1.StatusComplete)
	node, unit := f.Name(0), f.Name(1)
	pod := c.addAgentPod(t, node, "")
	pod.writeStepLog(t, "apply.sh", 1, "applied", "\x1b[2Jcleared")
	pod.writeStepLog(t, "config.sh", 2, "configured")
	must.NoError(t, c.Client.Status().Patch(t.Context(), &fettlev1alpha1.Host{Name: unit},
		client.RawPatch(types.MergePatchType, []byte(`{"status":{"agent":{"mode":"Service"}}}`))))

	reader := c.viewerWith(t, "logs-reader", `{apiGroups: [""], resources: [pods], verbs: [list]}`, `{apiGroups: [""], resources: [pods/exec], verbs: [create]}`)
	inOrder(t, mustAs(t, reader, "logs", node, "output").Stdout, "== apply.sh of output 1.0.0 (NodeWright logs)", "applied", `\u001b[2Jcleared`, "== config.sh", "configured")
	for _, flag := range []string{"--tail=1", "--stage=config"} {
		if out := c.outputOf(t, "logs", node, "output", flag, "-o", "json"); strings.Count(out, "\n") != 1 || !strings.Contains(out, `"text":"configured"`) {
			t.Errorf("%s: %s", flag, out)
		}
	}
	r := c.run(t, "package", "logs", "output", "--nodewright", "logs")
	inOrder(t, r.Stdout, "["+node+"] ", "configured", "["+unit+"] ", "state complete")
	contains(t, r.Stderr, "runs as a systemd unit", "nodeagent logs output")
	failsInOneLine(t, reader, []string{"logs", node, "nope"}, "package nope has no output")
	failsInOneLine(t, reader, []string{"logs", "nope", "output"}, `node "nope" does not exist`)
	r = finish(t, command(t, c.viewerWith(t, "logs-viewer", `{apiGroups: [""], resources: [pods], verbs: [list]}`), "logs", node, "output"))
	if r.Code != 1 || !strings.Contains(r.Stdout, "state complete") || !strings.Contains(r.Stderr, "may not create pods/exec in namespace fettle-system") {
		t.Errorf("without pods/exec: %s", r)
	}

	// Following prints each line once, also after a burst and while the pod was gone.
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	must.NoError(t, err)
	defer output.Close()
	follow := command(t, c.Kubeconfig(), "logs", node, "output", "-f", "--tail", "1")
	follow.Stdout, follow.Stderr = output, output
	must.NoError(t, follow.Start())
	awaitCount := func(text string, want int) {
		t.Helper()
		await.For(t, "logs -f prints "+text, func(context.Context) error {
			if printed, _ := os.ReadFile(output.Name()); strings.Count(string(printed), text) != want {
				return fmt.Errorf("want %d in:\n%s", want, printed)
			}
			return nil
		})
	}
	awaitCount("configured", 1)
	setPhase := func(phase corev1.PodPhase) {
		must.NoError(t, c.Client.Status().Patch(t.Context(), &corev1.Pod{Namespace: "fettle-system", Name: "nodeagent-" + node},
			client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"status":{"phase":%q}}`, phase))))
	}
	setPhase(corev1.PodPending)
	awaitCount("retrying", 1)
	pod.writeStepLog(t, "config.sh", 2, strings.Fields(strings.Repeat("configured ", 500))...)
	pod.writeStepLog(t, "post_interrupt.sh", 3, "back")
	setPhase(corev1.PodRunning)
	awaitCount("  back", 1)
	awaitCount("configured", 501)
	awaitCount("applied", 0)
	must.NoError(t, follow.Process.Signal(os.Interrupt))
	if _ = follow.Wait(); follow.ProcessState.ExitCode() != 130 {
		t.Errorf("after Ctrl-C: %v", follow.ProcessState)
	}
}

func TestJoin(t *testing.T) {
	t.Parallel()
	c := shared(t)
	node := c.addNodes(t, "join", fleet.Options{Nodes: 1}).Name(0)
	admin := c.viewerWith(t, "join-admin", `{apiGroups: [""], resources: [serviceaccounts/token], resourceNames: [nodeagent], verbs: [create]}`)
	r := mustAs(t, admin, "join", node)
	if contains(t, r.Stderr, "works only on this machine", "nodeName: "+node); strings.Contains(r.Stdout, "client-") {
		t.Errorf("the kubeconfig has the user's credentials:\n%s", r.Stdout)
	}
	config, err := clientcmd.RESTConfigFromKubeConfig([]byte(r.Stdout))
	must.NoError(t, err)
	review, err := kubernetes.NewForConfigOrDie(config).AuthenticationV1().SelfSubjectReviews().Create(t.Context(), &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
	must.NoError(t, err)
	if user := review.Status.UserInfo; user.Username != "system:serviceaccount:fettle-system:nodeagent" || fmt.Sprint(user.Extra["authentication.kubernetes.io/node-name"]) != "["+node+"]" {
		t.Errorf("the kubeconfig authenticates as %+v", user)
	}
	viewer := c.viewerWith(t, "join-viewer")
	contains(t, mustAs(t, viewer, "join", node, "--dry-run", "--api-server", "https://api.example.com").Stdout, "server: https://api.example.com", "token: none-in-a-dry-run")
	failsInOneLine(t, viewer, []string{"join", node, "--api-server", "https://api.example.com"}, "may not create serviceaccounts/token")
	failsInOneLine(t, admin, []string{"join", "nope"}, `node "nope" does not exist`)
}

// unpack returns the files of a bundle by their path below its directory, and their total size.
func unpack(t *testing.T, archive io.Reader) (files map[string]string, size int) {
	t.Helper()
	unzipped, err := gzip.NewReader(archive)
	must.NoError(t, err)
	files = map[string]string{}
	for entries := tar.NewReader(unzipped); ; {
		header, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return files, size
		}
		must.NoError(t, err)
		content, err := io.ReadAll(entries)
		must.NoError(t, err)
		_, name, _ := strings.Cut(header.Name, "/")
		files[name], size = string(content), size+len(content)
	}
}

func TestSupportBundle(t *testing.T) {
	t.Parallel()
	c := shared(t)
	node := c.addNodes(t, "bundle", fleet.Options{Nodes: 1}).Name(0)
	manifest := packagesOn("bundle", "", "private: {version: 1.0.0, env: [{name: LICENSE, value: hidden-in-env}], configMap: {a.conf: hidden-in-config}")
	_, err := c.Kubectl(t.Context(), "apply", "-f", manifestFile(t, manifest)) // adds a copy of the manifest as an annotation
	must.NoError(t, err)
	c.awaitStatus(t, "bundle", nodewrightv1alpha1.StatusComplete)
	c.apply(t, strings.Replace(repairPolicyOn("bundle", "DryRun"), "{reboot: {}}", "{runPackage: {image: p, version: 1.0.0, configMap: {a: hidden-in-policy}}}", 1))
	c.apply(t, `{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: bundle}, spec: {nodeName: gone, reason: password=hidden-in-reason,
  steps: [{runPackage: {image: p, version: 1.0.0, env: [{name: KEY, value: hidden-in-step}]}}]}}`)
	c.addAgentPod(t, node, strings.Repeat("an early line\n", 30000)+"step printed hidden-in-env and password=hidden-by-pattern\n")

	path := filepath.Join(t.TempDir(), "bundle.tar.gz")
	contains(t, c.outputOf(t, "support-bundle", "--file", path, "--node", node), "Wrote "+path)
	failsInOneLine(t, c.Kubeconfig(), []string{"support-bundle", "--file", path}, "already exists")
	file, err := os.Open(path)
	must.NoError(t, err)
	defer file.Close()
	if info, _ := file.Stat(); info.Mode().Perm() != 0o600 {
		t.Errorf("the mode is %v", info.Mode())
	}
	files, _ := unpack(t, file)
	log := "logs/" + node + "_nodeagent-" + node + ".log"
	for name, want := range map[string]string{
		"nodewrights.yaml": "name: LICENSE", "hostworks.yaml": "name: LICENSE", "hosts.yaml": node, "nodes.yaml": node, "cluster-events.yaml": "kind: NodeWright",
		"repairpolicies.yaml": "name: bundle", "maintenances.yaml": "name: KEY",
		"agent-leases.yaml": node, "versions.txt": "gitVersion", "summary.yaml": log, log: "step printed [redacted] and password=[redacted]",
	} {
		if !strings.Contains(files[name], want) {
			t.Errorf("no %q in %s; summary:\n%s", want, name, files["summary.yaml"])
		}
	}
	for name, content := range files {
		if strings.Contains(content, "hidden-") {
			t.Errorf("%s has a secret", name)
		}
	}

	files, size := unpack(t, strings.NewReader(c.outputOf(t, "support-bundle", "--file", "-", "--node", node, "--max-size", "256Ki")))
	if contains(t, files["summary.yaml"], "are left out"); size > 256<<10 || !strings.HasSuffix(files[log], "password=[redacted]\n") {
		t.Errorf("the bundle has %d bytes, or lacks the end of the log", size)
	}
	files, _ = unpack(t, strings.NewReader(mustAs(t, c.viewerWith(t, "bundle-viewer"), "support-bundle", "--file", "-").Stdout))
	contains(t, strings.Join(strings.Fields(files["summary.yaml"]), " "), "may not list pods", "may not list events")
	contains(t, files["nodes.yaml"], node)
}
