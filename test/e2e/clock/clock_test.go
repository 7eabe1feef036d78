package clock

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/barekernel"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestMain(m *testing.M) { barekernel.Main(m) }

const (
	node = "one"

	agentPath       = "/usr/bin/nodeagent"
	configPath      = "/etc/fettle/nodeagent.yaml"
	agentKubeconfig = "/etc/fettle/kubeconfig"
	adminKubeconfig = "/etc/admin.conf"

	// waitTimeout is long because the VM is emulated and shares its CPUs. The awaited steps normally take seconds.
	waitTimeout = 4 * time.Minute
)

// agentConfig has four checks: one with a minHold of hours, one that only a reboot clears, one that counts as flapping
// for hours, and one that passes. The timeouts are long because the VM is emulated and may get little CPU time.
const agentConfig = `nodeName: ` + node + `
kubeconfig: ` + agentKubeconfig + `
heartbeat: {interval: 3s, leaseDuration: 60s, statusTimeout: 2500ms}
checks:
- {name: held, kind: file, path: /held, condition: fettle.dev/HeldReady, interval: 10s, timeout: 9s, minHold: 4h}
- {name: latched, kind: file, path: /latched, condition: fettle.dev/LatchedReady, interval: 10s, timeout: 9s, clearing: reboot}
- {name: flapping, kind: file, path: /flapping, condition: fettle.dev/FlappingReady, interval: 10s, timeout: 9s, flapping: {changes: 3, within: 4h}}
- {name: well, kind: file, path: /well, condition: fettle.dev/WellReady, interval: 10s, timeout: 9s}
`

// TestClockJumpsChangeNoCondition puts one check in its minHold, latches one and makes one flap. It then moves the
// clock by hours, with the agent running and stopped. A real API server must see continuous heartbeats and no condition
// change.
func TestClockJumpsChangeNoCondition(t *testing.T) {
	if !barekernel.Inside() {
		runInVM(t)
		return
	}
	kube := clients(t)
	a := &agent{t: t, kube: kube}
	for _, file := range []string{"/held", "/latched", "/flapping", "/well"} {
		write(t, file)
	}
	a.start()
	defer a.stop()
	await.Within(waitTimeout).For(a.t, "all checks to pass", a.hasConditions("HeldReady=True/OK LatchedReady=True/OK FlappingReady=True/OK WellReady=True/OK"))
	for _, file := range []string{"/held", "/latched", "/flapping"} {
		must.NoError(t, os.Remove(file))
	}
	await.Within(waitTimeout).For(a.t, "the agent to report the missing files", a.hasConditions("HeldReady=False/FileMissing LatchedReady=False/FileMissing FlappingReady=False/FileMissing"))
	write(t, "/flapping")
	await.Within(waitTimeout).For(a.t, "the agent to report the restored file", a.hasConditions("FlappingReady=True/OK"))
	must.NoError(t, os.Remove("/flapping"))
	const all = "HeldReady=False/FileMissing LatchedReady=False/FileMissing FlappingReady=False/Flapping WellReady=True/OK"
	await.Within(waitTimeout).For(a.t, "the third change", a.hasConditions("FlappingReady=False/FileMissing"))
	for _, file := range []string{"/held", "/latched", "/flapping"} {
		write(t, file)
	}
	await.Within(waitTimeout).For(a.t, "flapping", a.hasConditions(all))
	a.awaitProgress()
	must.NoError(t, a.hasConditions(all)(t.Context()))

	w := watch(t, kube)
	for _, step := range []struct {
		name  string
		hours int
		stop  bool // stop the agent during the jump
	}{
		{"forward while the agent runs", 5, false},
		{"back while the agent runs", -10, false},
		{"to the same time before a start", 0, true},
		{"forward before a start", 10, true},
		{"far forward before a start", 100, true},
		{"back before a start", -110, true},
		{"to the correct time", 5, false},
	} {
		if step.stop {
			a.stop()
		}
		now := unix.NsecToTimeval(time.Now().Add(time.Duration(step.hours) * time.Hour).UnixNano())
		must.NoError(t, unix.Settimeofday(&now))
		if step.stop {
			a.start()
		}
		a.awaitProgress()
		if err := w.changes(); err != nil {
			t.Errorf("the clock was set %s: %v", step.name, err)
		}
	}
	must.NoError(t, a.hasConditions(all)(t.Context()))
	must.NoError(t, os.Remove("/well"))
	await.Within(waitTimeout).For(a.t, "the agent to report a new fault", a.hasConditions("WellReady=False/FileMissing"))
	await.Within(waitTimeout).For(a.t, "the watcher to observe the change", func(context.Context) error {
		if w.changes() == nil {
			return errors.New("no change observed")
		}
		return nil
	})
}

