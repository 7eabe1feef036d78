//go:build tools

// Package pinned pins the versions of NVIDIA's DRA driver and of containerd 2 that the full tier compiles. In the module of the
// device plugin, the driver would get newer libraries of NVIDIA than it ships with. A test turns CDI off, which containerd 2.4 no
// longer allows.
package pinned

import (
	_ "github.com/containerd/containerd/v2/cmd/containerd"
	_ "github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2"
	_ "sigs.k8s.io/dra-driver-nvidia-gpu/cmd/gpu-kubelet-plugin"
)
