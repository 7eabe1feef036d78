package hardware

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

// trackedHost has one card, and runs a Tracker in simulated time.
type trackedHost struct {
	*fakenvml.Host
	t        *testing.T
	card     fakenvml.Card
	stateDir string
	tracker  *Tracker
	stop     func()
	changes  int
	replaced []fettlev1alpha1.HostDevice
}

func testTracker(t *testing.T, test func(*trackedHost)) {
	synctest.Test(t, func(t *testing.T) {
		h := &trackedHost{Host: fakenvml.NewHost(t), t: t, card: fakenvml.ConnectX(0), stateDir: t.TempDir(), stop: func() {}}
		h.SetSystem("p5.48xlarge", "J7QX4Z3")
		h.AddCard(h.card)
		h.restart()
		test(h)
	})
}

func (h *trackedHost) restart() {
	h.stop()
	synctest.Wait()
	root, gpus := open(h.t, h.Host)
	h.tracker = NewTracker(Options{
		Host: root, GPUs: gpus, StateDir: h.stateDir, Acceptance: inventory.Read(h.stateDir, root).Acceptance,
		OnReplace: func(_ context.Context, old []fettlev1alpha1.HostDevice) { h.replaced = append(h.replaced, old...) },
		OnChange:  func(*fettlev1alpha1.HostHardware) { h.changes++ }, Log: slog.New(slog.DiscardHandler),
	})
	ctx, stop := context.WithCancel(h.t.Context())
	h.stop = stop
	go h.tracker.Run(ctx)
	synctest.Wait()
}

// expect compares the serials and states of the cards after some time.
func (h *trackedHost) expect(after time.Duration, want string) {
	h.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	got := ""
	for _, d := range fettlev1alpha1.DevicesIn(h.tracker.Current().RDMACards) {
		got += d.Serial + string(d.State)
	}
	if got != want {
		h.t.Errorf("got %q, want %q", got, want)
	}
}

func (h *trackedHost) accept() {
	root, _ := open(h.t, h.Host)
	store := inventory.Read(h.stateDir, root)
	store.Expect("GPUs", 1, 0)
	if _, err := store.Accept(); err != nil {
		h.t.Fatal(err)
	}
}

func TestVanishedPartIsListedUntilAccepted(t *testing.T) {
	testTracker(t, func(h *trackedHost) {
		h.accept() // it does not apply to a later loss
		h.expect(scanInterval, h.card.Serial)
		h.RemoveCard(h.card)
		h.restart()
		h.expect(0, h.card.Serial+"Missing")
		h.restart()
		h.expect(time.Hour, h.card.Serial+"Missing")
		h.accept()
		h.expect(scanInterval, "")
		h.restart()
		h.expect(0, "")
	})
}

func TestResizedInstanceMissesNothing(t *testing.T) {
	testTracker(t, func(h *trackedHost) {
		h.RemoveCard(h.card)
		h.SetSystem("m5.large", "J7QX4Z3")
		h.restart()
		h.expect(0, "")
	})
}

func TestNothingVanishesWhileTheBusIsUnreadable(t *testing.T) {
	testTracker(t, func(h *trackedHost) {
		h.Remove(pciDevices)
		h.Write(pciDevices, "")
		h.expect(scanInterval, h.card.Serial)
	})
}

func TestDamagedStateIsReplaced(t *testing.T) {
	testTracker(t, func(h *trackedHost) {
		if err := os.WriteFile(filepath.Join(h.stateDir, StateFile), []byte("{"), 0o600); err != nil {
			h.t.Fatal(err)
		}
		h.restart()
		h.RemoveCard(h.card)
		h.restart()
		h.expect(0, h.card.Serial+"Missing")
	})
}

func TestUnchangedHostIsPublishedAndSavedOnce(t *testing.T) {
	testTracker(t, func(h *trackedHost) {
		file := filepath.Join(h.stateDir, StateFile)
		if err := os.Remove(file); err != nil {
			h.t.Fatal(err)
		}
		h.Remove("/sys/class/infiniband/mlx5_0") // a pod has it
		h.expect(time.Hour, h.card.Serial)
		if _, err := os.Stat(file); err == nil || h.changes != 1 {
			h.t.Errorf("%d changes, state file: %v", h.changes, err)
		}
	})
}

func TestVPDIsReadRarely(t *testing.T) {
	testTracker(t, func(h *trackedHost) {
		file := filepath.Join(pciDevices, h.card.Address, "vpd")
		other := fakenvml.ConnectX(1)
		h.Write(file, other.VPD())
		h.expect(2*vpdRetryInterval, h.card.Serial)

		h.Write("/sys/class/infiniband/mlx5_0/node_guid", other.GUID) // another card, whose first read fails
		h.Write(file, "")
		h.expect(scanInterval, "")
		h.Write(file, other.VPD())
		h.expect(vpdRetryInterval/2, "")
		h.expect(vpdRetryInterval, other.Serial)
	})
}

func TestPartsAndCountsFollowTheSameHost(t *testing.T) {
	const (
		uuid, machineID = identity.UUIDPath, identity.MachineIDPath
		name, model     = "/proc/sys/kernel/hostname", "/sys/class/dmi/id/product_name"
		cpus            = "/sys/devices/system/cpu/present"
	)
	for what, tc := range map[string]struct {
		vendor  string
		changed []string
		kept    bool
	}{
		"a new mainboard":                   {"Dell", []string{uuid}, true},
		"a lost CPU":                        {"Dell", []string{cpus}, true},
		"a new name":                        {"Dell", []string{name}, true},
		"a new machine ID":                  {"Dell", []string{machineID}, true},
		"a clone":                           {"Dell", []string{uuid, machineID}, false},
		"a clone with the same machine ID":  {"Dell", []string{uuid, name}, false},
		"a clone with the same UUID":        {"Dell", []string{machineID, name}, false},
		"the disk in another model":         {"Dell", []string{uuid, model}, false},
		"the disk in another instance":      {"Google", []string{uuid}, false},
		"another instance type":             {"Amazon EC2", []string{model}, false},
		"another size under the same model": {"Google", []string{cpus}, false},
	} {
		testTracker(t, func(h *trackedHost) {
			boot := func(files []string, digit string, gpus int) (expected int) {
				for _, file := range files {
					h.Write(file, strings.Repeat(digit, 32))
				}
				h.restart()
				root, _ := open(h.t, h.Host)
				return inventory.Open(h.stateDir, root, slog.New(slog.DiscardHandler)).Expect("GPUs", gpus, 0)
			}
			h.Write("/sys/class/dmi/id/sys_vendor", tc.vendor)
			boot([]string{uuid, machineID, name, model, cpus}, "a", 8)
			h.RemoveCard(h.card)
			for range 2 {
				expected := boot(tc.changed, "b", 4)
				if cards := h.tracker.Current().RDMACards; (expected == 8) != tc.kept || (len(cards) == 1) != tc.kept {
					h.t.Errorf("%s: expects %d GPUs and the cards %v", what, expected, cards)
				}
			}
		})
	}
}

func TestOnlyAnotherPartIsAReplacement(t *testing.T) {
	testTracker(t, func(h *trackedHost) {
		next := fakenvml.ConnectX(1)
		next.Address = h.card.Address
		for want, card := range []fakenvml.Card{h.card, next} {
			h.RemoveCard(h.card)
			h.restart()
			h.AddCard(card)
			h.restart()
			h.expect(time.Hour, card.Serial)
			if len(h.replaced) != want {
				h.t.Errorf("with %s, these count as replaced: %v", card.Serial, h.replaced)
			}
		}
	})
}