// runInVM reruns the test in a VM that has the agent and credentials for a cluster, whose controller detects silent
// agents.
func runInVM(t *testing.T) {
	tier.Full(t)
	ctx := t.Context()
	s := stack.ForTest(t, stack.Options{ControllerArgs: []string{"--host-lifecycle-grace-period=75s"}})
	joined := &corev1.Node{Name: node}
	must.NoError(t, s.Client.Create(ctx, joined))
	kubeconfig := func(path string, err error) string {
		must.NoError(t, err)
		path, err = s.ControlPlane.KubeconfigVia("10.0.2.2", path)
		must.NoError(t, err)
		return path
	}
	text := agentConfig
	for _, kind := range catalogue.Kinds() {
		if !kind.Template {
			text += "- {name: " + kind.Name + ", disabled: true}\n" // their results depend on the speed of the VM
		}
	}
	config := filepath.Join(t.TempDir(), "nodeagent.yaml")
	must.NoError(t, os.WriteFile(config, []byte(text), 0o600))
	barekernel.RunOn(t, barekernel.Machine{Network: true, Files: map[string]string{
		agentPath:       s.Program("nodeagent"),
		configPath:      config,
		agentKubeconfig: kubeconfig(s.ControlPlane.ServiceAccountKubeconfig(ctx, "fettle-system", "nodeagent", joined)),
		adminKubeconfig: kubeconfig(s.ControlPlane.Kubeconfig(), nil),
	}})
}

func clients(t *testing.T) kubernetes.Interface {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", adminKubeconfig)
	must.NoError(t, err)
	kube, err := kubernetes.NewForConfig(config)
	must.NoError(t, err)
	return kube
}

// agent starts and stops the agent process in the VM, as an init system would.
type agent struct {
	t    *testing.T
	kube kubernetes.Interface
	run  *exec.Cmd
}

func (a *agent) start() {
	a.t.Helper()
	a.run = exec.Command(agentPath, "run", "--config="+configPath) //nolint:noctx // it lives until stop
	a.run.Stdout, a.run.Stderr = os.Stdout, os.Stdout
	must.NoError(a.t, a.run.Start())
}

func (a *agent) stop() {
	a.t.Helper()
	must.NoError(a.t, a.run.Process.Signal(unix.SIGTERM))
	must.NoError(a.t, a.run.Wait())
}

// hasConditions checks that the Node has every condition in want, a list of Type=Status/Reason.
func (a *agent) hasConditions(want string) func(context.Context) error {
	return func(ctx context.Context) error {
		n, err := a.kube.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{})
		if err != nil {
			return err
		}
		got := fettleConditions(n)
		for c := range strings.FieldsSeq(want) {
			condition, status, _ := strings.Cut(c, "=")
			if got["fettle.dev/"+condition] != status {
				return fmt.Errorf("%s is %q, want %q", condition, got["fettle.dev/"+condition], status)
			}
		}
		return nil
	}
}

// fettleConditions returns "status/reason" for each of the Node's fettle.dev conditions.
func fettleConditions(n *corev1.Node) map[string]string {
	got := map[string]string{}
	for _, c := range n.Status.Conditions {
		if strings.HasPrefix(string(c.Type), "fettle.dev/") {
			got[string(c.Type)] = string(c.Status) + "/" + c.Reason
		}
	}
	return got
}

