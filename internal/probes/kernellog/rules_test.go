package kernellog

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/probes"
)

// rulesByCheck returns the rules of each built-in check.
func rulesByCheck() map[string][]tally.Rule {
	return map[string][]tally.Rule{"kernel": kernelRules, "storage": storageRules, "network": networkRules}
}

var kindsByCheck = map[string]*probes.Kind{"kernel": &Kernel, "storage": &Storage, "network": &Network}

// logSample is a kernel message and the fault that it should produce.
type logSample struct {
	since   string // first kernel version with this text
	text    string
	times   int
	check   string // the check that should report a fault
	reason  string
	objects string
}

// logSamples follow the formats of real logs. Samples without a reason must not produce a fault.
var logSamples = []logSample{
	{since: "5.15", text: "amdgpu 0000:c1:00.0: amdgpu: Fatal error during GPU init", check: "kernel", reason: AMDGPUInitFailed, objects: "0000:c1:00.0"},
	{since: "4.19", text: "mlx5_core: probe of 0000:c1:00.0 failed with error -110", check: "network", reason: NICInitFailed, objects: "0000:c1:00.0"},
	{since: "4.19", text: "Kernel panic - not syncing: System is deadlocked on memory", check: "kernel", reason: Panic},
	{since: "6.8", text: "nvme 0000:5e:00.0: probe with driver nvme failed with error -4", check: "storage", reason: DeviceInitFailed, objects: "0000:5e:00.0"},
	{since: "4.5", text: "BUG: workqueue lockup - pool cpus=1 node=0 flags=0x0 nice=0 stuck for 55s!", times: 2, check: "kernel", reason: WorkqueueStuck},
	{since: "5.4", text: "pcieport 0000:00:01.1: DPC: containment event, status:0x1f01 source:0x0000", check: "kernel", reason: PCIeError, objects: "0000:00:01.1"},
	{since: "5.4", text: "amdgpu 0000:c1:00.0: amdgpu: GPU Recovery Failed: -110", check: "kernel", reason: AMDGPUError, objects: "0000:c1:00.0"},
	{since: "4.19", text: "nvme nvme3: I/O 12 QID 4 timeout, aborting", times: 5, check: "storage", reason: DeviceTimeouts, objects: "nvme3"},
	{since: "5.4", text: "block nvme3n1: no usable path - requeuing I/O", check: "storage", reason: NoPath, objects: "nvme3n1"},
	{since: "5.4", text: "mlx5_core 0000:c1:00.0: wait_func:1080:(pid 9): QUERY_VPORT_STATE(0x750) timeout. Will cause a leak of a command resource", check: "network", reason: NICTimeouts, objects: "mlx5_core 0000:c1:00.0"},
	{since: "5.3", text: "BUG: kernel NULL pointer dereference, address: 0000000000000010", check: "kernel", reason: Oops},
	{since: "4.19", text: "BUG: unable to handle kernel NULL pointer dereference at 0000000000000010", check: "kernel", reason: Oops},
	{since: "4.19", text: "BUG: unable to handle kernel paging request at ffffc90000a3f000", check: "kernel", reason: Oops},
	{since: "5.4", text: "BUG: unable to handle page fault for address: ffffc90000a3f000", check: "kernel", reason: Oops},
	{since: "4.19", text: "Oops: 0002 [#1] SMP PTI", check: "kernel", reason: Oops},
	{since: "6.10", text: "Oops: Oops: 0002 [#1] PREEMPT SMP NOPTI", check: "kernel", reason: Oops},
	{since: "6.10", text: "Oops: general protection fault, probably for non-canonical address 0xdead000000000108: 0000 [#1] SMP", check: "kernel", reason: Oops},
	{since: "4.19", text: "general protection fault: 0000 [#1] SMP NOPTI", check: "kernel", reason: Oops},
	{since: "4.19", text: "kernel BUG at mm/slub.c:305!", check: "kernel", reason: Oops},
	{since: "4.19", text: "invalid opcode: 0000 [#1] SMP PTI", check: "kernel", reason: Oops},
	{since: "arm64", text: "Unable to handle kernel NULL pointer dereference at virtual address 0000000000000008", check: "kernel", reason: Oops},
	{since: "arm64", text: "Internal error: Oops: 96000004 [#1] SMP", check: "kernel", reason: Oops},
	{since: "arm64 6.1", text: "Internal error: Oops - BUG: 00000000f2000800 [#1] PREEMPT SMP", check: "kernel", reason: Oops},
	{since: "6.15", text: "Oops: Oops: 0000 [#1] SMP NOPTI", check: "kernel", reason: Oops},
	{since: "6.15", text: "Oops: invalid opcode: 0000 [#2] PREEMPT(voluntary) SMP PTI", check: "kernel", reason: Oops},
	{since: "arm64 6.15", text: "Internal error: BRK handler: 00000000f20003e8 [#1]  SMP", check: "kernel", reason: Oops},
	{since: "5.18", text: "control protection fault: 0000 [#1] PREEMPT SMP", check: "kernel", reason: Oops},
	{since: "6.1", text: "kernel BUG at include/linux/swapops.h:513!", check: "kernel", reason: Oops},
	{since: "s390", text: "Oops: 0004 ilc:3 [#1] SMP", check: "kernel", reason: Oops},
	{since: "s390 6.15", text: "Oops: 0004 ilc:3 [#1]SMP", check: "kernel", reason: Oops},
	{since: "POWER", text: "BUG: Kernel NULL pointer dereference on read at 0x00000000", check: "kernel", reason: Oops},
	{since: "POWER", text: "Oops: Kernel access of bad area, sig: 11 [#1]", check: "kernel", reason: Oops},
	{since: "user process named Oops", text: "Oops[4711]: segfault at 0 ip 0000 sp 7ffe error 4 in app[400000+1000]"},
	{since: "user process named Oops: 0002 [#1]", text: "Oops: 0002 [#1][4711]: segfault at 0 ip 0000 sp 7ffe error 4 in app[400000+1000]"},
	{since: "user process named Oops: 0002 [#1]", text: "Oops: 0002 [#1] invoked oom-killer: gfp_mask=0xcc0(GFP_KERNEL), order=0, oom_score_adj=0", times: 30},
	{since: "user process named Oops: 0002 [#1]", text: "Memory cgroup out of memory: Killed process 4711 (Oops: 0002 [#1]) total-vm:1048576kB, anon-rss:524288kB", times: 30},
	{since: "user process named Oops: 0002 [#1]", text: "traps: Oops: 0002 [#1][4711] general protection fault ip:7f1c sp:7ffd error:0 in libc.so.6[7f1c+1000]"},
	{since: "user process named [#1]", text: "traps: [#1][4711] trap invalid opcode ip:55 sp:7f error:0 in [#1][55+1]"},
	{since: "user process named Oops: ", text: "Oops: [4711]: segfault at 0 ip 0000 sp 7ffe error 4"},
	{since: "user process named Oops: ", text: "Oops: (4711): drop_caches: 3"},
	{since: "user process named kernel BUG at x", text: "kernel BUG at x[4711]: segfault at 0 ip 0000 sp 7ffe error 4 in app[400000+1000]"},
	{since: "user process named Internal error:", text: "Internal error: invoked oom-killer: gfp_mask=0xcc0(GFP_KERNEL), order=0, oom_score_adj=0", times: 30},
	{since: "user process", text: "traps: python3[1234] general protection fault ip:7f1c sp:7ffd error:0 in libc.so.6[7f1c+1000]"},
	{since: "user process", text: "traps: php[12] trap invalid opcode ip:55 sp:7f error:0 in php[55+1]"},
	{since: "user process", text: "app[4711]: segfault at 0 ip 0000 sp 7ffe error 4 in app[400000+1000]"},
	{since: "4.19", text: "INFO: task jbd2/sda1-8:318 blocked for more than 120 seconds.", check: "kernel", reason: TaskHung, objects: "jbd2"},
	{since: "4.19", text: "INFO: task kworker/u8:3:1234 blocked for more than 241 seconds.", check: "kernel", reason: TaskHung, objects: "kworker"},
	{since: "6.15", text: "INFO: task dd:4711 blocked in I/O wait for more than 122 seconds.", check: "kernel", reason: TaskHung, objects: "dd"},
	{since: "4.19", text: "INFO: task kubelet:812 blocked for more than 120 seconds.", check: "kernel", reason: CriticalTaskHung, objects: "kubelet"},
	{since: "4.19", text: "INFO: task containerd-shim:99 blocked for more than 120 seconds.", check: "kernel", reason: CriticalTaskHung, objects: "containerd-shim"},
	{since: "4.19", text: "INFO: task nvidia-modeset/:88 blocked for more than 120 seconds.", check: "kernel", reason: CriticalTaskHung, objects: "nvidia-modeset/"},
	{since: "4.19", text: "INFO: task k3s-server:77 blocked for more than 120 seconds.", check: "kernel", reason: CriticalTaskHung, objects: "k3s-server"},
	{since: "4.19", text: "INFO: lockdep is turned off."},
	{since: "4.19", text: "NMI watchdog: BUG: soft lockup - CPU#3 stuck for 22s! [kworker/3:1:77]", check: "kernel", reason: Lockup},
	{since: "5.4", text: "watchdog: BUG: soft lockup - CPU#3 stuck for 26s! [swapper/3:0]", check: "kernel", reason: Lockup},
	{since: "4.19", text: "NMI watchdog: Watchdog detected hard LOCKUP on cpu 1", check: "kernel", reason: Lockup},
	{since: "6.5", text: "watchdog: Watchdog detected hard LOCKUP on cpu 1", check: "kernel", reason: Lockup},
	{since: "6.13", text: "watchdog: CPU2: Watchdog detected hard LOCKUP on cpu 1", check: "kernel", reason: Lockup},
	{since: "4.19", text: "INFO: rcu_sched self-detected stall on CPU", check: "kernel", reason: RCUStall},
	{since: "5.4", text: "rcu: INFO: rcu_sched detected stalls on CPUs/tasks:", check: "kernel", reason: RCUStall},
	{since: "6.1", text: "rcu: INFO: rcu_preempt detected expedited stalls on CPUs/tasks: { 1-.... } 21 jiffies s: 4085 root: 0x2/.", check: "kernel", reason: RCUStall},
	{since: "4.19", text: "Out of memory: Kill process 4711 (stress) score 1600 or sacrifice child", times: 3, check: "kernel", reason: OutOfMemory},
	{since: "5.4", text: "Out of memory: Killed process 4711 (stress) total-vm:1048576kB, anon-rss:524288kB", times: 3, check: "kernel", reason: OutOfMemory},
	{since: "5.4", text: "Out of memory: Killed process 4711 (stress) total-vm:1048576kB, anon-rss:524288kB", times: 2},
	{since: "5.4", text: "Memory cgroup out of memory: Killed process 4711 (stress) total-vm:1048576kB, anon-rss:524288kB", times: 30},
	{since: "5.4", text: "Out of memory (oom_kill_allocating_task): Killed process 4711 (stress) total-vm:1048576kB, anon-rss:524288kB", times: 3, check: "kernel", reason: OutOfMemory},
	{since: "4.19", text: "mce: [Hardware Error]: CPU 0: Machine Check Exception: 5 Bank 4: b200000000070f0f", check: "kernel", reason: HardwareError},
	{since: "6.12", text: "mce: [Hardware Error]: CPU 0: Machine Check: 0 Bank 1: b200000000000175", check: "kernel", reason: HardwareError},
	{since: "4.19", text: "mce: [Hardware Error]: CPU 12: Machine Check: 0 Bank 5: fa00000000400405", check: "kernel", reason: HardwareError},
	{since: "4.19", text: "[Hardware Error]: CPU:0 (19:1:1) MC27_STATUS[-|UE|MiscV|-|PCC|TCC|SyndV|-|-|-]: 0xbaa000000002080b", check: "kernel", reason: HardwareError},
	{since: "4.19", text: "mce: [Hardware Error]: CPU 0: Machine Check: 0 Bank 6: ee0000000040110a"}, // not enabled
	{since: "4.19", text: "mce: [Hardware Error]: CPU 0: Machine Check: 0 Bank 4: a600000000020408"},
	{since: "4.19", text: "mce: [Hardware Error]: CPU 3: Machine Check: 0 Bank 7: 9c00004001010091"}, // corrected
	{since: "4.19", text: "mce: [Hardware Error]: CPU 3: Machine Check: 0 Bank 7: 3200000000000175"}, // not valid
	{since: "4.19", text: "ceph: mds0 reconnect denied", check: "storage", reason: CephEvicted},
	{since: "6.7", text: "ceph: [5d6c1c9e-0a3b-4f5e-9c1d-2b7a8e4f6a10 4711]: mds1 rejected session", check: "storage", reason: CephEvicted},
	{since: "4.19", text: "ceph: mds0 reconnect success"},
	{since: "5.15", text: "{1}[Hardware Error]: event severity: fatal", check: "kernel", reason: HardwareError},
	{since: "5.15", text: "{1}[Hardware Error]: event severity: recoverable", check: "kernel", reason: HardwareErrorRecoverable},
	{since: "5.15", text: "{1}[Hardware Error]: event severity: corrected"},
	{since: "4.19", text: "Memory failure: 0x12345: recovery action for dirty LRU page: Recovered", check: "kernel", reason: HardwareError},
	{since: "4.19", text: "BUG: Bad page state in process kswapd0  pfn:00000", check: "kernel", reason: PagesBad},
	{since: "4.19", text: "mce: CPU3: Core temperature above threshold, cpu clock throttled (total events = 1)", check: "kernel", reason: Overheated},
	{since: "5.5", text: "CPU7: Core temperature is above threshold, cpu clock is throttled (total events = 1)", check: "kernel", reason: Overheated},

	{since: "4.19", text: "EXT4-fs error (device sda1): ext4_find_entry:1455: inode #2: comm ls: reading directory lblock 0", check: "storage", reason: FilesystemDamaged, objects: "sda1"},
	{since: "4.19", text: "Aborting journal on device dm-3-8.", check: "storage", reason: FilesystemDamaged, objects: "dm-3"},
	{since: "4.19", text: "EXT4-fs (vdb): Remounting filesystem read-only", check: "storage", reason: FilesystemDamaged, objects: "vdb"},
	{since: "4.19", text: "EXT4-fs (sda1): mounted filesystem with ordered data mode. Opts: (null)"},
	{since: "4.19", text: "XFS (dm-0): Metadata corruption detected at xfs_agf_read_verify+0xd3/0x100 [xfs], xfs_agf block 0x1", check: "storage", reason: FilesystemDamaged, objects: "dm-0"},
	{since: "6.1", text: "XFS (nvme0n1p1): metadata I/O error in \"xfs_buf_ioend+0x1\" at daddr 0x1 len 8 error 5", check: "storage", reason: FilesystemDamaged, objects: "nvme0n1p1"},
	{since: "4.19", text: "XFS (dm-0): Log I/O Error Detected.  Shutting down filesystem", check: "storage", reason: FilesystemShutDown, objects: "dm-0"},
	{since: "6.1", text: "XFS (dm-0): Filesystem has been shut down due to log error (0x2).", check: "storage", reason: FilesystemShutDown, objects: "dm-0"},
	{since: "4.19", text: "BTRFS info (device sdb): forced readonly", check: "storage", reason: FilesystemShutDown, objects: "sdb"},
	{since: "6.1", text: "BTRFS info (device sdb: state EA): forced readonly", check: "storage", reason: FilesystemShutDown, objects: "sdb"},
	{since: "4.19", text: "BTRFS error (device sdb): parent transid verify failed on 1 wanted 2 found 3", check: "storage", reason: FilesystemDamaged, objects: "sdb"},
	{since: "4.19", text: "print_req_error: I/O error, dev sda, sector 2048", times: 3, check: "storage", reason: IOErrors, objects: "sda"},
	{since: "5.15", text: "blk_update_request: I/O error, dev sda, sector 2048 op 0x0:(READ) flags 0x0 phys_seg 1 prio class 0", times: 3, check: "storage", reason: IOErrors, objects: "sda"},
	{since: "6.1", text: "I/O error, dev nvme0n1, sector 2048 op 0x1:(WRITE) flags 0x8800 phys_seg 1 prio class 2", times: 3, check: "storage", reason: IOErrors, objects: "nvme0n1"},
	{since: "6.1", text: "critical medium error, dev sdc, sector 1 op 0x0:(READ) flags 0x0 phys_seg 1 prio class 2", times: 3, check: "storage", reason: IOErrors, objects: "sdc"},
	{since: "4.19", text: "Buffer I/O error on dev dm-3, logical block 0, async page read", times: 3, check: "storage", reason: IOErrors, objects: "dm-3"},
	{since: "4.19", text: "Buffer I/O error on device sdd1, logical block 0", times: 3, check: "storage", reason: IOErrors, objects: "sdd1"},
	{since: "4.19", text: "blk_update_request: I/O error, dev fd0, sector 0", times: 30},
	{since: "4.19", text: "blk_update_request: I/O error, dev sr0, sector 0", times: 30},
	{since: "5.15", text: "blk_update_request: critical target error, dev sda, sector 2048 op 0x3:(DISCARD) flags 0x800 phys_seg 1 prio class 0", times: 30},
	{since: "5.15", text: "blk_update_request: critical target error, dev sda, sector 2048 op 0x5:(SECURE_ERASE) flags 0x800 phys_seg 1 prio class 0", times: 30},
	{since: "5.15", text: "blk_update_request: critical target error, dev sda, sector 2048 op 0x7:(WRITE_SAME) flags 0x800 phys_seg 1 prio class 0", times: 30},
	{since: "5.15", text: "blk_update_request: critical target error, dev sda, sector 2048 op 0x9:(WRITE_ZEROES) flags 0x800 phys_seg 1 prio class 0", times: 30},
	{since: "4.19", text: "nvme nvme0: I/O 12 QID 3 timeout, reset controller", times: 3, check: "storage", reason: DeviceResets, objects: "nvme0"},
	{since: "4.19", text: "ata3.00: hard resetting link"},
	{since: "4.19", text: "ata3: hard resetting link", times: 3, check: "storage", reason: DeviceResets, objects: "ata3"},
	{since: "4.19", text: "nvme nvme0: Removing after probe failure status: -19", check: "storage", reason: DeviceLost, objects: "nvme0"},
	{since: "6.3", text: "nvme nvme0: Disabling device after reset failure: -19", check: "storage", reason: DeviceLost, objects: "nvme0"},
	{since: "4.19", text: "sd 2:0:0:0: rejecting I/O to offline device", check: "storage", reason: DeviceLost, objects: "2:0:0:0"},
	{since: "4.19", text: "sd 2:0:0:0: [sda] rejecting I/O to offline device", check: "storage", reason: DeviceLost, objects: "2:0:0:0"},
	{since: "4.19", text: "device-mapper: multipath: Failing path 8:32.", check: "storage", reason: PathFailed, objects: "8:32"},
	{since: "5.10", text: "device-mapper: multipath: 253:3: Failing path 8:32.", check: "storage", reason: PathFailed, objects: "8:32"},
	{since: "4.19", text: "nfs: server filer.example not responding, still trying", check: "storage", reason: ServerSilent, objects: "filer.example"},
	{since: "4.19", text: "LustreError: 167-0: fs1-OST0003-osc-ffff8e2c41a3b000: This client was evicted by fs1-OST0003; in progress operations using this service will fail.", check: "storage", reason: ClientEvicted, objects: "fs1-OST0003"},
	{since: "5.15", text: `CIFS: VFS: \\filer has not responded in 180 seconds. Reconnecting...`, check: "storage", reason: ServerSilent, objects: "filer"},

	{since: "4.19", text: "NETDEV WATCHDOG: eth0 (e1000e): transmit queue 0 timed out", check: "network", reason: TransmitHung, objects: "eth0"},
	{since: "6.6", text: "e1000e 0000:00:19.0 eth0: NETDEV WATCHDOG: CPU: 3: transmit queue 0 timed out 5376 ms", check: "network", reason: TransmitHung, objects: "eth0"},
	{since: "6.6", text: "virtio_net virtio0 eth0 (unregistering): NETDEV WATCHDOG: CPU: 3: transmit queue 0 timed out 5376 ms", check: "network", reason: TransmitHung, objects: "eth0"},
	{since: "6.5", text: "NETDEV WATCHDOG: eth0 (e1000e): transmit queue 0 timed out 5376 ms", check: "network", reason: TransmitHung, objects: "eth0"},
	{since: "4.19", text: "mlx5_core 0000:3b:00.0: mlx5_pcie_event:299:(pid 1): Detected insufficient power on the PCIe slot (27W).", check: "network", reason: NICPower, objects: "mlx5_core 0000:3b:00.0"},
	{since: "5.4", text: "mlx5_core 0000:3b:00.0: device's health compromised - reached miss count", check: "network", reason: NICFailed, objects: "mlx5_core 0000:3b:00.0"},
	{since: "5.4", text: "mlx5_core 0000:3b:00.0: Port module event[error]: module 0, Cable error, High Temperature", check: "network", reason: NICHot, objects: "mlx5_core 0000:3b:00.0"},
	{since: "4.19", text: "unregister_netdevice: waiting for lo to become free. Usage count = 1", times: 3, check: "network", reason: NamespaceStuck, objects: "lo"},
	{since: "4.19", text: "unregister_netdevice: waiting for lo to become free. Usage count = 1", times: 2},
}

