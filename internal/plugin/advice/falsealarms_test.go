package advice

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

func TestAdviceForOneNodeLeavesAReplacementAlone(t *testing.T) {
	for name, tc := range map[string]struct{ part, serial, want string }{
		"a serial number":     {"gpu0", "SN1", "SN1"},
		"none":                {"FAN3", "", "FAN3"},
		"one of two GPUs":     {"gpu1", "SN2", "gpu1"},
		"one port of a card":  {"gpu0/1", "SN1", "gpu0/1"},
		"a part that is gone": {"gpu3", "SN3", "gpu3"},
	} {
		devices := []fettlev1alpha1.HostDevice{{Address: "gpu0", Serial: "SN1"}, {Address: "gpu1", Serial: "SN2"}, {Address: "gpu2", Serial: "SN2"}}
		o := &fleet.Objects{Hosts: []fettlev1alpha1.Host{{Name: "n", Status: fettlev1alpha1.HostStatus{
			FaultsSince: &metav1.Time{},
			Hardware:    &fettlev1alpha1.HostHardware{GPUs: []fettlev1alpha1.DeviceGroup{{Devices: devices}}},
			Faults:      []fettlev1alpha1.HostFault{{Reason: "Alarm", Part: tc.part, Serial: tc.serial}},
		}}}}
		if got := silenceOn(o, "n", "Alarm", Hints{}); !strings.Contains(got, "--part "+tc.want+" ") {
			t.Errorf("%s: got %q, want the part %s", name, got, tc.want)
		}
	}
}
