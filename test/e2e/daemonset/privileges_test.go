package daemonset

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

// privilegesConfig has one custom check of each kind that docs/operations/privileges.md lists. The checks that are compared
// have long timeouts: the pod has the lowest CPU weight in an emulated VM, and runs them while its other containers start.
const privilegesConfig = `checks:
- {name: interfaces, interfaces: [fettle0], <<: &slow {interval: 5m, timeout: 45s}}
- {name: clock, <<: *slow}
- {name: cni-config, <<: *slow}
- {name: conntrack, <<: *slow}
- {name: container-runtime, <<: *slow}
- {name: csi-drivers, <<: *slow}
- {name: default-route, <<: *slow}
- {name: kernel-log, <<: *slow}
- {name: kubelet, <<: *slow}
- {name: neighbour-table, <<: *slow}
- {name: network-log, <<: *slow}
- {name: node-storage, <<: *slow}
- {name: runtime-network, <<: *slow}
- {name: service-proxy, <<: *slow}
- {name: storage-log, <<: *slow}
- {name: systemd-units, <<: *slow}
- {name: agent-work, <<: *slow}
- {name: a-mount, kind: mount, path: /, writeCheck: true, <<: *slow}
- {name: of-the-image, kind: exec, command: [/usr/bin/nodeagent, version], <<: *slow}
- {name: of-the-machine, kind: exec, command: [/usr/bin/true], <<: *slow}
- {name: a-port, kind: tcp, address: "127.0.0.1:10248", <<: *slow}
- {name: a-page, kind: http, url: "http://127.0.0.1:10248/healthz", <<: *slow}
- {name: a-file, kind: file, path: /etc/hostname, <<: *slow}
- {name: a-pattern, kind: log-pattern, pattern: no kernel logs this, <<: *slow}
`

// allPrivileges is the key of the pod from which no privilege is removed.
const allPrivileges = ""

// expectation compares the output of a pod without one privilege with that of the pod with all of them. It returns an
// error if the documented effect is missing.
type expectation func(without, with podOutput) error

// expectations covers every row of docs/operations/privileges.md, keyed by the check or function and then by the missing
// privilege. Rows that need no privilege are tested on the pod that has all of them.
var expectations = map[string]map[string]expectation{
	"cni-config, cni-addresses, cni-status": {"/host": doesNotStart, "runAsUser": verdictUnknown("cni-config")},
	"cni-daemon":                            {"/host": doesNotStart, "runAsUser": verdictUnknown("cni-daemon")},
	"service-proxy":                         {"hostNetwork": verdictNot("service-proxy", "ok")},
	"interfaces, default-route":             {"hostNetwork": all(verdictNot("interfaces", "ok"), differs("default-route"))},
	"root-filesystem, filesystems":          {"/host": doesNotStart},
	"node-storage": {
		"/host": doesNotStart, "/var/lib/fettle": sameVerdict("node-storage"), "runAsUser": sameVerdict("node-storage"), "CAP_SYSLOG": sameVerdict("node-storage"),
	},
	"mount":             {"/host": all(doesNotStart, withAllPrivileges(reason("a-mount", "MountNotCheckable")))},
	"clock, agent-work": {allPrivileges: all(verdictNot("clock", "unknown"), verdictNot("agent-work", "unknown"))},
	"disks, raid-arrays, device-mapper, iscsi": {"/host": doesNotStart},
	"nvme-health, lvm":                         {"/host": doesNotStart},
	"csi-drivers":                              {"/host": doesNotStart, "runAsUser": verdictUnknown("csi-drivers")},
	"process-ids, file-handles, kernel-taints, pressure, memory-errors": {"/host": doesNotStart},
	"bmc":             {"/host": doesNotStart},
	"reboot-required": {"/host": doesNotStart},
	"neighbour-table, forwarding, tunnel-mtu": {"/host": doesNotStart, "hostNetwork": differs("neighbour-table")},
	"conntrack": {"/host": doesNotStart, "hostNetwork": reason("conntrack", "OK")},
	"kernel-log, storage-log, network-log, gpu-xid, accelerator-log, log-pattern": {"/host": doesNotStart, "CAP_SYSLOG": all(verdictUnknown("kernel-log"), verdictUnknown("storage-log"), verdictUnknown("network-log"), verdictUnknown("a-pattern"))},
	"gpu-pci, gpu-driver, infiniband":                                             {"/host": doesNotStart},
	"gpu-nvml, gpu-devices, gpu-recovery, gpu-memory, gpu-nvlink, gpu-fabric, gpu-clocks, gpu-temperature, gpu-mig, gpu-versions, gpu-processes, gpu-device-plugin": {"/host": doesNotStart},
	"gpu-cuda, gpu-load-test, gpu-test-schedule":                          {"/host": doesNotStart},
	"container-runtime, runtime-network, pod-sandboxes, container-images": {"/host": doesNotStart, "runAsUser": all(verdictUnknown("container-runtime"), verdictUnknown("runtime-network"))},
	"kubelet":                             {"hostNetwork": verdictNot("kubelet", "ok"), "/host": doesNotStart},
	"systemd-units":                       {"/run/dbus": verdictUnknown("systemd-units"), "runAsUser": verdictUnknown("systemd-units"), "appArmorProfile": leftOutIfDBusMediated("systemd-units")},
	"agent-config":                        {"/etc/fettle": usesDefaultConfig},
	"agent-heartbeat":                     {"hostNetwork": preflightFails("API server"), "token": runsWithoutCluster},
	"exec":                                {allPrivileges: all(reason("of-the-image", "OK"), reason("of-the-machine", "ExecNotRunnable"))},
	"http, tcp, grpc, dns":                {"hostNetwork": all(verdictNot("a-page", "ok"), verdictNot("a-port", "ok"))},
	"file, file-pattern, journal-pattern": {"/host": doesNotStart},
	"publishing: conditions, Host, Lease, events": {"hostNetwork": preflightFails("API server"), "token": runsWithoutCluster},
	"starting systemd units on the host": {
		"/run/dbus": preflightFails("transient unit"), "runAsUser": preflightFails("transient unit"), "appArmorProfile": leftOutIfDBusMediated("systemd-units"),
	},
	"state across restarts, key for sealed values":         {"/var/lib/fettle": preflightFails("state folder"), "runAsUser": preflightFails("state folder")},
	"`nodeagent status`, on the host and in the container": {"/run/fettle": statusUnreachable},
	"packages and their logs":                              {"/var/lib/skyhook": preflightFails("folders of packages"), "/var/log/skyhook": preflightFails("folders of packages")},
	"images of packages":                                   {"/var/lib/fettle": preflightFails("files of any owner")},
	"steps of packages, restarts of services, reboots": {
		"/run/dbus": preflightFails("transient unit"), "runAsUser": preflightFails("transient unit"), "appArmorProfile": leftOutIfDBusMediated("systemd-units"),
	},
}

