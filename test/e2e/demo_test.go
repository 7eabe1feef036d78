package e2e

import (
	"net/http"
	"net/http/cookiejar"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestDemo(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	t.Run("plays the README and lets the user cause a fault", func(t *testing.T) {
		t.Parallel()
		demo := startDemo(t, withoutPrivileges, "demo", "HOLD=true")
		out := demo.readUntil("The faults are:")
		assertPageShows(t, "README.md", out)
		assertInOrder(t, out,
			"Simulated:", "48 of 48 take pods", "Automatic, 0 of 48 nodes faulty",
			"reboot: Succeeded", "default/train-gpu-b5", "$ kubectl fettle ticket gpu-b5",
			"Node gpu-b5 is in service", "SIM-1311   SIM-9001",
			"--bad-spare", "serial SIM-9002", "1 of 8 GPUs failed the load test", "Node gpu-f8 is in service", "gpu-driver is halted", "DriverNotLoaded", "rolled back to revision 1",
			"16 of 16 nodes complete", "48 of 48 take pods", "Nothing needs a person",
			"$ kubectl fettle history --since 7d", "The records go back to", "GPU hours lost:", "BAD-ROLLOUT", "gpu-driver 1.1.0   4 ", "RDMA card SIM-1311")
		if _, history, _ := strings.Cut(out, "history --since 7d"); regexp.MustCompile(`REPEAT-OFFENDER|DriverNotLoaded|WorkFailed`).MatchString(history) {
			t.Errorf("the history blames the victims of the rollout:\n%s", history)
		}
		assertServes(t, regexp.MustCompile(`http://127\S+`).FindString(out))

		export := regexp.MustCompile(`export KUBECONFIG=.*`).FindString(out)
		terminal := func(commands string, want ...string) {
			t.Helper()
			cmd := exec.CommandContext(t.Context(), "timeout", "5m", "bash", "-euc", export+"\n"+commands)
			cmd.Env = append(cmd.Environ(), "HOME="+t.TempDir())
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%s: %v\n%s", commands, err, out)
			}
			assertInOrder(t, string(out), want...)
		}
		tutorial := codeBlocks(t, "docs/getting-started.md", "sh")
		terminal(tutorial[0], "Action:", "replace the GPU", "SIM-1807", "Safe to switch off:  yes", "Fault: RowRemapFailed")
		terminal(tutorial[1], "Node gpu-c2 is in service", "SIM-1807   SIM-9004")
		terminal("kubectl fettle reboot gpu-a7 --reason=test --when-idle --yes --wait", "Succeeded")
		terminal("! fettle-demo break gpu-z9 fan", "gpu-a1 to gpu-f8")
		terminal("! fettle-demo break gpu-a1 flood", "the faults are")
		terminal("! fettle-demo fix gpu-a1", "has no faulty part")
		terminal("! KUBECONFIG=$HOME/config fettle-demo fix gpu-a1", "not that of a running demo")

		demo.interrupt()
		demo.readUntil("has stopped its processes")
		demo.finish()
	})

	t.Run("cleans up after Ctrl-C during its start", func(t *testing.T) {
		tier.Full(t)
		t.Parallel()
		demo := startDemo(t, withoutPrivileges, "demo")
		demo.readUntil("Adding the nodes")
		demo.interrupt()
		demo.readUntil("has stopped its processes")
		demo.finish()
	})
}

func TestDemoWithReboots(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	tier.Root(t)
	t.Run("runs all steps", func(t *testing.T) {
		t.Parallel()
		out, code := startDemo(t, nil, "demo-reboots").finish()
		if code != 0 {
			t.Fatalf("exit status %d", code)
		}
		assertInOrder(t, out,
			"all nodes are healthy", "breaking /etc/cni/net.d/10-bridge.conflist on rack1-b", "its agent reported the fault",
			"CNIConfigInvalid", "readiness.k8s.io/network=pending:NoSchedule", "repairing it", "the taint is removed",
			"rolling out package hello", "was cordoned and rebooted, and passed the health gate", "stays cordoned; the rollout is halted before",
			"repairing it", "is schedulable again", "$ kubectl fettle retry hello", "all nodes are complete",
			"stopping containerd on rack2-a", "waits for approval", "$ kubectl fettle repairs approve rack2-a", "the agent restarted containerd", "restartUnits: Succeeded")
		assertPageShows(t, "docs/host-changes.md", out)
	})

	t.Run("cleans up after Ctrl-C", func(t *testing.T) {
		t.Parallel()
		demo := startDemo(t, nil, "demo-reboots")
		demo.readUntil("breaking /etc/cni/net.d/10-bridge.conflist")
		demo.interrupt()
		demo.readUntil("everything is cleaned up")
		if _, code := demo.finish(); code == 0 {
			t.Error("exit status 0")
		}
	})
}

func assertInOrder(t *testing.T, out string, want ...string) {
	t.Helper()
	rest := out
	for _, text := range want {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			t.Fatalf("%q is missing or out of order in\n%s", text, out)
		}
	}
}

// assertPageShows checks that a demo printed the lines of a page's console blocks, in order. "..." ends a shortened
// line. Ages and generated names differ between runs, and so does the order of the machines in a rollout.
func assertPageShows(t *testing.T, page, out string) {
	t.Helper()
	varying := regexp.MustCompile(`\b([0-9]+[ms])+\b|rack[0-9]-[a-z]|-[0-9a-f]{8}\b`)
	normalize := func(text string) string {
		return strings.Join(strings.Fields(varying.ReplaceAllString(text, "X")), " ")
	}
	var shown []string
	for line := range strings.Lines(strings.Join(codeBlocks(t, page, "console"), "")) {
		shown = append(shown, strings.TrimSuffix(normalize(line), "..."))
	}
	assertInOrder(t, normalize(out), shown...)
}

func codeBlocks(t *testing.T, page, language string) (blocks []string) {
	t.Helper()
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(readPage(t, page), -1) {
		blocks = append(blocks, match[1])
	}
	if len(blocks) == 0 {
		t.Fatalf("%s has no %s block", page, language)
	}
	return blocks
}

func assertServes(t *testing.T, link string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, link, nil)
	must.NoError(t, err)
	cookies, err := cookiejar.New(nil)
	must.NoError(t, err)
	response, err := (&http.Client{Jar: cookies}).Do(request)
	must.NoError(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Errorf("%s: %s", link, response.Status)
	}
}
