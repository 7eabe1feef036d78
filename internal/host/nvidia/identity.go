package nvidia

import (
	"path"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// KernelFiles returns the root from which the System reads /sys and /proc.
func (m *System) KernelFiles() *hostfs.Root { return m.kernel }

// LastSample returns the latest sample, or nil if there is none or it failed. It never takes or waits for one.
func (m *System) LastSample() *protocol.Sample {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last == nil || m.last.Problem != nil || m.last.Sample.Failed != nil {
		return nil
	}
	return &m.last.Sample
}

// DriverIdentity returns the name, UUID and VBIOS version of a GPU as far as /proc has them. It needs no NVML.
func (m *System) DriverIdentity(address string) (d protocol.Device) {
	if m.mayHang() {
		return d
	}
	text, _ := m.readTrimmed(path.Join(procDriver, "gpus", address, "information"))
	fields := map[string]*string{"Model": &d.Name, "GPU UUID": &d.UUID, "Video BIOS": &d.VBIOS}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(line, ":")
		if fields[key] != nil && !strings.Contains(value, "??") { // until the GPU is initialized, its digits are question marks
			*fields[key] = strings.TrimSpace(value)
		}
	}
	return d
}

// mayHang reports whether a call may be stuck in the driver, so that reading the driver's files could wait for it.
func (m *System) mayHang() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	hung := m.last != nil && m.last.Problem != nil && m.last.Problem.Kind == Hung
	return hung || m.active != nil
}
