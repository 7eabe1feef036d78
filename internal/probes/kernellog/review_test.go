package kernellog

import (
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/probes"
)

// step is one run of a check, after some time and some changes to the host.
type step struct {
	after time.Duration
	log   []string
	// files maps a path to its content, to "->" and the target of a link, or to removed.
	files tree
	want  string // the reason; empty if the host is healthy
}

type tree map[string]string

const removed = "(removed)"

func (files tree) apply(t *testing.T, host *hostfs.Root) {
	t.Helper()
	for name, content := range files {
		file := host.Path(name)
		err := errors.Join(os.RemoveAll(file), os.MkdirAll(path.Dir(file), 0o755))
		if target, isLink := strings.CutPrefix(content, "->"); isLink {
			err = errors.Join(err, os.MkdirAll(host.Path(target), 0o755), os.Symlink(target, file))
		} else if content != removed {
			err = errors.Join(err, os.WriteFile(file, []byte(content), 0o644))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func runScenarios(t *testing.T, build func(probes.Env, ProcessesOption) probes.Probe, scenarios map[string][]step) {
	for name, steps := range scenarios {
		t.Run(name, func(t *testing.T) {
			host := hostWithFiles(t, nil)
			var b builtInProbe
			causes := &Log{}
			switch p := build(probes.Env{Host: host}, ProcessesOption{}).(type) {
			case builtInProbe:
				b = p
			case *acceleratorProbe:
				b = p.builtInProbe
			case kernelProbe:
				b = p.builtInProbe
				causes = p.causes
			}
			now := time.Hour
			for i, s := range steps {
				now += s.after
				s.files.apply(t, host)
				for _, text := range s.log {
					b.take(kmsg.Record{At: now, Text: text})
					causes.take(kmsg.Record{At: now, Text: text})
				}
				if got, _ := evaluate(b.table, b.rules, b.review(b.faultsAt(now), now)); got.Reason != s.want {
					t.Fatalf("step %d: got %+v, want %q", i, got, s.want)
				}
			}
		})
	}
}

const (
	card       = pciDevices + "/0000:41:00.0"
	mountTable = "/proc/1/mountinfo"
	nfsMount   = "2 1 0:77 / /data rw - nfs4 filer:/data rw,hard,addr=192.0.2.5\n"
	nfsDown    = "nfs: server filer not responding, still trying"
)

func TestFailedNetworkCardProbe(t *testing.T) {
	log := []string{"mlx5_core: probe of 0000:41:00.0 failed with error -110"}
	failed := step{log: log, files: tree{card + "/vendor": "0x15b3"}, want: NICInitFailed}
	bound := tree{card + "/driver": "->/drivers/any"}
	unbound := tree{card + "/driver": removed}
	runScenarios(t, newNetworkProbe, map[string][]step{
		"starts later":                {failed, {after: 48 * time.Hour, want: NICInitFailed}, {files: bound}, {files: unbound}},
		"is detached":                 {failed, {files: tree{card: removed}}},
		"is still bound when it logs": {{log: log, files: bound}, {after: time.Minute, files: unbound, want: NICInitFailed}},
		"is an SR-IOV function":       {{log: log, files: tree{card + "/physfn": "->/parent"}}},
		"is an EFA without a name": {
			{log: []string{"(null): Device isn't ready, abort com init 0x0"}, files: tree{card + "/vendor": vendorAmazon, card + "/device": "0xefa1"}, want: NICInitFailed},
			{files: bound},
		},
	})
}

func TestFailedResetOfAnAmazonCard(t *testing.T) {
	efa := tree{card + "/vendor": vendorAmazon, card + "/device": "0xefa1"}
	bound := tree{card + "/driver": "->/drivers/any"}
	scenarios := map[string][]step{
		"a running ENA": {{log: []string{"ena 0000:41:00.0: Reset attempt failed. Can not reset the device"}, files: bound, want: NICFailed}},
	}
	for _, text := range []string{"Reset indication didn't turn on", "Reset indication didn't turn off", "Device isn't ready, can't reset device"} {
		for _, prefix := range []string{"efa 0000:41:00.0: ", "efa 0000:41:00.0 efa_0: ", "(null): "} {
			scenarios[prefix+text] = []step{{log: []string{prefix + text}, files: efa, want: NICInitFailed}, {files: bound}}
		}
		scenarios["by name: "+text] = []step{{log: []string{"infiniband rdmap65s0: " + text}, want: NICFailed}}
	}
	runScenarios(t, newNetworkProbe, scenarios)
}

func amdCard(class string) tree { return tree{card + "/vendor": vendorAMD, card + "/class": class} }

func TestOnlyAMDComputeGPUsAreFatal(t *testing.T) {
	lost := []string{"amdgpu 0000:41:00.0: amdgpu: device lost from bus!"}
	failed := []string{"amdgpu 0000:41:00.0: amdgpu: Fatal error during GPU init"}
	runScenarios(t, newAcceleratorProbe, map[string][]step{
		"MI300 is lost and unlisted": {{log: lost, files: amdCard("0x120000"), want: AMDGPULost}, {after: 48 * time.Hour, files: tree{card: removed}, want: AMDGPULost}},
		"MI250 starts later":         {{log: failed, files: amdCard("0x038000"), want: AMDGPUNotStarted}, {files: tree{card + "/driver": "->/drivers/amdgpu"}}},
		"console card":               {{log: lost, files: amdCard("0x030000")}, {log: failed}},
		"integrated graphics":        {{files: amdCard("0x038000")}, {log: lost, files: tree{pciDevices + "/0000:41:00.1/class": "0x040300"}}},
		"passed through":             {{files: amdCard("0x120000")}, {log: lost, files: tree{card + "/driver": "->/drivers/vfio-pci"}}},
	})
}

func TestAcceleratorCheckNeedsADevice(t *testing.T) {
	for name, tc := range map[string]struct {
		files   tree
		applies bool
	}{
		"no PCI bus":          {},
		"unreadable PCI bus":  {files: tree{pciDevices: ""}},
		"console card":        {files: amdCard("0x030000")},
		"Amazon network card": {files: tree{card + "/vendor": vendorAmazon, card + "/device": "0xec20"}},
		"Trainium":            {tree{card + "/vendor": vendorAmazon, card + "/device": "0x7364"}, true},
		"Instinct":            {amdCard("0x120000"), true},
	} {
		p := newAcceleratorProbe(probes.Env{Host: hostWithFiles(t, tc.files)}, ProcessesOption{}).(*acceleratorProbe)
		if got := p.Run(t.Context()); p.sawDevice != tc.applies || !tc.applies && got.Verdict != health.NotApplicable {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func mountstats(replies int) string {
	return fmt.Sprintf("device filer:/data mounted on /data with fstype nfs4 statvers=1.1\n\txprt:\ttcp 700 1 2 0 0 900 %d 0 5 0\n"+
		"device other:/a mounted on /a with fstype nfs statvers=1.1\n\txprt:\ttcp 701 1 2 0 0 5000 5000 0 5 0\n", replies)
}

func TestSilentServerLastsUntilItRespondsOrIsUnmounted(t *testing.T) {
	const target = "fs-1-OST000a-osc-ffff8e2c41a3b000"
	const state = "/proc/fs/lustre/osc/" + target + "/state"
	const timedOut = "nfs: server filer not responding, timed out"
	nfs := step{log: []string{nfsDown}, files: tree{mountTable: nfsMount, "/proc/1/mountstats": mountstats(800)}, want: ServerSilent}
	lustre := step{
		log:   []string{"Lustre: " + target + ": Connection to fs-1-OST000a (at 192.0.2.7@o2ib) was lost; in progress operations using this service will wait for recovery to complete"},
		files: tree{mountTable: "2 1 0:77 / /scratch rw - lustre 192.0.2.7@o2ib:/fs-1/team rw\n"}, want: ServerSilent,
	}
	hard := step{log: []string{timedOut}, files: tree{mountTable: nfsMount}, want: ServerSilent}
	leaseExpiredFor := func(seconds string) tree {
		return tree{"/proc/1/mountstats": "device filer:/data mounted on /data\n\tnfsv4:\tsessions,pnfs=not configured,lease_time=90,lease_expired=" + seconds}
	}
	quiet := step{after: time.Hour, want: ServerSilent}
	runScenarios(t, newStorageProbe, map[string][]step{
		"NFS logs the recovery":        {nfs, quiet, {log: []string{"nfs: server filer OK"}}},
		"NFS recovers silently":        {nfs, quiet, {files: tree{"/proc/1/mountstats": mountstats(801)}}, {}},
		"NFS is mounted again":         {nfs, {files: tree{mountTable: ""}}, {files: nfs.files}},
		"NFS was never mounted":        {{log: nfs.log, files: tree{mountTable: ""}, want: ServerSilent}, {after: time.Hour}},
		"a soft NFS request fails":     {{log: []string{timedOut}, files: tree{mountTable: strings.Replace(nfsMount, "hard", "soft", 1)}, want: ServerSilent}, {after: 11 * time.Minute}},
		"a timeout, then replies":      {{files: nfs.files}, hard, quiet, quiet, {files: tree{"/proc/1/mountstats": mountstats(801)}}},
		"a timeout, then a new lease":  {{files: leaseExpiredFor("30")}, hard, quiet, quiet, {files: leaseExpiredFor("0")}},
		"a timeout without statistics": {hard, quiet, {after: time.Minute}},
		"soft and hard NFS requests":   {{log: []string{timedOut}, want: ServerSilent}, nfs, quiet},
		"a Lustre eviction expires":    {{log: []string{"LustreError: fs1-OST0003-osc-ffff8e2c: This client was evicted by fs1-OST0003;"}, want: ClientEvicted}, {after: time.Hour}},
		"Lustre recovers silently":     {lustre, {files: tree{state: "current_state: CONNECTING\n"}, want: ServerSilent}, quiet, {files: tree{state: "current_state: FULL\nstate_history:\n"}}},
		"Lustre is unmounted":          {lustre, quiet, {files: tree{mountTable: "2 1 0:77 / /b rw - lustre 192.0.2.7@o2ib:/fs-10 rw\n"}}},
		"Lustre is mounted again":      {lustre, {files: tree{"/sys/fs/lustre/osc/fs-1-OST000a-osc-ffff8e2c00000000/active": "1"}}},
	})
}

func FuzzNFSReplies(f *testing.F) {
	f.Add(mountstats(1))
	f.Add("device filer:/data\nxprt: tcp 1\nxprt: local 1")
	f.Fuzz(func(t *testing.T, stats string) {
		if n, _ := parseNFSStats(stats, []string{"filer:/data"}); n > 0 && !strings.Contains(stats, strconv.FormatUint(n, 10)) {
			t.Errorf("got %d, which is not in the input", n)
		}
	})
}

func TestHungCriticalTaskIsFatalOnlyIfTheNodeIsAtFault(t *testing.T) {
	const frame = " nfs_file_fsync+0x8f/0x1b0 [nfs]"
	hung := []string{"INFO: task kubelet:812 blocked for more than 122 seconds."}
	blocked := tree{"/proc/1/stat": "", "/proc/812/stat": "812 (kubelet) D 1"}
	onNFS := step{files: tree{mountTable: nfsMount}}
	excused := step{log: hung, files: blocked, want: TaskHung}
	blamed := step{log: hung, files: blocked, want: CriticalTaskHung}
	runScenarios(t, newKernelProbe, map[string][]step{
		"only slow": {blamed, {files: tree{"/proc/812/stat": "812 (kubelet) S 1"}, want: TaskHung}, {after: time.Minute, files: blocked, want: TaskHung}, blamed},
		"outlasts an NFS outage": {
			onNFS, {log: []string{nfsDown}}, excused, {after: time.Hour, want: TaskHung},
			{after: time.Minute, log: []string{"nfs: server filer OK"}, want: TaskHung}, {after: serverRecovery, want: CriticalTaskHung},
		},
		"the trace shows NFS":                    {onNFS, excused, {log: []string{frame}, want: TaskHung}, {after: time.Hour, want: TaskHung}},
		"the trace shows a local disk":           {onNFS, excused, {after: time.Minute, log: []string{" ?" + frame, " xfs_buf_lock+0x1/0x2 [xfs]"}, want: CriticalTaskHung}},
		"an old trace shows NFS":                 {{log: []string{frame}}, {after: time.Minute}, blamed},
		"an iSCSI target is down":                {{files: tree{"/sys/class/iscsi_session/session1/state": "FAILED"}}, excused},
		"an NVMe target is down":                 {{files: tree{"/sys/class/nvme/nvme1/state": "connecting", "/sys/class/nvme/nvme1/transport": "tcp"}}, excused},
		"a pod's process has the kubelet's name": {{files: tree{"/proc/812/cgroup": "0::/kubepods.slice/kubepods-pod1.slice/cri-containerd-1.scope"}}, excused},
		"a pod's process, seen from a pod":       {{files: tree{"/proc/812/cgroup": "0::/../../pod0a3407de-014b-458b-b5c1-848e92a327a3/1"}}, excused},
		"the kubelet's own cgroup":               {{files: tree{"/proc/812/cgroup": "0::/system.slice/kubelet.service"}}, blamed},
		"a pod's process hangs beside the node's": {
			{files: tree{"/proc/9/stat": "9 (kubelet) D 1", "/proc/9/cgroup": "0::/kubepods/pod1"}, log: []string{"INFO: task kubelet:9 blocked for more than 122 seconds."}, want: CriticalTaskHung},
			blamed, {files: tree{"/proc/812/stat": "812 (kubelet) S 1"}, want: TaskHung},
		},
		"the GPU driver's daemon runs in a pod": {{
			files: tree{"/proc/1/stat": "", "/proc/9/stat": "9 (nvidia-persiste) D 1", "/proc/9/cgroup": "0::/kubepods/pod1"},
			log:   []string{"INFO: task nvidia-persiste:9 blocked for more than 122 seconds."}, want: CriticalTaskHung,
		}},
		"nvidia-smi hangs during an outage":     {{log: []string{nfsDown, "INFO: task nvidia-smi:9 blocked for more than 122 seconds."}, want: TaskHung}},
		"the GPU driver hangs during an outage": {{log: []string{nfsDown, "INFO: task nv_queue:9 blocked for more than 122 seconds."}, want: CriticalTaskHung}},
	})
}
