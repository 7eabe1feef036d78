package agent

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/programs"
)

func writesHardwareOnlyOnChange(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	stateDir := t.TempDir()
	p := startAgent(t, r.agentKubeconfig, node, stateDir)
	p.setReport(healthReport(""))
	await.That(t, "the Host is written without waiting for the hardware", func() bool { return r.hostHealth(t, node) == "Healthy" })
	awaitRenewal := func() {
		before := r.lease(t, node).ResourceVersion
		await.That(t, "the Lease is renewed", func() bool { return r.lease(t, node).ResourceVersion != before })
	}
	awaitRenewal()

	for _, state := range []fettlev1alpha1.DeviceState{"", fettlev1alpha1.DeviceMissing} {
		h := &fettlev1alpha1.HostHardware{GPUs: []fettlev1alpha1.DeviceGroup{
			{Model: "H100", Devices: []fettlev1alpha1.HostDevice{{Address: "0000:1b:00.0", Serial: "1654922006536", State: state}}},
		}}
		start := r.mark(t)
		p.setHardware(h)
		await.That(t, "the Host has the hardware", func() bool { return reflect.DeepEqual(r.host(t, node).Status.Hardware, h) })
		for range 3 {
			p.setHardware(h.DeepCopy())
			awaitRenewal()
		}
		if writes := r.requests(t, start, p.version).Writes().Counts(); writes["patch hosts/status"] != 1 || writes["patch nodes/status"] != 0 {
			t.Errorf("state %q: got %v, want one write of the Host", state, writes)
		}
	}

	p.stop()
	p = startAgent(t, r.agentKubeconfig, node, stateDir)
	p.setReport(healthReport(""))
	await.That(t, "the new agent has written", func() bool { return r.host(t, node).Status.Agent.ID == p.o.self.ID })
	if r.host(t, node).Status.Hardware == nil {
		t.Error("a restart removed the hardware before the first scan")
	}
}

