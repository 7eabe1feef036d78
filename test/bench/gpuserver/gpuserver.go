// Package gpuserver gives a benchmark's machine eight simulated GPUs, ten RDMA ports and a BMC. The agent keeps its defaults.
package gpuserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/bmcsim"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/scratch"
)

// otherDevices is about the number of bridges and chipset functions on a server with two sockets.
const otherDevices = 250

// Server is the simulated hardware.
type Server struct {
	Ports []*fakenvml.Port
	BMC   *bmcsim.Sim
	host  *fakenvml.Host
	dir   *scratch.Dir
}

// Start creates healthy hardware. The ports use RoCE, which has the most to read. The caller must call Close.
func Start(ctx context.Context) (*Server, error) {
	dir, err := scratch.New("gpuserver")
	if err != nil {
		return nil, err
	}
	t := outsideTest{context: func() context.Context { return ctx }, dir: dir.Path()}
	s := &Server{host: fakenvml.NewDGX(t, "550.54.15"), dir: dir}
	s.Ports = s.host.AddFabric(true)
	for n := range otherDevices {
		s.host.AddPCI(fmt.Sprintf("0009:%02x:00.0", n), "0x8086", "0x088000", "")
	}
	s.host.Write("/lib/scenario", strings.Join(fakenvml.Healthy(fakenvml.EightGPUs...), "\n")+"\n")
	fakenvml.Compile(t, 550, s.host.Dir+"/lib/libnvidia-ml.so.1")
	if s.BMC, err = bmcsim.Start(ctx); err != nil {
		return nil, errors.Join(err, dir.Remove())
	}
	if err := s.BMC.Attach(ctx, s.host.Dir); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Close removes the hardware.
func (s *Server) Close() error { return errors.Join(s.BMC.Close(), s.dir.Remove()) }

// Binds returns the mounts that a machine needs for Install.
func (s *Server) Binds() []machines.Bind {
	return []machines.Bind{{Source: s.host.Dir, Target: "/srv/hardware"}}
}

const install = `systemctl stop ` + stack.AgentUnit + `; cd /srv/hardware
for d in sys/bus sys/class sys/devices sys/module proc/driver; do mkdir -p /$d; mount --bind $d /$d; done
mount -t tmpfs none /sys/block
for f in dev/nvidia* dev/ipmi0; do touch /$f; mount --bind $f /$f; done
cp lib/* /usr/lib64/; rm -rf /var/lib/fettle/*; systemctl start ` + stack.AgentUnit

// Install replaces the hardware of a node, and waits until its agent finds all of it healthy.
func (s *Server) Install(ctx context.Context, in *stack.Stack, node string) error {
	m := in.Node(node).Machine
	if err := m.CopyIn(ctx, in.Program("nvmlprobe"), "/usr/bin/nvmlprobe"); err != nil {
		return err
	}
	if _, err := m.Exec(ctx, "sh", "-euc", install); err != nil {
		return err
	}
	return await.Poll(ctx, "the hardware checks to pass", func(ctx context.Context) error {
		out, _ := m.Exec(ctx, "sh", "-c", "nodeagent status -o json || true") // other checks may fail
		var status struct {
			Health struct{ Checks []check }
		}
		if err := json.Unmarshal([]byte(out), &status); err != nil {
			return err
		}
		for _, name := range []string{"gpu-memory", "infiniband", "bmc"} {
			if !slices.Contains(status.Health.Checks, check{Name: name, Reason: "OK"}) {
				return fmt.Errorf("check %s does not pass: %v", name, status.Health.Checks)
			}
		}
		return nil
	})
}

type check struct{ Name, Reason string }

// outsideTest provides what the fixtures of fakenvml need from a test.
type outsideTest struct {
	testing.TB
	context func() context.Context
	dir     string
}

func (outsideTest) Helper()                           {}
func (outsideTest) Fatal(args ...any)                 { panic(fmt.Sprint(args...)) }
func (outsideTest) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
func (t outsideTest) Skip(args ...any)                { t.Fatal(args...) }
func (t outsideTest) Context() context.Context        { return t.context() }

func (t outsideTest) TempDir() string {
	dir, err := os.MkdirTemp(t.dir, "")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
