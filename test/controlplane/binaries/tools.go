//go:build tools

// Package binaries pins the Kubernetes and etcd versions that the tests run against. It is a separate module, so that
// their dependencies do not affect the product. The libraries that both modules use have the same versions, so that they
// are compiled once. TestKubernetesSharesOurLibraries in tools/ checks that.
package binaries

import (
	_ "go.etcd.io/etcd/server/v3"
	_ "k8s.io/kubernetes/cmd/kube-apiserver"
	_ "k8s.io/kubernetes/cmd/kube-controller-manager"
	_ "k8s.io/kubernetes/cmd/kube-proxy"
	_ "k8s.io/kubernetes/cmd/kube-scheduler"
	_ "k8s.io/kubernetes/cmd/kubectl"
	_ "k8s.io/kubernetes/cmd/kubelet"
)
