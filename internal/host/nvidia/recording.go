package nvidia

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// Recording holds the responses of the driver. Its JSON form is stored in recordings.
type Recording struct {
	// Reading is nil if no check has requested a sample.
	Reading *Reading `json:"reading,omitempty"`
	// ControlErrno is the error of opening the driver's control node, or 0.
	ControlErrno syscall.Errno `json:"controlErrno,omitempty"`
}

// Record makes all callers of Sample get the same reading, and returns a function that returns the responses so far.
// Call it before the System is used.
func (m *System) Record() func() Recording {
	m.recording = &Recording{}
	return m.recorded
}

func (m *System) recorded() Recording {
	m.mu.Lock()
	defer m.mu.Unlock()
	return *m.recording
}

// maxRecordedGPUs limits the work of the checks that compare each GPU with all others.
const maxRecordedGPUs = 256

// Replay returns a System that responds from the recording. It never starts nvmlprobe, whatever its settings are.
func (r Recording) Replay(host *hostfs.Root) (*System, error) {
	if r.Reading == nil {
		r.Reading = &Reading{Problem: &Problem{Kind: NoBinary, Detail: "the recording has no NVML sample"}}
	}
	if len(r.Reading.Sample.Devices) > maxRecordedGPUs {
		return nil, fmt.Errorf("the sample has more than %d GPUs", maxRecordedGPUs)
	}
	m := New(host, func(string) string { return "" })
	m.recording = &r
	m.replays = true
	return m, nil
}

func (m *System) recordedSample(ctx context.Context, maxAge time.Duration) Reading {
	if first := m.recorded().Reading; first != nil {
		return *first
	}
	reading := m.liveSample(ctx, maxAge)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.recording.Reading == nil {
		m.recording.Reading = &reading
	}
	return *m.recording.Reading
}

// TryControlNode opens the driver's control node with open, and closes it. A replay returns the recorded error instead.
func (m *System) TryControlNode(open func() (*os.File, error)) error {
	if m.replays {
		if errno := m.recorded().ControlErrno; errno != 0 {
			return errno
		}
		return nil
	}
	f, err := open()
	if err == nil {
		return f.Close()
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok && m.recording != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.recording.ControlErrno = errno
	}
	return err
}

// MapText returns a copy in which change has been applied to every text that could identify the host.
func (r Recording) MapText(change func(string) string) Recording {
	if r.Reading == nil {
		return r
	}
	reading := *r.Reading
	reading.Library.Path = change(reading.Library.Path)
	if reading.Problem != nil {
		reading.Problem = new(*reading.Problem)
		reading.Problem.Detail = change(reading.Problem.Detail)
	}
	sample := &reading.Sample
	if sample.Failed != nil {
		sample.Failed = new(*sample.Failed)
		sample.Failed.Text = change(sample.Failed.Text)
	}
	sample.Devices = slices.Clone(sample.Devices)
	for i, d := range sample.Devices {
		sample.Devices[i].UUID = change(d.UUID)
		sample.Devices[i].Serial = change(d.Serial)
		sample.Devices[i].Platform.Chassis = change(d.Platform.Chassis)
		if d.Fabric != nil {
			sample.Devices[i].Fabric = new(*d.Fabric)
			sample.Devices[i].Fabric.Clique = change(d.Fabric.Clique)
		}
	}
	r.Reading = &reading
	return r
}
