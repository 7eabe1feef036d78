package kernellog

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	uvmFrame    = " uvm_va_space_mm_shutdown+0x90/0x900 [nvidia_uvm]"
	nvidiaFrame = " os_acquire_rwlock_write+0x3b/0x60 [nvidia]"
	diskFrame   = " io_schedule+0x46/0x80"
	nfsFrame    = " nfs_wait_bit_killable+0x11/0x70 [nfs]"
	modules     = "Modules linked in: nvidia_uvm(POE) nvidia(POE) [last unloaded: nvidia]"
	softLockup  = "watchdog: BUG: soft lockup - CPU#3 stuck for 26s! [python3:4242]"
)

func serversAreUp() bool { return false }

func stack(frames ...string) []string {
	return slices.Concat([]string{"Call Trace:", " <TASK>", " schedule+0x33/0x110"}, frames, []string{" </TASK>"})
}

func hungIn(id string, frames ...string) []string {
	return append([]string{"INFO: task python3:" + id + " blocked for more than 122 seconds."}, stack(frames...)...)
}

// withoutEnd returns lines as Linux logs them before 5.16.
func withoutEnd(lines []string) []string {
	return slices.DeleteFunc(lines, func(line string) bool { return strings.HasSuffix(line, "TASK>") })
}

func taskIn(id, state string, switches int) tree {
	return tree{
		"/proc/" + id + "/stat":   id + " (python3) " + state + " 1",
		"/proc/" + id + "/status": fmt.Sprintf("voluntary_ctxt_switches:\t%d\nnonvoluntary_ctxt_switches:\t7\n", switches),
	}
}