// awaitProgress waits for three new heartbeats and for a new run of every check.
func (a *agent) awaitProgress() {
	a.t.Helper()
	var renewal metav1.MicroTime
	for range 4 { // the first renewal may be an old one
		await.Within(waitTimeout).For(a.t, "a heartbeat", func(ctx context.Context) error {
			lease, err := a.kube.CoordinationV1().Leases(fettlev1alpha1.LeaseNamespace).Get(ctx, node, metav1.GetOptions{})
			if err == nil && (lease.Spec.RenewTime == nil || lease.Spec.RenewTime.Equal(&renewal)) {
				err = errors.New("the Lease was not renewed")
			}
			if err == nil {
				renewal = *lease.Spec.RenewTime
			}
			return err
		})
	}
	var lastRuns map[string]time.Time
	for range 2 {
		await.Within(waitTimeout).For(a.t, "the checks to run", func(ctx context.Context) error {
			now, err := lastCheckRuns(ctx)
			for check, at := range now {
				if lastRuns[check].Equal(at) {
					err = errors.Join(err, fmt.Errorf("check %s has not run again", check))
				}
			}
			if err == nil {
				lastRuns = now
			}
			return err
		})
	}
}

// lastCheckRuns returns the time of the last run of each check.
func lastCheckRuns(ctx context.Context) (map[string]time.Time, error) {
	out, err := exec.CommandContext(ctx, agentPath, "status", "--output=json").Output()
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || exit.ExitCode() != 1) { // 1 means that the node is unhealthy
		return nil, fmt.Errorf("nodeagent status: %w", err)
	}
	var got struct {
		Health struct {
			Checks []struct {
				Name     string
				LastLook time.Time
			}
		}
	}
	if err := json.Unmarshal(out, &got); err != nil {
		return nil, fmt.Errorf("nodeagent status: %w: %s", err, out)
	}
	at := map[string]time.Time{}
	for _, c := range got.Health.Checks {
		at[c.Name] = c.LastLook
	}
	if len(at) != 4 {
		return nil, fmt.Errorf("nodeagent status reports the checks %v, want 4", at)
	}
	return at, nil
}

// watcher records the changes of a Node's conditions.
type watcher struct {
	mu       sync.Mutex
	previous map[string]string
	found    []string
}

// watch starts a watcher that observes every later version of the Node.
func watch(t *testing.T, kube kubernetes.Interface) *watcher {
	t.Helper()
	n, err := kube.CoreV1().Nodes().Get(t.Context(), node, metav1.GetOptions{})
	must.NoError(t, err)
	versions, err := kube.CoreV1().Nodes().Watch(t.Context(), metav1.ListOptions{
		ResourceVersion: n.ResourceVersion, FieldSelector: fields.OneTermEqualSelector("metadata.name", node).String(),
	})
	must.NoError(t, err)
	w := &watcher{previous: fettleConditions(n)}
	go func() {
		for event := range versions.ResultChan() {
			w.observe(event.Object)
		}
		w.observe(nil)
	}()
	t.Cleanup(versions.Stop)
	return w
}

func (w *watcher) observe(object any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n, ok := object.(*corev1.Node)
	if !ok {
		w.found = append(w.found, fmt.Sprintf("the watch ended: %v", object))
		return
	}
	if now := fettleConditions(n); !maps.Equal(now, w.previous) {
		w.found = append(w.found, fmt.Sprintf("the conditions changed from %v to %v", w.previous, now))
		w.previous = now
	}
}

// changes returns the changes since the last call as an error, or nil if there were none.
func (w *watcher) changes() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	found := w.found
	w.found = nil
	if len(found) == 0 {
		return nil
	}
	return errors.New(strings.Join(found, "\n"))
}

func write(t *testing.T, path string) {
	t.Helper()
	must.NoError(t, os.WriteFile(path, nil, 0o644))
}
