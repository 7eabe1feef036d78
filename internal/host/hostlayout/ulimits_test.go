package hostlayout_test

import (
	"maps"
	"math"
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/hostlayout"
)

func TestRuntimeUnitsFollowTheKubeletsEndpoint(t *testing.T) {
	for endpoint, want := range map[string][]string{
		"/var/run/crio/crio.sock":             {"crio.service"},
		"/run/containerd/containerd.sock":     {"containerd.service"},
		"/run/cri-dockerd.sock":               {"containerd.service", "docker.service"},
		"/run/k3s/containerd/containerd.sock": {"k3s.service", "k3s-agent.service", "rke2-server.service", "rke2-agent.service"},
	} {
		host := nodeWith(t, map[string]string{"/var/lib/kubelet/config.yaml": "containerRuntimeEndpoint: unix://" + endpoint})
		if got := hostlayout.RuntimeUnits(host); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", endpoint, got, want)
		}
	}
	// After a boot, Docker's containerd may be up before k3s.
	got := hostlayout.RuntimeUnits(nodeWith(t, map[string]string{"/run/containerd/containerd.sock": ""}))
	if got[0] != "k3s.service" || !slices.Contains(got, "containerd.service") {
		t.Errorf("without an endpoint: got %q", got)
	}
}

func TestContainerUlimits(t *testing.T) {
	type files = map[string]string
	type limits = map[string]hostlayout.Ulimit
	const (
		spec   = `{"process": {"rlimits": [{"type": "RLIMIT_NOFILE", "soft": 65536, "hard": 18446744073709551615}]}}`
		runc   = "[plugins.'io.containerd.grpc.v1.cri'.containerd.runtimes.runc]\nbase_runtime_spec = '/spec.json'\n"
		config = "/etc/containerd/config.toml"
		daemon = `{"default-ulimits": {"memlock": {"Name": "memlock", "Soft": 64, "Hard": -1}}}`
	)
	ofSpec, ofDaemon := limits{"NOFILE": {Soft: 65536, Hard: math.MaxUint64}}, limits{"MEMLOCK": {Soft: 64, Hard: math.MaxUint64}}
	for _, tc := range []struct {
		name, unit string
		files      files
		commands   []string
		want       limits
	}{
		{name: "containerd without a configuration", unit: "containerd.service"},
		{name: "containerd's base spec", unit: "containerd.service", files: files{config: runc, "/spec.json": spec}, want: ofSpec},
		{name: "base spec in an import", unit: "containerd.service", files: files{config: "imports = ['d/*.toml']", "/etc/containerd/d/a.toml": runc, "/spec.json": spec}, want: ofSpec},
		{
			name: "base spec of a runtime that is not the default", unit: "containerd.service",
			files: files{config: "[plugins.'io.containerd.grpc.v1.cri'.containerd]\ndefault_runtime_name = 'nvidia'\n" + runc, "/spec.json": spec},
		},
		{name: "invalid base spec", unit: "containerd.service", files: files{config: runc, "/spec.json": "{"}},
		{name: "RKE2", unit: "rke2-agent.service", files: files{"/var/lib/rancher/rke2/agent/etc/containerd/config.toml": runc, "/spec.json": spec}, want: ofSpec},
		{name: "k3s ignores the host's containerd", unit: "k3s.service", files: files{config: runc, "/spec.json": spec}},
		{
			name: "CRI-O's drop-in replaces the list", unit: "crio.service",
			files: files{
				"/etc/crio/crio.conf":          "[crio.runtime]\ndefault_ulimits = ['core=0']",
				"/etc/crio/crio.conf.d/1.conf": "[crio.runtime]\ndefault_ulimits = ['nofile=1:2', 'memlock=-1', 'stack', 'nproc=x']",
			},
			want: limits{"NOFILE": {Soft: 1, Hard: 2}, "MEMLOCK": {Soft: math.MaxUint64, Hard: math.MaxUint64}},
		},
		{name: "Docker's file", unit: "docker.service", files: files{"/etc/docker/daemon.json": daemon}, want: ofDaemon},
		{name: "Docker's flag", unit: "docker.service", commands: []string{"dockerd --default-ulimit memlock=64:-1"}, want: ofDaemon},
		{name: "Docker runs the pods through containerd", unit: "containerd.service", files: files{"/etc/docker/daemon.json": daemon, "/run/cri-dockerd.sock": ""}, want: ofDaemon},
		{name: "Docker runs no pods", unit: "containerd.service", files: files{"/etc/docker/daemon.json": daemon}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := hostlayout.ContainerUlimits(nodeWith(t, tc.files, tc.commands...), tc.unit); !maps.Equal(got, tc.want) {
				t.Errorf("got %v, want %v", got, tc.want)
			}
		})
	}
}