func TestStandaloneAgentRemembersALostGPU(t *testing.T) {
	h := fakenvml.NewDGX(t, "550.54.15")
	h.SetSystem("PowerEdge XE9680", "J7QX4Z3")
	h.Write(identity.UUIDPath, "4c4c4544-0037-5110-8058-cac04f345a33")
	h.Write(identity.MachineIDPath, "0123456789abcdef0123456789abcdef")
	library := fakenvml.NewLibrary(t, 565)
	library.Set(append(fakenvml.Healthy(fakenvml.EightGPUs...), "7.serial 1654922006536")...)
	const cluster = "7f3c1a52-9be4-4d06-8a71-0c5d2e9f4b13"
	library.Add("7.fabric.cluster "+cluster, "7.fabric.clique 7", "7.platform.chassis 1821325191344", "7.platform.tray 0", "7.platform.slot 10")
	location := fettlev1alpha1.HostLocation{Clique: cluster + ".7", Chassis: "1821325191344", Tray: "0", Slot: "10"}
	c, err := config.Parse("test.yaml", fmt.Appendf(nil, "work: {disabled: true}\nchecks: [{name: gpu-nvml, program: %s, library: %s}]",
		programs.Path(t, "nvmlprobe"), library.Path), catalogue.Kinds())
	if err != nil {
		t.Fatal(err)
	}
	c.Checks = slices.DeleteFunc(c.Checks, func(c config.Check) bool {
		return !slices.Contains([]string{"gpu-pci", "gpu-driver", "gpu-nvml"}, c.Settings.Name)
	})
	c.StateDir = t.TempDir()
	c.HostRoot = h.Dir
	c.Endpoints = config.Endpoints{Socket: filepath.Join(t.TempDir(), "s"), StatusFile: filepath.Join(t.TempDir(), "status.json")}
	runUntil := func(what string, holds func(gpus []*fettlev1alpha1.HostDevice) bool) {
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		running.Go(func() {
			if err := Run(ctx, Options{Config: c, NodeName: "n", Getenv: func(string) string { return "" }, Log: slog.New(slog.DiscardHandler)}); err != nil {
				t.Error(err)
			}
		})
		await.That(t, fmt.Sprintf("%s, and the location is %v", what, location), func() bool {
			s, err := api.GetStatus(ctx, c.Endpoints.Socket)
			return err == nil && s.Hardware != nil && s.Hardware.Location == location && holds(fettlev1alpha1.DevicesIn(s.Hardware.GPUs))
		})
	}

	runUntil("the GPU has its serial", func(gpus []*fettlev1alpha1.HostDevice) bool { return gpus[7].Serial == "1654922006536" })
	file, err := api.ReadFile(c.Endpoints.StatusFile)
	if err != nil || file.Hardware.System.Serial != "" || file.Hardware.Location.Chassis != "" || file.Hardware.GPUs[0].Devices[7].Serial != "" {
		t.Errorf("the world-readable file has %+v, error %v", file.Hardware, err)
	}

	h.RemovePCI(fakenvml.EightGPUs[7])
	h.Write(bootIDPath, "next")
	library.Set(fakenvml.Healthy(fakenvml.EightGPUs[:7]...)...)
	runUntil("it is missing after a reboot", func(gpus []*fettlev1alpha1.HostDevice) bool {
		return len(gpus) == 8 && gpus[7].Serial == "1654922006536" && gpus[7].State == fettlev1alpha1.DeviceMissing
	})

	h.Write(identity.UUIDPath, "4c4c4544-0037-5110-8058-cac04f345a34")
	runUntil("it is missing with a new mainboard", func(gpus []*fettlev1alpha1.HostDevice) bool { return len(gpus) == 8 })

	h.Write(identity.UUIDPath, "4c4c4544-0037-5110-8058-cac04f345a35")
	h.Write(identity.MachineIDPath, "fedcba9876543210fedcba9876543210")
	location = fettlev1alpha1.HostLocation{}
	runUntil("a clone of the disk misses nothing", func(gpus []*fettlev1alpha1.HostDevice) bool { return len(gpus) == 7 })
}

func TestClearFlappingEndsTheFaultOfACable(t *testing.T) {
	h := fakenvml.NewDGX(t, "550.54.15")
	ports := h.AddFabric(false)
	c, err := config.Parse("test.yaml", []byte("work: {disabled: true}\nchecks: [{name: infiniband, interval: 2s, timeout: 1900ms}]"), catalogue.Kinds())
	if err != nil {
		t.Fatal(err)
	}
	c.Checks = slices.DeleteFunc(c.Checks, func(c config.Check) bool { return c.Settings.Name != "infiniband" })
	c.StateDir = t.TempDir()
	c.HostRoot = h.Dir
	c.Endpoints = config.Endpoints{Socket: filepath.Join(t.TempDir(), "s")}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := Run(t.Context(), Options{Config: c, NodeName: "n", Getenv: func(string) string { return "" }, Log: slog.New(slog.DiscardHandler)}); err != nil {
			t.Error(err)
		}
	})
	reports := func(reason string) bool {
		s, err := api.GetStatus(t.Context(), c.Endpoints.Socket)
		return err == nil && len(s.Health.Checks) == 1 && s.Health.Checks[0].Reason == reason
	}
	await.That(t, "the ports are healthy", func() bool { return reports("OK") })
	ports[2].Set("counters/next", 3) // a run must not find the counter empty
	counters := filepath.Join(h.Dir, ports[2].Dir, "counters")
	if err := os.Rename(counters+"/next", counters+"/link_downed"); err != nil {
		t.Fatal(err)
	}
	await.That(t, "a port flaps", func() bool { return reports("InfiniBandFlapping") })
	if _, err := api.ClearFlapping(t.Context(), c.Endpoints.Socket, []string{"infiniband"}); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the flaps no longer count", func() bool { return reports("OK") })
}