// testedInHostwork are the capabilities that TestWorkInACluster in test/e2e/hostwork removes one by one.
var testedInHostwork = []string{"CAP_CHOWN", "CAP_DAC_OVERRIDE", "CAP_FOWNER", "CAP_FSETID"}

// privileges runs a copy of the DaemonSet's pod without each privilege and checks the effect that docs/operations/privileges.md
// describes.
func privileges(t *testing.T, w *fixture) {
	removed := map[string]bool{allPrivileges: true}
	for _, byPrivilege := range expectations {
		for p := range byPrivilege {
			removed[p] = true
		}
	}
	// Create an interface that only the node has and a directory that only root can read, and block traffic from the
	// pod network.
	w.guest(t, "sh", "-euc", "ip link add fettle0 type dummy; ip address add 10.99.0.1/32 dev fettle0; ip link set fettle0 up; "+
		"ip route add default dev fettle0 metric 4000; chmod 700 /etc/cni/net.d; iptables --insert FORWARD --in-interface cni0 --jump DROP")
	defer w.guest(t, "sh", "-euc", "ip link delete fettle0; chmod 755 /etc/cni/net.d; iptables --delete FORWARD --in-interface cni0 --jump DROP")
	seen := w.runPodsWithout(t, slices.Sorted(maps.Keys(removed)))
	for feature, byPrivilege := range expectations {
		for p, expect := range byPrivilege {
			if err := expect(seen[p], seen[allPrivileges]); err != nil {
				t.Errorf("%s without %q: %v", feature, p, err)
			}
		}
	}
}