// take passes a record to every rule.
func (l *Log) take(r kmsg.Record) {
	for _, c := range l.rules {
		c.HandleRecord(r)
	}
}

func (l *Log) faultsAt(now time.Duration) []tally.Fault {
	faults, _ := l.activeAt(now)
	return faults
}

func TestRulesMatchRealMessages(t *testing.T) {
	for _, s := range logSamples {
		t.Run(s.since+"/"+s.text, func(t *testing.T) {
			for check, rules := range rulesByCheck() {
				log := NewLog(nil, "test", rules, false)
				for i := range max(s.times, 1) {
					log.take(kmsg.Record{At: time.Duration(i) * time.Second, Text: s.text})
				}
				r, bad := evaluate(kindsByCheck[check].Reasons, rules, log.faultsAt(time.Minute))
				if !bad && check == s.check || bad && check != s.check {
					t.Fatalf("%s: %+v", check, r)
				}
				if !bad {
					continue
				}
				objects, _, found := strings.Cut(r.Message, ": the kernel logged ")
				if !found {
					objects = ""
				}
				if r.Reason != s.reason || objects != s.objects || !strings.Contains(r.Message, "the kernel logged") {
					t.Errorf("got %+v, want %s on %q", r, s.reason, s.objects)
				}
				if err := kindsByCheck[check].ValidateResult(r); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

// A fault message must not match when the kernel quotes it as the name of a process or device.
func TestQuotedMessageIsIgnored(t *testing.T) {
	for _, s := range logSamples {
		for _, quote := range []string{`audit: type=1701 comm="` + s.text + `" exe="/app"`, "usb 1-1: Product: " + s.text} {
			for check, rules := range rulesByCheck() {
				log := NewLog(nil, "test", rules, false)
				for i := range 30 {
					log.take(kmsg.Record{At: time.Duration(i) * time.Second, Text: quote})
				}
				if r, bad := evaluate(kindsByCheck[check].Reasons, rules, log.faultsAt(time.Minute)); bad {
					t.Errorf("%s: %+v", check, r)
				}
			}
		}
	}
}

// Every rule needs a sample, which proves that its prefilter texts occur in a real message. Otherwise its pattern would
// never run.
func TestEveryRuleHasSample(t *testing.T) {
	for check, rules := range rulesByCheck() {
		for _, rule := range rules {
			seen := false
			for _, s := range logSamples {
				seen = seen || s.check == check && s.reason == rule.Reason
			}
			if !seen || !kindsByCheck[check].Reasons.Has(rule.Reason) {
				t.Errorf("%s: no sample or no declared reason for %s", check, rule.Reason)
			}
			for _, text := range rule.Texts {
				if len(text) < 4 || strings.ContainsAny(text, "\\\x00\n") {
					t.Errorf("%s: %q is not a valid prefilter text", rule.Reason, text)
				}
			}
		}
	}
}

// Each rule's counts are stored under a separate key, so they survive changes to other rules.
func TestStateKeyDependsOnOneRule(t *testing.T) {
	rules := func(within time.Duration, more ...tally.Rule) []tally.Rule {
		return append(more, tally.Rule{Reason: "A", Texts: []string{"aaaa"}, Pattern: tally.NewPattern("a"), Ends: &tally.Rule{Texts: []string{"healthy"}}}, tally.Rule{Reason: "B", Texts: []string{"bbbb"}, Within: within})
	}
	previous := NewLog(nil, "kind", rules(time.Hour), false)
	a, b := previous.rules[0].key, previous.rules[1].key
	current := NewLog(nil, "kind", rules(time.Minute, tally.Rule{Reason: "C", Texts: []string{"cccc"}}), false)
	if current.rules[1].key != a {
		t.Error("a rule's key changed when other rules changed")
	}
	if current.rules[2].key == b || current.rules[0].key == a || current.rules[0].key == b {
		t.Error("different rules have the same key")
	}
	if NewLog(nil, "kind", rules(time.Hour), true).rules[0].key == a || NewLog(nil, "other", rules(time.Hour), false).rules[0].key == a {
		t.Error("the key does not depend on fromProcesses or on the check's kind")
	}
	for check, rules := range rulesByCheck() {
		keys := map[string]bool{}
		for _, c := range NewLog(nil, check, rules, false).rules {
			keys[c.key] = true
		}
		if len(keys) != len(rules) {
			t.Errorf("%s: %d keys for %d rules", check, len(keys), len(rules))
		}
	}
}

func TestRecoveryMessageClearsFault(t *testing.T) {
	for _, tc := range []struct{ check, fault, end string }{
		{"storage", "nfs: server filer not responding, still trying", "nfs: server filer OK"},
		{"storage", "XFS (dm-0): Filesystem has been shut down due to log error (0x2).", "XFS (dm-0): Mounting V5 Filesystem 7d2b"},
		{"storage", "XFS (dm-0): Filesystem has been shut down due to log error (0x2).", "XFS (dm-0): Unmounting Filesystem 7d2b"},
		{"storage", "BTRFS info (device sdb: state EA): forced readonly", "BTRFS info (device sdb): first mount of filesystem 1234"},
		{"storage", "device-mapper: multipath: 253:3: Failing path 8:32.", "device-mapper: multipath: 253:3: Reinstating path 8:32."},
		{"storage", "ceph: mds0 reconnect denied", "ceph: auto reconnect after blocklisted"},
		{"kernel", "CPU3: Package temperature above threshold, cpu clock throttled (total events = 1)", "CPU3: Package temperature/speed normal"},
		{"kernel", "CPU3: Package temperature is above threshold, cpu clock is throttled (total events = 1)", "CPU3: Package temperature/speed normal (total events = 1)"},
	} {
		log := NewLog(nil, "test", rulesByCheck()[tc.check], false)
		log.take(kmsg.Record{Text: tc.fault})
		if len(log.faultsAt(0)) != 1 {
			t.Errorf("%s: no fault", tc.fault)
		}
		log.take(kmsg.Record{Text: tc.end})
		if got := log.faultsAt(0); len(got) != 0 {
			t.Errorf("%s: %+v", tc.end, got)
		}
	}
}

// A lost disk recovers when sysfs shows that it works. A failed path clears when it is removed.
func TestSysfsStateResolvesFault(t *testing.T) {
	dir := t.TempDir()
	host, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	write := func(file, content string) {
		file = filepath.Join(dir, file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	write("sys/dev/block/8:32", "")
	log := NewLog(nil, "test", storageRules, false)
	for _, text := range []string{
		"nvme nvme0: Disabling device after reset failure: -19", "sd 2:0:0:0: [sdb] rejecting I/O to offline device", "scsi 2:0:0:0: rejecting I/O to dead device",
		"device-mapper: multipath: 253:3: Failing path 8:32.",
	} {
		log.take(kmsg.Record{Text: text})
	}
	expectActive := func(what string, want ...string) {
		t.Helper()
		var objects []string
		for _, f := range log.faultsAt(0) {
			if isResolved(host, f) {
				log.Resolve(f)
			}
		}
		for _, f := range log.faultsAt(0) {
			objects = append(objects, f.Object)
		}
		if !slices.Equal(objects, want) {
			t.Errorf("%s: got active faults on %q", what, objects)
		}
	}
	expectActive("disks missing", "2:0:0:0", "nvme0", "8:32")
	write("sys/class/nvme/nvme0/state", "dead\n")
	write("sys/class/scsi_device/2:0:0:0/device/state", "offline\n")
	expectActive("disks present but offline", "2:0:0:0", "nvme0", "8:32")
	write("sys/class/nvme/nvme0/state", "live\n")
	expectActive("one disk works", "2:0:0:0", "8:32")
	write("sys/class/scsi_device/2:0:0:0/device/state", "running\n")
	expectActive("both disks work", "8:32")
	if err := os.Remove(filepath.Join(dir, "sys/dev/block/8:32")); err != nil {
		t.Fatal(err)
	}
	expectActive("path removed")
}

// A recovered disk may be removed before the agent restarts. Nothing would then show the recovery, so it must be
// persisted.
func TestResolvedFaultStaysClearedAfterRestart(t *testing.T) {
	dir := t.TempDir()
	host, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = host.Close() }()
	start := func() (*Log, func()) {
		log := kmsg.New(host, slog.New(slog.DiscardHandler))
		log.PersistTo(filepath.Join(dir, "kernel-log.json"), "this boot")
		l := NewLog(log, "test", storageRules, false)
		l.follow()
		return l, log.Close
	}
	log, end := start()
	log.take(kmsg.Record{Text: "nvme nvme0: Disabling device after reset failure: -19"})
	log.take(kmsg.Record{Text: "nvme nvme1: Disabling device after reset failure: -19"})
	end()
	log, end = start()
	faults := log.faultsAt(0)
	if len(faults) != 2 {
		t.Fatalf("after a restart: %+v", faults)
	}
	log.Resolve(faults[0])
	end()
	log, end = start()
	defer end()
	if got := log.faultsAt(0); len(got) != 1 || got[0].Object != faults[1].Object {
		t.Errorf("after the second restart: %+v", got)
	}
}

func TestResultQuotesWorstFaultAndListsOthers(t *testing.T) {
	log := NewLog(nil, "test", storageRules, false)
	for _, text := range []string{
		"EXT4-fs error (device sda1): x", "EXT4-fs error (device sdb1): x",
		"nvme nvme1: Disabling device after reset failure: -19", "nvme nvme0: Disabling device after reset failure: -19",
	} {
		log.take(kmsg.Record{Text: text})
	}
	r, _ := evaluate(storageReasons, storageRules, log.faultsAt(0))
	want := health.Result{Verdict: health.Fatal, Reason: DeviceLost, Message: `nvme0, nvme1: the kernel logged "nvme nvme0: Disabling device after reset failure: -19"; also FilesystemDamaged on sda1, sdb1`}
	want.KernelLog = "[0.000000] nvme nvme0: Disabling device after reset failure: -19\n[0.000000] nvme nvme1: Disabling device after reset failure: -19"
	want.Occurrences = health.NewOccurrences(map[string]uint64{"nvme0": 0, "nvme1": 0})
	if want = want.About("nvme0", "nvme1"); r.All()[0] != want || r.Hidden.Subjects != health.NewSubjects("sda1", "sdb1") {
		t.Errorf("got  %+v\nwant %+v", r, want)
	}
}

func FuzzRules(f *testing.F) {
	for _, s := range logSamples {
		f.Add(s.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for check, rules := range rulesByCheck() {
			log := NewLog(nil, "test", rules, false)
			for range 3 {
				log.take(kmsg.Record{Text: text})
			}
			if r, bad := evaluate(kindsByCheck[check].Reasons, rules, log.faultsAt(0)); bad {
				if err := kindsByCheck[check].ValidateResult(r); err != nil {
					t.Errorf("%+v, %v", r, err)
				}
			}
		}
	})
}

// Patterns are compiled lazily, so an invalid one must be caught here and not at its first use.
func TestEveryPatternCompiles(t *testing.T) {
	for _, first := range slices.Concat(kernelRules, networkRules, storageRules, acceleratorRules, hangCauseRules) {
		for r := &first; r != nil; r = r.Ends {
			for _, p := range []*tally.Pattern{r.Pattern, r.Except} {
				if _, err := regexp.Compile(p.String()); err != nil {
					t.Errorf("%s: %v", first.Reason, err)
				}
			}
		}
	}
}

func TestFailedProbeIsResolvedByADriverOrADetach(t *testing.T) {
	fault := tally.Fault{Object: "0000:5e:00.0", Rule: slices.IndexFunc(storageRules, func(r tally.Rule) bool { return r.Reason == DeviceInitFailed })}
	for present, want := range map[string]bool{"0000:5e:00.0": false, "0000:5e:00.0/driver": true, "0000:01:00.0": true} {
		dir := t.TempDir()
		if err := os.MkdirAll(filepath.Join(dir, pciDevices, present), 0o755); err != nil {
			t.Fatal(err)
		}
		host, err := hostfs.Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		if got := isResolved(host, fault); got != want {
			t.Errorf("with %s: got %t", present, got)
		}
		host.Close()
	}
}

func TestWorseFaultDoesNotHideAMachineCheck(t *testing.T) {
	log := NewLog(nil, "test", kernelRules, false)
	log.take(kmsg.Record{Text: "EDAC MC1: 1 UE memory read error on DIMM_A1"})
	log.take(kmsg.Record{Text: "Kernel panic - not syncing: Fatal exception"})
	r, _ := evaluate(kernelReasons, kernelRules, log.faultsAt(0))
	if r.Reason != Panic || r.Hidden == nil || r.Hidden.Reason != HardwareError || r.Hidden.Subjects != "MC1" {
		t.Errorf("got %+v, which hides %+v", r, r.Hidden)
	}
}

func TestFaultWithoutAnObjectIsKeptBesideNamedOnes(t *testing.T) {
	r := WithEvidence(health.Result{Verdict: health.Degraded, Reason: HardwareError}, []tally.Fault{{Object: "MC1"}, {}})
	if all := r.All(); len(all) != 2 || all[0].Subjects != "MC1" || all[1].Subjects != "" {
		t.Errorf("got %+v", all)
	}
}
