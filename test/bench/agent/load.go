package main

import (
	"context"
	"fmt"

	"github.com/fettle-dev/fettle/test/machines"
)

// The extra load on every machine.
const (
	mounts    = 200
	processes = 500
)

// addLoad creates the extra mounts and processes.
func addLoad(ctx context.Context, m *machines.Machine) error {
	if err := addMounts(ctx, m, 1, mounts); err != nil {
		return err
	}
	return startScript(ctx, m, "sleepers", fmt.Sprintf("for i in $(seq %d); do sleep infinity & done; wait", processes))
}

// changeMounts raises the extra mounts to total, and then mounts or unmounts a pod's volume every two seconds.
func changeMounts(ctx context.Context, m *machines.Machine, total int) error {
	if err := addMounts(ctx, m, mounts+1, total); err != nil {
		return err
	}
	// With /var/lib/kubelet, this would be a host whose kubelet has died.
	const volume = "/srv/pods/short/volumes/kubernetes.io~projected/token"
	return startScript(ctx, m, "mounter", "mkdir -p "+volume+"; while mount -t tmpfs tmpfs "+volume+"; do sleep 2; umount "+volume+"; sleep 2; done")
}

func addMounts(ctx context.Context, m *machines.Machine, first, last int) error {
	script := fmt.Sprintf("for i in $(seq %d %d); do mount --mkdir -t tmpfs -o size=64k bench /run/bench/$i || exit 1; done", first, last)
	if _, err := m.Exec(ctx, "sh", "-c", script); err != nil {
		return fmt.Errorf("mount: %w", err)
	}
	return nil
}

func startScript(ctx context.Context, m *machines.Machine, unit, script string) error {
	if _, err := m.Exec(ctx, "systemd-run", "--unit="+unit, "--property=TasksMax=infinity", "--quiet", "sh", "-c", script); err != nil {
		return fmt.Errorf("start %s: %w", unit, err)
	}
	return nil
}
