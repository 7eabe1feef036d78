package fleet

import (
	"context"
	"fmt"
	"slices"
	"sync"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/bmc"
)

// hardwareConditions are the further condition types of a host with GPUs.
var hardwareConditions = []string{
	fettlev1alpha1.ConditionGPUReady, fettlev1alpha1.ConditionGPUHardwareHealthy, fettlev1alpha1.ConditionNoServiceNeeded, bmc.Check.Condition,
}

var checkKinds = sync.OnceValue(catalogue.Kinds)

// CheckKind returns a built-in check from the real agent's catalogue, or the zero value.
func CheckKind(name string) probes.Kind {
	if i := slices.IndexFunc(checkKinds(), func(k probes.Kind) bool { return k.Name == name }); i >= 0 {
		return checkKinds()[i]
	}
	return probes.Kind{}
}

// Failure returns a check for SetCheck with the verdict and the condition that the real agent gives it. It panics if the check has
// no such reason.
func Failure(check, reason string, subjects ...string) fettlev1alpha1.HostCheck {
	kind := CheckKind(check)
	if !kind.Reasons.Has(reason) {
		panic(fmt.Sprintf("check %q has no reason %q", check, reason))
	}
	declared := kind.Reasons.Find(reason)
	c := fettlev1alpha1.HostCheck{
		Check: check, Status: string(declared.Severity), Reason: reason, Message: declared.Description, Subjects: subjects, Condition: kind.Condition,
	}
	if isFatal(c) && kind.Severity == health.SeverityDegraded {
		c.Status = string(health.Degraded)
	}
	return c
}

// falsifies reports whether a failing check makes a condition False.
func (a *agent) falsifies(c fettlev1alpha1.HostCheck, condition string) bool {
	if condition == fettlev1alpha1.ConditionHealthy {
		return isFatal(c)
	}
	if a.fleet.opts.GPUs == 0 {
		return false
	}
	_, ofHardware := a.faults.Cause(a.engineChecks[c.Check], condition, stateOf(c))
	return ofHardware || isFatal(c) && c.Condition == condition
}

// GPUAddress returns the PCI address of GPU n of any node.
func GPUAddress(n int) string { return fmt.Sprintf("0000:%02x:00.0", 0x10+n) }

// CardAddress returns the PCI address of RDMA card n of any node.
func CardAddress(n int) string { return fmt.Sprintf("0000:%02x:00.0", 0x80+n) }

// newHardware returns the parts with which the host starts, or nil.
func (a *agent) newHardware() *fettlev1alpha1.HostHardware {
	if a.fleet.opts.GPUs == 0 {
		return nil
	}
	gpus := fettlev1alpha1.DeviceGroup{Model: "Simulated GPU"}
	cards := fettlev1alpha1.DeviceGroup{Model: "Simulated card"}
	for n := range a.fleet.opts.GPUs {
		gpus.Devices = append(gpus.Devices, fettlev1alpha1.HostDevice{Address: GPUAddress(n), Serial: a.newSerial()})
		cards.Devices = append(cards.Devices, fettlev1alpha1.HostDevice{Address: CardAddress(n), Name: fmt.Sprintf("mlx5_%d", n), Serial: a.newSerial()})
	}
	return &fettlev1alpha1.HostHardware{
		System: fettlev1alpha1.HostSystem{Model: "Simulated server", Serial: a.newSerial()},
		GPUs:   []fettlev1alpha1.DeviceGroup{gpus}, RDMACards: []fettlev1alpha1.DeviceGroup{cards},
	}
}

func (a *agent) newSerial() string {
	a.serials++
	return fmt.Sprintf("%.40s-part-%d", a.name, a.serials) // the CRD allows 64 characters
}

// ChangeHardware changes the hardware that node i reports. It needs Options.GPUs.
func (f *Fleet) ChangeHardware(ctx context.Context, i int, change func(*fettlev1alpha1.HostHardware)) error {
	a := f.agents[i]
	return a.change(ctx, func() {
		change(a.hardware)
		a.unpublished = true
	})
}

// ReplacePart puts a part with a new serial number at an address of node i. Without an address, the system gets a new serial
// number. It clears no check.
func (f *Fleet) ReplacePart(ctx context.Context, i int, address string) error {
	return f.ChangeHardware(ctx, i, func(h *fettlev1alpha1.HostHardware) {
		serial := f.agents[i].newSerial()
		if address == "" {
			h.System.Serial = serial
		}
		for _, d := range fettlev1alpha1.DevicesIn(h.GPUs, h.RDMACards) {
			if d.Address == address {
				d.Serial = serial
				d.State = ""
			}
		}
	})
}
