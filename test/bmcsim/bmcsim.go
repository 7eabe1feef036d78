// Package bmcsim simulates a BMC with ipmi_sim, from Debian's package openipmi.
//
// The BMC has the sensors FAN1 to FAN12, "PSU1 Status" to "PSU6 Status", "Fan Redundancy" and "PS Redundancy", all healthy.
// It also has an unused fan header, an empty supply slot and 100 temperatures. Set changes a sensor, and Hang stops the BMC.
//
// Attach provides a stand-in for /dev/ipmi0, for hosts without the IPMI driver. It is a FUSE file that forwards the
// driver's ioctls, so it needs root, and works for any process, including the shipped agent and the test itself:
//
//	sim := bmcsim.ForTest(t, hostRoot) // or Start, Attach and Close
//	err := sim.Set(bmcsim.Fan(3), bmcsim.FanTooSlow)
//
// The check gets its probes.Env.BMC from agent.NewProbeEnv or ipmi.New. Its first run reports any fault. Later, a failed
// fan or supply takes two runs that are ten seconds apart.
//
// For a machine of test/machines, attach the BMC to a temporary directory, and bind its dev/ipmi0 into the machine. For a
// VM with the real driver, pass QEMUArgs instead.
package bmcsim

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/scratch"
	"github.com/fettle-dev/fettle/test/tier"
)

// Sim is a running BMC. Its methods must not be called concurrently.
type Sim struct {
	dir     *scratch.Dir
	process *process.Process
	// system is the port of the host's interface.
	system  *port.Port
	console net.Conn
	output  *bufio.Reader
	device  *device
	// cleanups run in reverse order.
	cleanups []func() error
}

// ForTest runs a BMC until the test ends. If hostRoot is not empty, it attaches the BMC there.
func ForTest(t testing.TB, hostRoot string) *Sim {
	t.Helper()
	tier.Root(t)
	s, err := Start(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	if hostRoot != "" {
		if err := s.Attach(t.Context(), hostRoot); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// Start starts a healthy BMC. The caller must call Close.
func Start(ctx context.Context) (*Sim, error) {
	dir, err := scratch.New("bmc")
	if err != nil {
		return nil, err
	}
	s := &Sim{dir: dir, cleanups: []func() error{dir.Remove}}
	if err := s.start(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("start ipmi_sim, which make prepare installs: %w", err), s.Close())
	}
	return s, nil
}

func (s *Sim) start(ctx context.Context) error {
	console, err := port.Reserve(port.ReuseAddress)
	if err != nil {
		return err
	}
	s.cleanups = append(s.cleanups, func() error { console.Release(); return nil })
	if s.system, err = port.Reserve(port.ReuseAddress); err != nil {
		return err
	}
	config := fmt.Sprintf("name \"bmc\"\nconsole %s %s\nset_working_mc 0x20\nserial 15 %s %s codec VM\n", address, console, address, s.system)
	err = errors.Join(os.WriteFile(s.dir.Join("config"), []byte(config), 0o600), os.WriteFile(s.dir.Join("commands"), []byte(setupCommands()), 0o600))
	if err != nil {
		return err
	}
	s.process, err = process.Start(process.Spec{
		Command: []string{"ipmi_sim", "--nostdio", "--nopersist", "-c", "config", "-f", "commands", "-s", "."}, Dir: s.dir.Path(), Log: s.dir.Join("log"),
	})
	if err != nil {
		return err
	}
	if s.console, err = s.dial(ctx, console); err != nil {
		return err
	}
	s.output = bufio.NewReader(s.console)
	_, err = s.output.ReadString(prompt)
	return err
}

const (
	// address differs from that of the reserved ports, because ipmi_sim cannot share a socket's address.
	address = "127.0.0.2"
	prompt  = '>'
)

// dial waits until the simulator listens.
func (s *Sim) dial(ctx context.Context, to *port.Port) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address+":"+to.String())
		if err == nil {
			s.cleanups = append(s.cleanups, conn.Close)
			return conn, conn.(*net.TCPConn).SetLinger(0) // TIME_WAIT would keep the next simulator off the port
		}
		select {
		case <-s.process.Done():
			return nil, s.process.Failure()
		case <-ctx.Done():
			return nil, fmt.Errorf("%w\n%s", err, s.process.LogTail())
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// Set gives a sensor a new reading. It must not be called while the BMC hangs.
func (s *Sim) Set(sensor Sensor, to Reading) error {
	for _, command := range sensor.setCommands(to) {
		if _, err := fmt.Fprintln(s.console, command); err != nil {
			return err
		}
		output, err := s.output.ReadString(prompt)
		if err != nil {
			return err
		}
		if strings.Contains(output, "**") {
			return fmt.Errorf("ipmi_sim: %s", output)
		}
	}
	return nil
}

// Hang makes the BMC stop responding.
func (s *Sim) Hang() { s.process.Signal(syscall.SIGSTOP) }

// Resume ends a Hang.
func (s *Sim) Resume() { s.process.Signal(syscall.SIGCONT) }

// QEMUArgs returns the arguments that give a VM this BMC. QEMU crashes without reconnect.
func (s *Sim) QEMUArgs() []string {
	return []string{
		"-chardev", "socket,id=ipmi,host=" + address + ",reconnect=1,port=" + s.system.String(),
		"-device", "ipmi-bmc-extern,id=bmc,chardev=ipmi", "-device", "isa-ipmi-kcs,bmc=bmc",
	}
}

// Close stops the BMC and removes its device.
func (s *Sim) Close() (err error) {
	if s.process != nil {
		s.process.Kill()
	}
	s.system.Release()
	for _, cleanup := range slices.Backward(s.cleanups) {
		err = errors.Join(err, cleanup())
	}
	return err
}
