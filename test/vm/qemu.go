package vm

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// qemuCommand returns the QEMU command line, which defines the VM's hardware.
func (v *VM) qemuCommand() []string {
	accelerator := os.Getenv("FETTLE_VM_ACCELERATOR") // kvm is opt-in: where it does not work, QEMU may hang instead of falling back
	if accelerator == "" {
		accelerator = "tcg,thread=multi"
	}
	kernel := []string{
		"root=/dev/vda", "rw", "console=ttyS0", "net.ifnames=0", "systemd.hostname=" + v.opts.Name,
		"panic=-1", // a kernel panic resets the VM
		// QEMU translates code once for each address at which it runs. With random addresses, every new process would
		// have its libraries translated again, and the guest would get slower as the copies accumulate.
		"norandmaps", "nokaslr",
		// Each switch between processes flushes QEMU's lookup caches. Coarse timers make the Go programs wake up far less often.
		"highres=off", "preempt=none",
		"tsc=reliable", // reading another clock source takes a system call and an emulated device
		// Hardening, self-tests and drivers that the guest does not need.
		"mitigations=off", "init_on_alloc=0", "cryptomgr.notests", "modprobe.blacklist=ata_piix,ata_generic,kvm_amd",
		// The kubelet's port is one of the host's ephemeral ports. Keep the guest from assigning it to another process,
		// such as containerd.
		"sysctl.net.ipv4.ip_local_reserved_ports=" + v.kubeletPort.String(),
	}
	network := fmt.Sprintf("user,id=net,hostfwd=tcp:127.0.0.1:%[1]d-:%[1]d", v.kubeletPort.Number())
	if v.opts.Forward != "" {
		network += ",hostfwd=tcp:" + v.opts.Forward
	}
	return append([]string{
		// The guest's timeouts run in real time. Without priority, parallel tests would starve it.
		"chrt", "--other", "0", "nice", "-n", "-15",
		"qemu-system-x86_64", "-name", v.opts.Name, "-nodefaults", "-no-user-config", "-display", "none",
		"-accel", accelerator, "-smp", strconv.Itoa(v.opts.CPUs), "-m", strconv.Itoa(v.opts.MemoryMiB),
		"-kernel", v.disk.kernel, "-initrd", v.disk.initrd, "-append", strings.Join(kernel, " "),
		// A flush only reaches the host's page cache. That is enough, because a power failure is simulated by killing
		// QEMU.
		"-drive", "if=none,id=root,format=qcow2,cache=unsafe,discard=unmap,file=" + v.overlay(),
		"-device", "virtio-blk-pci,drive=root",
		"-drive", "if=none,id=seed,format=raw,readonly=on,file=" + v.seed(),
		"-device", "virtio-blk-pci,drive=seed",
		"-netdev", network,
		"-device", "virtio-net-pci,netdev=net,romfile=",
		"-device", "virtio-rng-pci",
		"-device", "virtio-serial-pci",
		"-chardev", "socket,id=agent,server=on,wait=off,path=" + v.agent.socket,
		"-device", "virtserialport,chardev=agent,name=org.qemu.guest_agent.0",
		"-chardev", "file,id=console,append=on,path=" + v.Console(),
		"-serial", "chardev:console",
	}, v.opts.Devices...)
}