// This needs no VM, so that CI notices a new row.
func TestEachDocumentedPrivilegeHasAnExpectation(t *testing.T) {
	needs := privilegeRows(t)
	if got, want := slices.Sorted(maps.Keys(expectations)), slices.Sorted(maps.Keys(needs)); !slices.Equal(got, want) {
		t.Fatalf("the test has expectations for\n%s\nbut the page has the rows\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	for feature, privileges := range needs {
		// No test environment has SELinux.
		privileges = slices.DeleteFunc(privileges, func(p string) bool { return p == "seLinuxOptions" || slices.Contains(testedInHostwork, p) })
		if len(privileges) == 0 {
			privileges = []string{allPrivileges}
		}
		if got := slices.Sorted(maps.Keys(expectations[feature])); !slices.Equal(got, slices.Sorted(slices.Values(privileges))) {
			t.Errorf("%s: the test has expectations for %q, but the page lists %q", feature, got, privileges)
		}
	}
}

// privilegeRows returns the privileges that each check or function needs, from the second table of docs/operations/privileges.md.
func privilegeRows(t *testing.T) map[string][]string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/operations/privileges.md")
	must.NoError(t, err)
	_, table, found := strings.Cut(string(page), "\n| Check or function | Needs | Without it |\n|---|---|---|\n")
	if !found {
		t.Fatal("docs/operations/privileges.md has no table of checks and their privileges")
	}
	row := regexp.MustCompile(`^\| (.+?) \|(.*?)\|`)
	needs := map[string][]string{}
	for line := range strings.Lines(table) {
		cells := row.FindStringSubmatch(line)
		if cells == nil {
			break
		}
		needs[cells[1]] = strings.Fields(strings.ReplaceAll(cells[2], "`", " "))
	}
	return needs
}

// podOutput is the output of the agent's commands in one pod.
type podOutput struct {
	w                        *fixture
	checks                   map[string]check
	check, preflight, status string // the logs of the containers that ran these commands
	run                      string // the agent's log, if the pod runs the agent
}

type check struct{ Name, Verdict, Reason, Message string }

// commands lists what to run in the pod without each privilege; "run" is the agent itself. No pod is created for a
// privilege that is not listed, because its documented effect is on the node.
var commands = map[string][]string{
	allPrivileges:      {"check", "preflight", "status"},
	"hostNetwork":      {"check", "preflight"},
	"runAsUser":        {"check", "preflight"},
	"appArmorProfile":  {"check"},
	"CAP_SYSLOG":       {"check"},
	"token":            {"preflight"},
	"/host":            {"check", "preflight"},
	"/run/dbus":        {"check", "preflight"},
	"/run/fettle":      {"status"},
	"/var/lib/fettle":  {"check", "preflight"},
	"/var/lib/skyhook": {"preflight"},
	"/var/log/skyhook": {"preflight"},
	"/etc/fettle":      {"check", "run"},
}

// runPodsWithout runs one pod at a time until its commands exit, and returns the outputs by the removed privilege.
func (w *fixture) runPodsWithout(t *testing.T, removed []string) map[string]podOutput {
	t.Helper()
	config := &corev1.ConfigMap{Name: "privileges", Namespace: namespace, Data: map[string]string{"nodeagent.yaml": privilegesConfig}}
	must.NoError(t, w.Client.Create(t.Context(), config))
	all := map[string]podOutput{}
	for i, privilege := range removed {
		all[privilege] = podOutput{w: w}
		if len(commands[privilege]) > 0 {
			all[privilege] = w.runPodWithout(t, fmt.Sprintf("without-%d", i), privilege)
		}
	}
	return all
}

func (w *fixture) runPodWithout(t *testing.T, name, privilege string) podOutput {
	t.Helper()
	pod := w.podWithout(t, privilege)
	pod.Name = name
	must.NoError(t, w.Client.Create(t.Context(), pod))
	defer func() { _ = w.Client.Delete(context.WithoutCancel(t.Context()), pod, client.GracePeriodSeconds(0)) }()
	await.Within(waitTimeout).For(t, "the commands of the pod without "+privilege, w.commandsFinished(name))
	s := podOutput{w: w, checks: map[string]check{}}
	logs := map[string]*string{"check": &s.check, "preflight": &s.preflight, "status": &s.status, "run": &s.run}
	for _, c := range commands[privilege] {
		*logs[c] = w.kubectl(t, "logs", "--namespace="+namespace, name, "--container="+c)
		t.Logf("%s without %q:\n%s", c, privilege, *logs[c])
	}
	var response struct{ Checks []check }
	if json.Unmarshal([]byte(jsonOutput(s.check)), &response) == nil {
		for _, c := range response.Checks {
			s.checks[c.Name] = c
		}
	}
	return s
}

// standardError matches the agent's log lines and hints. A pod's log mixes them with the standard output, in any order.
var standardError = regexp.MustCompile(`(?m)^(time=|nodeagent: ).*\n?`)