func TestWhichTracesAreInTheDriver(t *testing.T) {
	warning := slices.Concat([]string{"WARNING: CPU: 1 PID: 9 at nv.c:1 nvidia_close+0x1/0x2 [nvidia]", "RIP: 0010:nvidia_close+0x1/0x2 [nvidia]"}, stack(nvidiaFrame))
	hardLockup := []string{"watchdog: Watchdog detected hard LOCKUP on cpu 3", "CPU: 3 UID: 0 PID: 4242 Comm: python3 Tainted: P"}
	for name, tc := range map[string]struct {
		log   []string
		state string
		want  bool
	}{
		"a hung task":                    {hungIn("4242", uvmFrame), "D", true},
		"a frame with a build ID":        {hungIn("4242", " rm_ioctl+0x5/0x6 [nvidia 0f3a9c]"), "D", true},
		"an older kernel":                {withoutEnd(hungIn("4242", nvidiaFrame)), "D", true},
		"beside a stale frame of NFS":    {hungIn("4242", " ?"+nfsFrame, nvidiaFrame), "D", true},
		"a soft lockup":                  {slices.Concat([]string{softLockup, modules}, stack(nvidiaFrame)), "R", true},
		"a lockup's instruction pointer": {slices.Concat([]string{softLockup, "RIP: 0010:_nv012345rm+0x1/0x2 [nvidia]"}, stack()), "R", true},
		"a lockup on ARM":                {[]string{softLockup, "pc : _nv012345rm+0x1/0x2 [nvidia]", "Call trace:"}, "R", true},
		"a hard lockup":                  {slices.Concat(hardLockup, stack(nvidiaFrame)), "R", true},

		"a stale frame":                  {hungIn("4242", " ?"+nvidiaFrame, diskFrame), "D", false},
		"a list of modules":              {slices.Concat([]string{softLockup, modules}, stack(diskFrame)), "R", false},
		"GPUDirect Storage":              {hungIn("4242", " nvfs_io_start_op+0x1/0x2 [nvidia_fs]"), "D", false},
		"a page of a file server":        {hungIn("4242", nfsFrame, nvidiaFrame), "D", false},
		"a page of a FUSE mount":         {hungIn("4242", " fuse_simple_request+0x1/0x2", nvidiaFrame), "D", false},
		"the trace of another task":      {slices.Concat(hungIn("4242", diskFrame), hungIn("7", nvidiaFrame)), "D", false},
		"a warning follows":              {slices.Concat(hungIn("4242", diskFrame), warning), "D", false},
		"the same on an older kernel":    {withoutEnd(slices.Concat(hungIn("4242", diskFrame), warning)), "D", false},
		"a warning alone":                {warning, "D", false},
		"a later trace is elsewhere":     {slices.Concat(hungIn("4242", nvidiaFrame), hungIn("4242", diskFrame)), "D", false},
		"the hung task runs":             {hungIn("4242", uvmFrame), "R", false},
		"the locked task sleeps":         {slices.Concat([]string{softLockup}, stack(nvidiaFrame)), "S", false},
		"a file server is down":          {append([]string{nfsDown}, hungIn("4242", nvidiaFrame)...), "D", false},
		"a server may hold up the other": {slices.Concat(hungIn("4242", nvidiaFrame), hungIn("4243", nfsFrame, nvidiaFrame)), "D", false},
	} {
		t.Run(name, func(t *testing.T) {
			host := hostWithFiles(t, taskIn("4243", "D", 1))
			taskIn("4242", tc.state, 1).apply(t, host)
			tree{mountTable: nfsMount}.apply(t, host)
			capture := kmsg.Capture{Now: time.Hour + stuckAfter}
			for i, line := range tc.log {
				capture.Records = append(capture.Records, fmt.Sprintf("3,%d,%d,-;%s", i, time.Hour.Microseconds(), line))
			}
			log, err := capture.Replay(slog.New(slog.DiscardHandler))
			must.NoError(t, err)
			defer log.Close()
			if got := newKernelProbe(probes.Env{Host: host, KernelLog: log}, ProcessesOption{}).Run(t.Context()); (got.Reason == DriverStuck) != tc.want {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func TestTaskMustStayStuckInTheDriver(t *testing.T) {
	const stuck = DriverStuck
	traced := step{log: hungIn("4242", uvmFrame), files: taskIn("4242", "D", 1)}
	idle := slices.Concat([]string{"watchdog: BUG: soft lockup - CPU#3 stuck for 26s! [swapper/3:0]"}, stack(nvidiaFrame))
	repeats := slices.Repeat([]step{{after: time.Minute, log: idle}}, 5)
	for name, steps := range map[string][]step{
		"for good":                      {traced, {after: 4 * time.Minute}, {after: time.Minute, want: stuck}, {after: 48 * time.Hour, want: stuck}},
		"until it exits":                {traced, {after: time.Hour, want: stuck}, {files: tree{"/proc/4242": removed}}},
		"it runs, and blocks again":     {traced, {after: time.Minute, files: taskIn("4242", "S", 1)}, {after: time.Hour, files: taskIn("4242", "D", 1)}},
		"it has run between two runs":   {traced, {after: 5 * time.Minute, files: taskIn("4242", "D", 2)}, {after: time.Hour}},
		"the trace is from long before": {{after: time.Hour, log: traced.log, files: traced.files, want: "late"}, {after: 5 * time.Minute, want: stuck}},
		"a wait for a server ends": {
			traced, {files: taskIn("7", "D", 1), log: hungIn("7", nfsFrame, uvmFrame)},
			{after: time.Hour}, {after: time.Minute, files: tree{"/proc/7": removed}}, {after: 4 * time.Minute, want: stuck},
		},
		"such a wait starts later": {traced, {after: time.Hour, want: stuck}, {files: taskIn("7", "D", 1), log: hungIn("7", nfsFrame, uvmFrame), want: stuck}},
		"an idle CPU stays locked": slices.Concat(repeats, []step{{after: time.Minute, log: idle, want: stuck}, {after: 2 * time.Minute}}),
	} {
		t.Run(name, func(t *testing.T) {
			env := probes.Env{Host: hostWithFiles(t, nil)}
			d := newDriverHangs(env, false, serversAreUp)
			var now time.Duration
			for i, s := range steps {
				logged := now + s.after
				if s.want == "late" { // the agent starts after the trace
					logged = now
				}
				now += s.after
				s.files.apply(t, env.Host)
				for _, line := range s.log {
					d.HandleRecord(kmsg.Record{At: logged, Text: line})
				}
				if got, _ := d.review(now); (len(got) > 0) != (s.want == stuck) {
					t.Fatalf("step %d: got %+v", i, got)
				}
				saved, err := d.MarshalState()
				must.NoError(t, err)
				d = newDriverHangs(env, false, serversAreUp) // the agent restarts
				must.NoError(t, d.UnmarshalState(saved))
			}
		})
	}
}

func TestStuckTaskIsNamedByItsPod(t *testing.T) {
	const pod = "pod UID 1b2c3d4e-0000-4000-8000-000000000001"
	for cgroup, want := range map[string]string{
		"0::/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod1b2c3d4e_0000_4000_8000_000000000001.slice/cri-containerd-1a.scope": pod,
		"0::/../../pod1b2c3d4e-0000-4000-8000-000000000001/1a":                                                                                 pod,
		"0::/system.slice/slurmstepd.scope": "python3",
	} {
		d := newDriverHangs(probes.Env{Host: hostWithFiles(t, tree{"/proc/4242/cgroup": cgroup + "\n"})}, false, serversAreUp)
		if got := d.subjectOf(trace{Name: "python3", ID: "4242"}); got != want {
			t.Errorf("%s: got %q, want %q", cgroup, got, want)
		}
	}
}

func FuzzTraces(f *testing.F) {
	f.Add(strings.Join(hungIn("4242", uvmFrame), "\n"))
	f.Add(softLockup + "\nRIP: 0010:a+0x1/0x2 [nvidia]")
	f.Fuzz(func(t *testing.T, log string) {
		d := newDriverHangs(probes.Env{}, false, serversAreUp)
		for line := range strings.Lines(log) {
			d.HandleRecord(kmsg.Record{Text: line})
		}
		if n := len(d.state.Suspects); n > maxSuspects || n > 0 && !strings.Contains(log, " [nvidia") {
			t.Errorf("got the suspects %+v", d.state.Suspects)
		}
	})
}
