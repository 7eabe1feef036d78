package systemd_test

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/tier"
)

// slurmConf describes one node, whose name is not that of its host. The address exists only in the machine's network namespace.
const slurmConf = `ClusterName=test
SlurmctldHost=slurm(192.0.2.1)
SlurmUser=slurm
StateSaveLocation=/var/lib/slurm/slurmctld
SlurmdSpoolDir=/var/lib/slurm/slurmd
ProctrackType=proctrack/pgid
TaskPlugin=task/none
RebootProgram=/bin/true
NodeName=gpu-17 NodeHostname=slurm NodeAddr=192.0.2.1
PartitionName=all Nodes=gpu-17 Default=YES
`

const slurmAgentConfig = `hostRoot: /srv/host
checks:
# The simulated host cannot answer these four, and an unknown check keeps a node drained.
- {name: clock, disabled: true}
- {name: process-ids, disabled: true}
- {name: file-handles, disabled: true}
- {name: kernel-taints, disabled: true}
- {name: gpu-devices, interval: 21s, failureThreshold: 1, successThreshold: 1}
- {name: own, kind: exec, command: [test, "!", -e, /srv/broken],
   interval: 2s, timeout: 1900ms, failureThreshold: 1, successThreshold: 1, flapping: {changes: 0}}
`

// slurmFixture is a machine with Debian's Slurm, the deb and simulated GPUs.
type slurmFixture struct {
	*fixture
	// setGPUs replaces the faults of the GPUs.
	setGPUs func(faults ...string)
}

func startSlurm(t *testing.T) slurmFixture {
	const library = "/usr/lib64/libnvidia-ml.so.1"
	host := fakenvml.NewDGX(t, "550.54.15")
	host.Write(library, "")
	fakenvml.Compile(t, 550, filepath.Join(host.Dir, library))
	setGPUs := func(faults ...string) {
		host.Write("/usr/lib64/scenario", strings.Join(append(fakenvml.Healthy(fakenvml.EightGPUs...), faults...), "\n")+"\n")
	}
	setGPUs()
	dist := t.TempDir()
	buildDeb(t, dist, "1.0.0")
	f := &fixture{Machine: machines.ForTest(t, machines.Options{
		Name:      "slurm",
		Packages:  []string{"slurmctld", "slurmd"},
		ExtraArgs: []string{"--private-network"},
		Binds:     []machines.Bind{{Source: dist, Target: "/srv/dist"}, {Source: host.Dir, Target: "/srv/host"}},
		Files: []machines.File{
			{Path: "/etc/fettle/nodeagent.yaml", Text: slurmAgentConfig},
			{Path: "/etc/systemd/system/systemd-networkd-wait-online.service"}, // masked, because the machine has no link
		},
	})}
	recipe := strings.Join(manual.Commands(t, "docs/install/standalone.md", "Slurm"), "\n")
	f.edit(t, "/etc/slurm/slurm.conf", slurmConf+strings.Replace(recipe, "Interval=61", "Interval=2", 1)+"\n")
	f.sh(t, "ip address add 192.0.2.1/32 dev lo; dpkg --install --force-confold /srv/dist/*.deb; systemctl restart slurmctld slurmd")
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := f.Exec(context.Background(), "sh", "-c", "sinfo -o '%T %E'; nodeagent status; journalctl -n 20 -t fettle-slurm")
			t.Log(out)
		}
	})
	return slurmFixture{f, setGPUs}
}

const showSlurmNode = "sinfo --noheader --format='%T %E'"

// awaitOutput waits until a command prints a text.
func (f slurmFixture) awaitOutput(t *testing.T, command, want string) {
	t.Helper()
	await.Within(time.Minute).Until(t, command+" prints "+want, func(ctx context.Context) bool {
		out, _ := f.Exec(ctx, "sh", "-c", command)
		return strings.Contains(out, want)
	})
}

// expectUntouched runs the program once as slurmd does, and checks its exit status and the node.
func (f slurmFixture) expectUntouched(t *testing.T, status, want string) {
	t.Helper()
	got := f.sh(t, "set +e; env -i SLURMD_NODENAME=gpu-17 /usr/bin/fettle-slurm-health-check >/dev/null; echo $?; "+showSlurmNode)
	if got != status+"\n"+want {
		t.Fatalf("got %q, want the exit status %s and %q", got, status, want)
	}
}

func (f slurmFixture) breakOwnCheck(t *testing.T) {
	f.sh(t, "touch /srv/broken")
	f.awaitVerdict(t, "own", "fatal")
}

func (f slurmFixture) repairOwnCheck(t *testing.T) {
	f.sh(t, "rm /srv/broken")
	f.awaitVerdict(t, "own", "ok")
}

// stepsOf returns a function that runs a subtest. Each starts from the result of the previous one.
func stepsOf(t *testing.T) func(name string, run func(*testing.T)) {
	return func(name string, run func(*testing.T)) {
		if !t.Run(name, run) {
			t.FailNow()
		}
	}
}