// jsonOutput returns a command's JSON output from a pod's log.
func jsonOutput(log string) string {
	log = standardError.ReplaceAllString(log, "")
	if at := strings.Index("\n"+log, "\n{\n"); at > 0 {
		return log[at:]
	}
	return log
}

// podWithout returns the DaemonSet's pod with one privilege removed and with commands in place of the agent.
func (w *fixture) podWithout(t *testing.T, privilege string) *corev1.Pod {
	t.Helper()
	manifest, err := os.ReadFile(w.Path("deploy/daemonset/30-daemonset.yaml"))
	must.NoError(t, err)
	var shipped appsv1.DaemonSet
	must.NoError(t, yaml.UnmarshalStrict(manifest, &shipped))
	pod := &corev1.Pod{Namespace: namespace, Spec: shipped.Spec.Template.Spec}
	pod.Spec.NodeName, pod.Spec.RestartPolicy = nodeName, corev1.RestartPolicyNever
	for i, v := range pod.Spec.Volumes {
		if v.ConfigMap != nil {
			pod.Spec.Volumes[i].ConfigMap.Name = "privileges"
		}
	}
	agent := &pod.Spec.Containers[0]
	security := agent.SecurityContext
	nonRoot := int64(65532)
	switch privilege {
	case allPrivileges:
	case "hostNetwork":
		pod.Spec.HostNetwork = false
	case "token":
		pod.Spec.AutomountServiceAccountToken = new(bool)
	case "runAsUser":
		security.RunAsUser, security.RunAsGroup = &nonRoot, &nonRoot
	case "appArmorProfile":
		security.AppArmorProfile = nil
	case "CAP_SYSLOG":
		security.Capabilities.Add = slices.DeleteFunc(security.Capabilities.Add, func(c corev1.Capability) bool { return c == "SYSLOG" })
	default:
		mounts := len(agent.VolumeMounts)
		agent.VolumeMounts = slices.DeleteFunc(agent.VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == privilege })
		if len(agent.VolumeMounts) == mounts {
			t.Fatalf("the DaemonSet has no privilege %s", privilege)
		}
	}
	const config = "--config=/etc/fettle/nodeagent.yaml"
	args := map[string][]string{
		"check": {"check", config, "--output=json"}, "preflight": {"preflight", "--output=json"}, "status": {"status"}, "run": {"run", config},
	}
	shippedAgent := agent.DeepCopy()
	pod.Spec.Containers = nil
	for _, name := range commands[privilege] {
		c := *shippedAgent.DeepCopy()
		c.Name, c.Args = name, args[name]
		if name == "run" {
			pod.Spec.AutomountServiceAccountToken = new(bool) // the DaemonSet's agent holds the node's Lease
			// The later of two variables wins. The default socket and state directory belong to the DaemonSet's agent.
			c.Env = append(c.Env, corev1.EnvVar{Name: "FETTLE_ENDPOINTS_SOCKET"}, corev1.EnvVar{Name: "FETTLE_ENDPOINTS_STATUS_FILE"},
				corev1.EnvVar{Name: "FETTLE_STATE_DIR", Value: "/nowhere"})
		}
		pod.Spec.Containers = append(pod.Spec.Containers, c)
	}
	return pod
}

// commandsFinished checks that all commands of a pod have exited and that its agent, if it runs one, has run its
// checks.
func (w *fixture) commandsFinished(name string) assertion {
	return func(ctx context.Context) error {
		var pod corev1.Pod
		if err := w.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &pod); err != nil {
			return err
		}
		if len(pod.Status.ContainerStatuses) < len(pod.Spec.Containers) {
			return fmt.Errorf("pod %s is %s", name, pod.Status.Phase)
		}
		for _, c := range pod.Status.ContainerStatuses {
			if c.Name == "run" {
				out, err := w.ControlPlane.Kubectl(ctx, "logs", "--namespace="+namespace, name, "--container=run")
				if err == nil && !strings.Contains(out, `"check":"root-filesystem"`) {
					err = fmt.Errorf("the agent without a configuration has only logged %s", out)
				}
				if err != nil {
					return err
				}
			} else if c.State.Terminated == nil {
				return fmt.Errorf("command %s of pod %s: %+v", c.Name, name, c.State)
			}
		}
		return nil
	}
}

func all(expectations ...expectation) expectation {
	return func(without, with podOutput) error {
		for _, p := range expectations {
			if err := p(without, with); err != nil {
				return err
			}
		}
		return nil
	}
}

