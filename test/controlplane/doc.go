// Package controlplane runs a real Kubernetes control plane for tests and manual use: etcd, kube-apiserver and,
// optionally, kube-controller-manager and kube-scheduler. See Binaries for the versions.
//
// The setup follows kubeadm: TLS with a cluster CA, Node and RBAC authorization, the default admission plugins plus
// NodeRestriction, bound service account tokens, and bootstrap tokens. envtest is not used because it puts every user
// in system:masters, disables the ServiceAccount admission plugin, cannot add names to the serving certificate, loses
// its users on restart, and leaks its processes when the test is killed.
//
// Everything listens on 127.0.0.1 or on Unix sockets, so any number of control planes can run in parallel. Their
// processes die with the process that started them.
package controlplane