func TestSlurm(t *testing.T) {
	t.Parallel()
	tier.Root(t)
	f := startSlurm(t)
	const (
		lostGPU = "draining fettle: GPULost on 0000:61:00.0"
		own     = "fettle: own (ExecFailed)"
		busy    = "allocated none"
		update  = "scontrol update nodename=gpu-17 "
	)
	step := stepsOf(t)
	step("a lost GPU drains the busy node", func(t *testing.T) {
		f.awaitOutput(t, showSlurmNode, "idle none")
		f.sh(t, "cd /srv; sbatch --no-requeue --wrap='until test -e finish; do sleep 1; done; echo done >first'")
		f.awaitOutput(t, showSlurmNode, busy)
		f.setGPUs("3.* 15")
		f.awaitOutput(t, showSlurmNode, lostGPU)
		f.awaitOutput(t, "journalctl -t fettle-slurm", "GPULost")
	})
	step("a silence resumes it", func(t *testing.T) {
		f.edit(t, "/etc/fettle/nodeagent.yaml", slurmAgentConfig+"silences: [{reason: GPULost, expires: 2999-01-01}]\n")
		f.awaitOutput(t, showSlurmNode, busy)
		f.edit(t, "/etc/fettle/nodeagent.yaml", slurmAgentConfig)
		f.awaitOutput(t, showSlurmNode, lostGPU)
	})
	step("a stopped agent resumes nothing", func(t *testing.T) {
		f.sh(t, "systemctl stop nodeagent")
		f.setGPUs()
		f.expectUntouched(t, "2", lostGPU)
	})
	step("the reason follows the fault", func(t *testing.T) {
		f.sh(t, "touch /srv/broken; systemctl start nodeagent")
		f.awaitOutput(t, showSlurmNode, "draining "+own)
	})
	step("a drain that has replaced ours stays", func(t *testing.T) {
		f.sh(t, update+"state=drain reason='ticket 7'")
		f.expectUntouched(t, "0", "draining ticket 7")
		f.repairOwnCheck(t)
		f.expectUntouched(t, "0", "draining ticket 7")
		f.sh(t, update+"state=resume")
	})
	step("a node that waits for its reboot is drained, and keeps the request", func(t *testing.T) {
		f.sh(t, "scontrol reboot reason=BIOS gpu-17")
		f.breakOwnCheck(t)
		f.awaitOutput(t, "scontrol show node", "State=ALLOCATED+DRAIN+REBOOT_REQUESTED ")
		before := f.sh(t, showSlurmNode)
		containsAll(t, before, own+"; was: BIOS")
		f.repairOwnCheck(t)
		f.expectUntouched(t, "0", before)
		f.breakOwnCheck(t)
		f.sh(t, "scontrol cancel_reboot gpu-17")
		f.awaitOutput(t, showSlurmNode, "draining "+own+"\n")
	})
	step("the job finishes and the next waits for the repair", func(t *testing.T) {
		f.sh(t, "cd /srv; sbatch --wrap='echo done >second'; touch finish")
		f.awaitOutput(t, showSlurmNode, "drained "+own)
		f.sh(t, "test -e /srv/first; test ! -e /srv/second")
		f.repairOwnCheck(t)
		f.awaitOutput(t, "cat /srv/second", "done")
	})
	step("a node returns after a reboot has cured it", func(t *testing.T) {
		f.breakOwnCheck(t)
		f.awaitOutput(t, showSlurmNode, "drained "+own)
		f.sh(t, "scontrol reboot gpu-17")
		f.awaitOutput(t, "scontrol show node", "REBOOT_ISSUED")
		f.repairOwnCheck(t)
		f.sh(t, "echo SLURMD_OPTIONS=-b >/etc/default/slurmd; systemctl restart slurmd") // -b reports a new boot
		f.awaitOutput(t, showSlurmNode, "idle none")
	})
	step("Slurm and its configuration can be elsewhere", func(t *testing.T) {
		f.sh(t, `systemctl stop slurmd; mkdir -p /opt/slurm/{bin,sbin}
			mv /usr/bin/scontrol /opt/slurm/bin; cp /usr/sbin/slurmd /opt/slurm/sbin; mv /etc/slurm/slurm.conf /opt/slurm
			echo SLURM_CONF=/opt/slurm/slurm.conf >/etc/fettle/nodeagent.env
			systemd-run /opt/slurm/sbin/slurmd -D -f /opt/slurm/slurm.conf`)
		f.breakOwnCheck(t)
		f.awaitOutput(t, "SLURM_CONF=/opt/slurm/slurm.conf "+showSlurmNode, "drained "+own)
		f.sh(t, "cp /opt/slurm/bin/scontrol /usr/bin; cp /opt/slurm/slurm.conf /etc/slurm")
	})
	step("a node that is down stays, even with our reason", func(t *testing.T) {
		f.sh(t, update+"state=down reason='fettle: GPULost'")
		before := f.sh(t, showSlurmNode)
		containsAll(t, before, "GPULost")
		f.expectUntouched(t, "0", before)
		f.repairOwnCheck(t)
		f.expectUntouched(t, "0", before)
	})
}