// doesNotStart expects that the agent cannot run without the host's root filesystem and reports why.
func doesNotStart(without, _ podOutput) error {
	if !strings.Contains(without.check, "open host root: open /host: no such file or directory") || !strings.Contains(without.preflight, "mount the host's root file system") {
		return fmt.Errorf("unexpected output: %s", without.check)
	}
	return nil
}

// verdictUnknown expects the verdict unknown without the privilege, and a different one with it.
func verdictUnknown(name string) expectation {
	return func(without, with podOutput) error {
		if was, is := with.checks[name], without.checks[name]; is.Verdict != "unknown" || was.Verdict == "unknown" {
			return fmt.Errorf("got %+v without the privilege and %+v with it", is, was)
		}
		return nil
	}
}

// verdictNot expects that the check has the verdict only with the privilege.
func verdictNot(name, verdict string) expectation {
	return func(without, with podOutput) error {
		was, is := with.checks[name], without.checks[name]
		unchanged := was == is // no privilege was removed
		if is.Verdict == verdict || is.Name == "" || !unchanged && was.Verdict != verdict {
			return fmt.Errorf("got %+v without the privilege and %+v with it", is, was)
		}
		return nil
	}
}

// differs expects a different check result without the privilege.
func differs(name string) expectation {
	return func(without, with podOutput) error {
		if was, is := with.checks[name], without.checks[name]; was == is || is.Name == "" {
			return fmt.Errorf("got %+v without the privilege and %+v with it", is, was)
		}
		return nil
	}
}

func reason(name, want string) expectation {
	return func(without, _ podOutput) error {
		if is := without.checks[name]; is.Reason != want {
			return fmt.Errorf("got %+v, want reason %s", is, want)
		}
		return nil
	}
}

// withAllPrivileges applies an expectation to the pod that has all privileges.
func withAllPrivileges(p expectation) expectation {
	return func(_, with podOutput) error { return p(with, with) }
}

// leftOutIfDBusMediated expects a check not to apply if the kernel's AppArmor mediates D-Bus. Otherwise the profile must
// have no effect.
func leftOutIfDBusMediated(name string) expectation {
	return func(without, with podOutput) error {
		if _, err := without.w.vm.Exec(context.Background(), "test", "-e", "/sys/kernel/security/apparmor/features/dbus"); err == nil {
			return reason(name, "NotApplicable")(without, with)
		}
		return sameVerdict(name)(without, with)
	}
}

// sameVerdict expects that the check still works without the privilege.
func sameVerdict(name string) expectation {
	return func(without, with podOutput) error {
		if was, is := with.checks[name], without.checks[name]; was.Verdict != is.Verdict || is.Name == "" {
			return fmt.Errorf("got %+v without the privilege and %+v with it", is, was)
		}
		return nil
	}
}

// preflightFails expects that a preflight finding fails without the privilege and passes with it.
func preflightFails(need string) expectation {
	return func(without, with podOutput) error {
		if is, found := finding(without, need); !found || is {
			return fmt.Errorf("preflight finding %q does not fail without the privilege: %s", need, without.preflight)
		}
		if was, found := finding(with, need); !found || !was {
			return fmt.Errorf("preflight finding %q does not pass with the privilege: %s", need, with.preflight)
		}
		return nil
	}
}

func finding(s podOutput, need string) (ok, found bool) {
	var response struct {
		Findings []struct {
			Need string
			OK   bool
		}
	}
	if json.Unmarshal([]byte(jsonOutput(s.preflight)), &response) != nil {
		return false, false
	}
	for _, f := range response.Findings {
		if f.Need == need {
			return f.OK, true
		}
	}
	return false, false
}

// runsWithoutCluster expects that the agent finds no cluster configuration.
func runsWithoutCluster(without, _ podOutput) error {
	if !strings.Contains(without.preflight, "running without a cluster") {
		return fmt.Errorf("unexpected preflight output: %s", without.preflight)
	}
	return nil
}

func usesDefaultConfig(without, _ podOutput) error {
	if !strings.Contains(without.check, "/etc/fettle/nodeagent.yaml") || !strings.Contains(without.run, `"check":"agent-config"`) {
		return fmt.Errorf("the agent logged %s and nodeagent check printed %s", without.run, without.check)
	}
	return nil
}

func statusUnreachable(without, with podOutput) error {
	if !strings.Contains(without.status, "the agent is not responding") || !strings.Contains(with.status, "DaemonSet on node "+nodeName) {
		return fmt.Errorf("status printed %q without the privilege and %q with it", without.status, with.status)
	}
	return nil
}
