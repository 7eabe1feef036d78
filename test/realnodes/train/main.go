// Command train is the GPU workload of the tests on real nodes. It fails when the scenario of the simulated driver marks its
// GPU, and succeeds after an HTTP request on port 8080. It first prints the UUID of its GPU.
package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

const scenarioPath = "/driver/scenario"

func main() {
	if err := train(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// findGPU returns the UUID of the pod's GPU. The device plugin passes it in a variable. The DRA driver adds only the device node.
func findGPU() (string, error) {
	if uuid := os.Getenv("NVIDIA_VISIBLE_DEVICES"); strings.HasPrefix(uuid, "GPU-") {
		return uuid, nil
	}
	devices, err := filepath.Glob("/dev/nvidia[0-9]*")
	if err != nil {
		return "", err
	}
	if len(devices) != 1 {
		return "", fmt.Errorf("found the GPUs %q, want one", devices)
	}
	scenario, err := os.ReadFile(scenarioPath)
	if err != nil {
		return "", err
	}
	index := strings.TrimPrefix(devices[0], "/dev/nvidia") // the simulated driver uses the index as the minor number
	for line := range strings.Lines(string(scenario)) {
		if uuid, found := strings.CutPrefix(line, index+".uuid "); found {
			return strings.TrimSpace(uuid), nil
		}
	}
	return "", fmt.Errorf("%s has no UUID for %s", scenarioPath, devices[0])
}

func train() error {
	gpu, err := findGPU()
	if err != nil {
		return err
	}
	fmt.Println(gpu)
	var finished atomic.Bool
	handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		finished.Store(http.NewResponseController(w).Flush() == nil)
	})
	server := http.Server{Addr: ":8080", Handler: handler, ReadHeaderTimeout: time.Minute}
	stopped := make(chan error, 1)
	go func() { stopped <- server.ListenAndServe() }()
	for !finished.Load() {
		scenario, err := os.ReadFile(scenarioPath)
		if err != nil {
			return err
		}
		if strings.Contains(string(scenario), "\nunusable "+gpu+"\n") {
			return fmt.Errorf("CUDA error on %s", gpu)
		}
		select {
		case err := <-stopped:
			return err
		case <-time.After(time.Second):
		}
	}
	return nil
}