// configure changes slurm.conf with a sed script, and restarts slurmctld.
func (f slurmFixture) configure(t *testing.T, script string) {
	t.Helper()
	f.sh(t, "sed -i '"+script+"' /etc/slurm/slurm.conf; systemctl reset-failed; systemctl restart slurmctld")
}

// crash stops slurmd and the agent until Slurm has set the node down, and breaks the node meanwhile.
func (f slurmFixture) crash(t *testing.T) {
	t.Helper()
	f.awaitOutput(t, showSlurmNode, "idle none")
	f.sh(t, "systemctl stop slurmd nodeagent; touch /srv/broken")
	f.configure(t, "$a SlurmdTimeout=3")
	f.awaitOutput(t, showSlurmNode, "down* Not responding")
	f.configure(t, "/SlurmdTimeout/d")
}

// returnFaulty queues a job, and starts the units as a boot does. The job must wait until the node is repaired.
func (f slurmFixture) returnFaulty(t *testing.T, wantState string) {
	t.Helper()
	// systemd orders only the jobs that it has, and systemctl would submit two units one after the other.
	f.sh(t, "cd /srv; rm -f job; sbatch --wrap='echo done >job'; systemctl start multi-user.target")
	f.awaitOutput(t, "scontrol show node", "State="+wantState+" ")
	containsAll(t, f.sh(t, "squeue --noheader --format=%T; test ! -e /srv/job"), "PENDING")
	f.repairOwnCheck(t)
	f.runHealthCheck(t)
	f.awaitOutput(t, "cat /srv/job", "done")
}

func (f slurmFixture) runHealthCheck(t *testing.T) {
	t.Helper()
	f.sh(t, "env -i SLURMD_NODENAME=gpu-17 /usr/bin/fettle-slurm-health-check")
}

// TestSlurmNodeReturnsWithFault has no periodic check, so only the run at slurmd's start can drain the node.
func TestSlurmNodeReturnsWithFault(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	tier.Root(t)
	f := startSlurm(t)
	f.sh(t, `mkdir /etc/systemd/system/nodeagent.service.d
		printf '[Service]\nExecStartPre=/bin/sleep 3\n' >/etc/systemd/system/nodeagent.service.d/slow.conf; systemctl daemon-reload`)
	f.configure(t, "s/Interval=2/Interval=3600/; $a ReturnToService=2")
	step := stepsOf(t)
	step("after a crash", func(t *testing.T) {
		f.crash(t)
		f.returnFaulty(t, "IDLE+DRAIN")
	})
	step("after a requested reboot", func(t *testing.T) {
		f.awaitOutput(t, showSlurmNode, "idle none")
		f.sh(t, "scontrol reboot gpu-17")
		f.awaitOutput(t, "scontrol show node", "REBOOT_ISSUED")
		f.sh(t, "systemctl stop slurmd nodeagent; touch /srv/broken; echo SLURMD_OPTIONS=-b >/etc/default/slurmd")
		f.returnFaulty(t, "IDLE+DRAIN")
	})
	step("but nextstate=RESUME and ASAP clear the drain", func(t *testing.T) {
		f.breakOwnCheck(t)
		for _, option := range []string{"nextstate=RESUME", "ASAP"} {
			f.runHealthCheck(t)
			// Slurm compares whole seconds, and the request must lie between two boots.
			f.sh(t, "sleep 2; scontrol reboot "+option+" gpu-17")
			f.awaitOutput(t, "scontrol show node", "REBOOT_ISSUED")
			f.sh(t, "sleep 1; systemctl restart slurmd")
			f.awaitOutput(t, showSlurmNode, "idle none")
		}
		f.sh(t, "rm /etc/default/slurmd")
		f.repairOwnCheck(t)
	})
	step("where Slurm returns only a node that was not responding", func(t *testing.T) {
		f.configure(t, "s/ReturnToService=2/ReturnToService=1/")
		f.crash(t)
		f.returnFaulty(t, "DOWN+DRAIN")
	})
	step("as a dynamic node", func(t *testing.T) {
		f.awaitOutput(t, showSlurmNode, "idle none")
		f.sh(t, `systemctl stop slurmd nodeagent slurmctld; rm /var/lib/slurm/slurmctld/node_state*; touch /srv/broken
				echo SLURMD_OPTIONS=-F >/etc/default/slurmd`)
		f.configure(t, `s/^NodeName=.*/NodeName=gpu-17 State=FUTURE `+f.sh(t, "slurmd -C | grep -o 'CPUs=.*ThreadsPerCore=[0-9]*'")+"/")
		f.returnFaulty(t, "IDLE+DRAIN+DYNAMIC_FUTURE")
	})
}
