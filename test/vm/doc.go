// Package vm boots a virtual machine with a kernel, systemd, containerd, kubelet and kube-proxy, and joins it to a
// control plane from test/controlplane. The VM is a small but real cluster node, with cgroup v2, real mounts, reboots
// and power failures, and DaemonSet pods in real containers.
//
// QEMU emulates the VM, so KVM is not required (set FETTLE_VM_ACCELERATOR=kvm to use it). A boot takes tens of seconds,
// so subtests should share one VM. The root disk is Debian bookworm, built once with mmdebstrap and cached outside the
// checkout (test/cache, kind "vm"). Each run writes to an overlay. Per-run files (credentials, configuration, images)
// are on a second disk, a raw tar archive that the guest unpacks at its first boot.
//
// The guest uses QEMU's user network: the host is 10.0.2.2 and every guest is 10.0.2.15. Guests cannot reach each
// other. Commands run through the QEMU guest agent, which needs no network.
//
// The package requires root and the binaries in debianPackages. The guest cannot pull images. They are built by
// bin/tools/image (see Image) and imported before the kubelet starts.
package vm
