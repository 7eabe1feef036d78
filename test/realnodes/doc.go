// Package realnodes runs a cluster whose nodes are machines with containerd, a kubelet, kube-proxy and a CNI plugin. Pods
// run, drains stop them, and nodes reboot. A node costs a few CPU seconds until it is Ready.
//
// Main moves the test binary into a new network namespace, which has no route out. A bridge there connects the nodes with
// the control plane and an image registry. The addresses are fixed, so a test binary has one cluster at a time.
//
// The kernel is the host's, and so are the uptime, the clock, the disk and the kernel log. Use test/vm for those. No kernel
// setting of the host changes: a node can write only those of its network namespace.
//
// A GPU node has the files and the library of test/fakenvml, and a simulated kernel log. NVIDIA's real device plugin offers its
// GPUs to the kubelet. With Options.DRA, NVIDIA's real DRA driver does that, and the node runs containerd 2.
//
// The package needs what test/machines needs, iproute2 and a C compiler. The host may have hybrid or unified cgroups.
package realnodes
