//go:build cgo

// Command nvmlprobe samples NVML for the node agent. It is a separate process so that a driver hang or crash cannot
// affect the agent. Package internal/host/nvidia/protocol defines its input and output.
//
//	nvmlprobe [LIBRARY]
//
// LIBRARY is the path of libnvidia-ml.so.1. Without it, the dynamic linker searches for the library. To take a sample
// manually:
//
//	echo sample | nvmlprobe
//
// With the argument --cuda, it runs one task with CUDA instead: the check gpu-cuda, or a part of the load test.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/fettle-dev/fettle/internal/host/nvidia/cuda"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/host/nvidia/sampler"
)

func main() {
	var err error
	switch {
	case len(os.Args) == 1:
		err = serve(sampler.DefaultLibrary, os.Stdin, os.Stdout)
	case len(os.Args) > 2:
		fmt.Fprintln(os.Stderr, "usage: nvmlprobe [LIBRARY | "+protocol.CUDAArgument+"]")
		os.Exit(2)
	case os.Args[1] == protocol.CUDAArgument:
		err = runCUDA(os.Stdin, os.Stdout)
	default:
		err = serve(os.Args[1], os.Stdin, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "nvmlprobe:", err)
		os.Exit(1)
	}
}

// runCUDA closes its output, because the exit of a process that has used a GPU can hang.
func runCUDA(in io.Reader, out io.WriteCloser) error {
	var request protocol.CUDARequest
	if err := json.NewDecoder(in).Decode(&request); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	if err := errors.Join(json.NewEncoder(out).Encode(cuda.Run(request)), out.Close()); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	return nil
}

// serve handles requests until the input ends.
func serve(library string, requests io.Reader, responses io.Writer) error {
	out := json.NewEncoder(responses)
	s := sampler.Open(library, func(call string) {
		_ = out.Encode(protocol.Message{Step: call}) // if this write fails, writing the sample fails too
	})
	defer s.Close()
	lines := bufio.NewScanner(requests)
	for lines.Scan() {
		if lines.Text() != protocol.RequestSample {
			return fmt.Errorf("unknown request %q", lines.Text())
		}
		sample := s.Sample()
		if err := out.Encode(protocol.Message{Sample: &sample}); err != nil {
			return fmt.Errorf("write a sample: %w", err)
		}
	}
	return lines.Err()
}
