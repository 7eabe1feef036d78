// Package machines boots real systemd machines for tests. A machine is a systemd-nspawn container with a Debian root
// and separate PID 1, D-Bus, logind and journald. It boots in about a second.
//
// Each machine runs on an overlay of one cached root file system, and has a separate mount namespace, PID namespace and
// cgroup. By default, machines share the test's network namespace, so they can reach an API server on 127.0.0.1, and each
// agent needs a different port. A machine has no kubelet. Package test/kubelet provides a fake one, and test/realnodes adds
// the real one.
//
// Nothing outlives the test. If the test is killed, the kernel kills the machine, and its mounts disappear with its
// mount namespace.
//
// The package requires root and the Debian packages mmdebstrap and systemd-container. CPU and memory limits do not
// work if the host uses cgroup v1.
package machines
