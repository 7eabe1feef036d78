// Package recording stores what the GPU, InfiniBand, BMC and kernel log checks read on a host, so that they can run again
// without that host.
//
// A recording is untrusted input. Its replay exists only in memory: it starts no process, and opens no file or socket.
// The package provides the checks and their environment, but does not run them.
package recording

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	formatVersion = 1
	// MaxSize is the maximum size of a recording in bytes.
	MaxSize = 32 << 20
	// maxObjects and maxValues limit the memory for decoding, which can be a hundred times the size of the text.
	maxObjects = 200_000
	maxValues  = 2_000_000
)

// Recording is the content of a file. Later releases must read it.
type Recording struct {
	Format int `json:"fettleRecording"`
	// Agent is the version of the agent that made the recording.
	Agent string `json:"agent"`
	// Verdicts are the results on the host, by the name of the check. They have no message, because a shortened message
	// can contain part of an identifier.
	Verdicts map[string]Verdict `json:"verdicts"`
	// Omitted names the GPU checks that were enabled, but cannot be recorded.
	Omitted []string `json:"omitted,omitempty"`
	// Hardware shows the reader the models and firmware versions. A replay names the faulty parts from it.
	Hardware *fettlev1alpha1.HostHardware `json:"hardware,omitempty"`
	// Checks has entries like those of the key checks in nodeagent.yaml.
	Checks    []map[string]any    `json:"checks"`
	Inventory inventory.Recording `json:"inventory"`
	// Systemd is nil if the host has none.
	Systemd   *Units           `json:"systemd,omitempty"`
	BMC       *BMC             `json:"bmc,omitempty"`
	NVML      nvidia.Recording `json:"nvml"`
	Files     hostfs.Snapshot  `json:"files"`
	KernelLog kmsg.Capture     `json:"kernelLog"`
}

// Verdict is the result of one check.
type Verdict struct {
	Verdict string `json:"verdict"`
	Reason  string `json:"reason"`
}

// String returns a text such as "fatal (GPULost)".
func (v Verdict) String() string { return v.Verdict + " (" + v.Reason + ")" }

// Encode returns the content of the file, in a form that the user can review. It fails if Read would reject its size.
func (r *Recording) Encode() ([]byte, error) {
	var content bytes.Buffer
	e := json.NewEncoder(&content)
	e.SetIndent("", " ")
	e.SetEscapeHTML(false)
	if err := e.Encode(r); err != nil {
		return nil, err
	}
	return []byte(text.Escape(content.String())), checkSize(content.Bytes())
}

func checkSize(content []byte) error {
	var s size
	_, _ = s.Write(content) // it cannot fail
	return s.check()
}

// size measures the JSON that is written to it.
type size struct{ bytes, objects, values int }

func (s *size) Write(content []byte) (int, error) {
	s.bytes += len(content)
	s.objects += bytes.Count(content, []byte("{"))
	s.values += bytes.Count(content, []byte(","))
	return len(content), nil
}

func (s *size) check() error {
	const fix = "record a shorter kernel log with --kernel-log"
	switch {
	case s.bytes > MaxSize:
		return fmt.Errorf("the recording is larger than %d MiB; %s", MaxSize>>20, fix)
	case s.objects > maxObjects, s.values > maxValues:
		return fmt.Errorf("the recording has more than %d objects or %d values; %s", maxObjects, maxValues, fix)
	}
	return nil
}

// Read decodes a file. Replay validates its parts.
func Read(from io.Reader) (*Recording, error) {
	content, err := io.ReadAll(io.LimitReader(from, MaxSize+1))
	if err != nil {
		return nil, err
	}
	if err := checkSize(content); err != nil {
		return nil, err
	}
	content = text.ToUTF8(content)
	var header struct {
		Format int `json:"fettleRecording"`
	}
	switch err := json.Unmarshal(content, &header); {
	case err != nil:
		return nil, malformed(content, err)
	case header.Format <= 0:
		return nil, malformed(content, errors.New("the key fettleRecording is missing"))
	case header.Format > formatVersion:
		return nil, fmt.Errorf("the recording has format %d, but this nodeagent reads only %d; use a newer one", header.Format, formatVersion)
	}
	d := json.NewDecoder(bytes.NewReader(content))
	d.DisallowUnknownFields()
	d.UseNumber()
	var r Recording
	if err := d.Decode(&r); err != nil {
		return nil, malformed(content, err)
	}
	return &r, nil
}

func malformed(content []byte, err error) error {
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		err = fmt.Errorf("line %d: %w", 1+bytes.Count(content[:min(int(syntax.Offset), len(content))], []byte("\n")), err)
	}
	if mistyped, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		err = fmt.Errorf("unexpected %s at .%s", mistyped.Value, mistyped.Field)
	}
	return fmt.Errorf("not a valid recording: %w; pass an uncompressed file from nodeagent check --record, or use --kernel-log for a log", err)
}
