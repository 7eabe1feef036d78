// Command gpu tests Fettle on a real NVIDIA GPU, and writes one report. `make test-gpu` builds it as bin/test-gpu and runs it. To run it on
// another host, copy it there with nodeagent and nvmlprobe, into one directory.
//
// It needs idle GPUs, and root for the kernel log. It changes no setting. One of its programs makes an illegal memory access, which the
// driver logs as an Xid. It exits with 1 if Fettle gives a wrong verdict. The targets for an H200 are only reported.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
)

func main() {
	if len(os.Args) == 4 && os.Args[1] == jobArgument {
		os.Exit(serveJob(os.Args[2], os.Args[3]))
	}
	file := flag.String("report", "gpu-report.txt", "file for the report")
	span := flag.Duration("span", time.Minute, "length of the load test, and of the measurement of the agent")
	root := flag.String("host-root", "/", "root directory of the host")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx, *file, *root, *span)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "test-gpu:", err)
		os.Exit(1)
	}
}

// suite is one run of all parts.
type suite struct {
	out io.Writer
	// self is this program, and scratch a temporary directory.
	self, scratch string
	span          time.Duration
	host          *hostfs.Root
	system        *nvidia.System
	library       string
	// wrong counts the wrong verdicts.
	wrong int
}

func run(ctx context.Context, file, root string, span time.Duration) (err error) {
	s := &suite{span: span}
	if s.self, err = os.Executable(); err != nil {
		return err
	}
	if s.host, err = hostfs.Open(root); err != nil {
		return err
	}
	s.system = nvidia.New(s.host, os.Getenv)
	defer s.system.Close()
	resume := s.system.Yield(ctx) // an open session would hide the cost of the agent's own
	defer resume()
	reading := s.system.Sample(ctx, 0)
	if len(reading.Sample.Devices) == 0 {
		return errors.New("NVML reports no GPU; run this on a host with an NVIDIA GPU and its driver, and see: nodeagent check gpu-driver gpu-nvml")
	}
	s.library = s.system.FindCUDA(reading).Library
	if s.scratch, err = os.MkdirTemp("", "test-gpu-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(s.scratch)) }()
	report, err := os.Create(file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, report.Close()) }()
	s.out = io.MultiWriter(os.Stdout, report)

	start := time.Now()
	s.describeHost(ctx, reading)
	for _, part := range []struct {
		title string
		run   func(context.Context) error
	}{
		{"The checks on idle GPUs", s.checkIdle},
		{"The load test, and the checks under load", s.testUnderLoad},
		{"The load test with planted faults", s.findPlantedFaults},
		{"The agent beside a job", s.measureAgent},
		{"The checks after an application's illegal memory access", s.checkAfterIllegalAccess},
	} {
		s.printf("\n== %s", part.title)
		if err := part.run(ctx); err != nil {
			s.expect(false, "%v", err)
		}
	}
	s.printf("\n== Result\n%d wrong verdicts in %s", s.wrong, time.Since(start).Round(time.Second))
	recording, _ := s.nodeagent(ctx, "check", "--record=-").Output() // its status is that of the checks
	fmt.Fprintf(report, "\n== Recording, for nodeagent check --replay\n%s", recording)
	fmt.Println("The report is in", file)
	if s.wrong > 0 {
		return fmt.Errorf("%d wrong verdicts; attach the report to a bug report", s.wrong)
	}
	return nil
}

func (s *suite) printf(format string, args ...any) { fmt.Fprintf(s.out, format+"\n", args...) }

// expect reports whether Fettle has given the right verdict.
func (s *suite) expect(isRight bool, format string, args ...any) {
	word := "right"
	if !isRight {
		word = "WRONG"
		s.wrong++
	}
	s.printf(word+": "+format, args...)
}

// target reports a figure that has a target on an H200.
func (s *suite) target(isMet bool, format string, args ...any) {
	s.printf(map[bool]string{true: "met", false: "MISSED"}[isMet]+": "+format, args...)
}

func (s *suite) describeHost(ctx context.Context, reading nvidia.Reading) {
	version, _ := s.nodeagent(ctx, "version").Output() // the parts report a binary that does not run
	kernel, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	s.printf("== Host\n%skernel %sdriver %s in %s", version, kernel, reading.Sample.Driver, filepath.Dir(s.library))
	for _, d := range reading.Sample.Devices {
		s.printf("%s %s, persistence mode %t", d.PCI, d.Name, d.Persistence != nil && *d.Persistence)
	}
}
