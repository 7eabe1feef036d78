package hardware

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

func TestLocate(t *testing.T) {
	type location = fettlev1alpha1.HostLocation
	type gpus = []protocol.Device
	gpu := func(clique, chassis string, tray, slot uint8) protocol.Device {
		return protocol.Device{
			Fabric:   &protocol.Fabric{State: protocol.FabricCompleted, Clique: clique},
			Platform: protocol.Platform{Chassis: chassis, Tray: tray, Slot: slot},
		}
	}
	home := location{Clique: "u.2", Chassis: "C71", Tray: "0", Slot: "1"}
	for name, test := range map[string]struct {
		known location
		gpus  gpus
		want  location
	}{
		"tray 0":                {gpus: gpus{gpu("u.2", "C71", 0, 1)}, want: home},
		"the first GPU is lost": {gpus: gpus{{}, gpu("u.2", "C71", 0, 1)}, want: home},
		"no rack":               {gpus: gpus{gpu("", "", 0, 0), gpu("", "N/A", 255, 255), gpu("", "0000000000000", 0, 0)}},
		"no position":           {gpus: gpus{gpu("", "C71", 255, 255)}, want: location{Chassis: "C71"}},
		"NVML fails":            {home, nil, home},
		"zeros during a fault":  {home, gpus{gpu("", "", 0, 0)}, home},
		"not registered":        {home, gpus{{Fabric: &protocol.Fabric{State: protocol.FabricInProgress, Clique: "u.0"}}}, home},
		"no partition":          {home, gpus{{Fabric: &protocol.Fabric{State: protocol.FabricCompleted, Health: 0x21aa, Clique: "u.0"}}}, home},
		"the GPUs disagree":     {home, gpus{gpu("u.3", "C72", 1, 2), gpu("u.2", "C71", 0, 1)}, home},
		"another partition":     {home, gpus{gpu("u.3", "C71", 0, 1)}, location{Clique: "u.3", Chassis: "C71", Tray: "0", Slot: "1"}},
		"another chassis":       {home, gpus{gpu("", "C72", 5, 6)}, location{Chassis: "C72", Tray: "5", Slot: "6"}},
	} {
		if got := locate(test.known, &protocol.Sample{Devices: test.gpus}); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
