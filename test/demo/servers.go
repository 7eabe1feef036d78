package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
)

const (
	racks         = 6
	trainingRacks = 4
	nodesPerRack  = 8
	nodeCount     = racks * nodesPerRack
	gpusPerNode   = 8

	rackLabel    = "rack"
	poolLabel    = "pool"
	trainingPool = "training"

	rebootTime = 3 * time.Second

	driverName       = "gpu-driver"
	badDriverVersion = "1.1.0"
	goodDriverFile   = "examples/demo/gpu-driver-1.0.0.yaml"
	badDriverFile    = "examples/demo/gpu-driver-" + badDriverVersion + ".yaml"
)

// servers simulates the hardware of the nodes.
type servers struct {
	fleet *fleet.Fleet
	// spares counts the parts that the technician has installed.
	spares atomic.Int32

	mu      sync.Mutex
	faults  [nodeCount][]fault
	drivers [nodeCount]string // the installed version of driverName
}

func startServers(ctx context.Context, config *rest.Config) (s *servers, err error) {
	s = &servers{}
	s.fleet, err = fleet.Start(ctx, config, fleet.Options{
		Nodes: nodeCount, GPUs: gpusPerNode, Customize: describeNode,
		Booted: func(i int) { s.booted(ctx, i) },
		Work:   &fleet.Work{Starts: s.starts, Takes: taskTime, KeepsPackages: true},
	})
	if err != nil {
		return nil, err
	}
	err = s.fleet.Each(func(i int) error {
		return s.fleet.ChangeHardware(ctx, i, func(h *fettlev1alpha1.HostHardware) { labelParts(i, h) })
	})
	if err != nil {
		s.fleet.Stop()
		return nil, err
	}
	return s, nil
}

func describeNode(i int, node *corev1.Node) {
	rack := i / nodesPerRack
	node.Name = fmt.Sprintf("gpu-%c%d", 'a'+rack, i%nodesPerRack+1)
	node.Labels = map[string]string{
		corev1.LabelHostname: node.Name, corev1.LabelOSStable: "linux", "nvidia.com/gpu.present": "true",
		rackLabel: fmt.Sprintf("rack-%c", 'a'+rack), poolLabel: "inference",
	}
	if rack < trainingRacks {
		node.Labels[poolLabel] = trainingPool
	}
	node.Status.Capacity = corev1.ResourceList{"nvidia.com/gpu": *resource.NewQuantity(gpusPerNode, resource.DecimalSI)}
}

func labelParts(node int, h *fettlev1alpha1.HostHardware) {
	h.System.Serial = fmt.Sprintf("SIM-%02d00", node+1)
	for i, d := range fettlev1alpha1.DevicesIn(h.GPUs, h.RDMACards) {
		d.Slot = fmt.Sprint(i + 1)
		d.Serial = fmt.Sprintf("SIM-%02d%02d", node+1, i+1)
	}
}

func taskTime(_ int, task stages.Task) time.Duration {
	if task.Stage == stages.Interrupt {
		return rebootTime
	}
	return 0
}

func (s *servers) starts(i int, run fleet.Run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if run.Name == driverName {
		s.drivers[i] = run.Version
	}
}

func (s *servers) withBadDriver() (nodes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, version := range s.drivers {
		if version == badDriverVersion {
			nodes = append(nodes, s.fleet.Name(i))
		}
	}
	return nodes
}

// booted applies the effects of a reboot. The agent is still down, so the changes write nothing and cannot fail.
func (s *servers) booted(ctx context.Context, i int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var remaining []fault
	for _, f := range s.faults[i] {
		if f.rebootCures {
			_ = s.fleet.ClearCheck(ctx, i, f.symptom.Check)
		} else {
			remaining = append(remaining, f)
		}
	}
	s.faults[i] = remaining
	if s.drivers[i] == badDriverVersion {
		_ = s.fleet.SetCheck(ctx, i, brokenDriver)
	} else {
		_ = s.fleet.ClearCheck(ctx, i, brokenDriver.Check)
	}
}

func (s *servers) index(node string) (int, error) {
	for i := range nodeCount {
		if s.fleet.Name(i) == node {
			return i, nil
		}
	}
	return 0, fmt.Errorf("no node %q; the nodes are %s to %s", node, s.fleet.Name(0), s.fleet.Name(nodeCount-1))
}

// cause gives a node the fault with that name.
func (s *servers) cause(ctx context.Context, node, name string) error {
	i, err := s.index(node)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(faults, func(f fault) bool { return f.name == name })
	if at < 0 {
		return fmt.Errorf("no fault %q; the faults are:\n%s", name, faultList())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults[i] = append(s.faults[i], faults[at])
	symptom := faults[at].symptom
	if age := faults[at].age; age > 0 {
		symptom.Since = metav1.NewTime(time.Now().Add(-age))
	}
	return s.fleet.SetCheck(ctx, i, symptom)
}

// fix replaces the faulty parts of a node, and switches it off meanwhile if one of them needs that. With badSpare, its new GPUs
// fail under load.
func (s *servers) fix(ctx context.Context, node string, badSpare bool) error {
	i, err := s.index(node)
	if err != nil {
		return err
	}
	s.mu.Lock()
	present := s.faults[i]
	s.faults[i] = nil
	s.mu.Unlock()
	if len(present) == 0 {
		return fmt.Errorf("node %s has no faulty part; to see what it waits for, run: kubectl fettle why %[1]s", node)
	}
	if !slices.ContainsFunc(present, func(f fault) bool { return f.part != "" }) {
		return s.replaceParts(ctx, i, present)
	}
	if err := s.fleet.KillNode(ctx, i); err != nil {
		return err
	}
	if err := s.replaceParts(ctx, i, present); err != nil {
		return err
	}
	if badSpare {
		s.spoilSpares(i, present)
	}
	return s.fleet.Reboot(ctx, i, rebootTime)
}

// spoilSpares makes the GPUs that have replaced faulty ones fail under load, until the next fix.
func (s *servers) spoilSpares(i int, replaced []fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range replaced {
		if f.part != "" && f.part != linkCard {
			s.fleet.SetFailsUnderLoad(i, f.part, true)
			s.faults[i] = append(s.faults[i], fault{part: f.part})
		}
	}
}

func (s *servers) replaceParts(ctx context.Context, i int, present []fault) error {
	for _, f := range present {
		if err := s.fleet.ClearCheck(ctx, i, f.symptom.Check); err != nil {
			return err
		}
	}
	return s.fleet.ChangeHardware(ctx, i, func(h *fettlev1alpha1.HostHardware) {
		for _, d := range fettlev1alpha1.DevicesIn(h.GPUs, h.RDMACards) {
			if slices.ContainsFunc(present, func(f fault) bool { return f.part == d.Address }) {
				d.Serial = fmt.Sprintf("SIM-9%03d", s.spares.Add(1))
			}
		}
	})
}
