package parts

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// gpus parses devices in the form ADDRESS,SERIAL,UUID,STATE. The last fields are optional.
func gpus(list string) *fettlev1alpha1.HostHardware {
	var group fettlev1alpha1.DeviceGroup
	for device := range strings.FieldsSeq(list) {
		f := strings.Split(device+",,,", ",")
		group.Devices = append(group.Devices, fettlev1alpha1.HostDevice{Address: f[0], Serial: f[1], UUID: f[2], State: fettlev1alpha1.DeviceState(f[3])})
	}
	return &fettlev1alpha1.HostHardware{GPUs: []fettlev1alpha1.DeviceGroup{group}}
}

func TestChanges(t *testing.T) {
	for name, tc := range map[string]struct {
		faulty, others, now, want string
		replaced                  bool
	}{
		"nothing":                       {"1,A", "2,B", "1,A 2,B", "", false},
		"the faulty part":               {"1,A", "2,B", "1,C 2,B", "A>C ", true},
		"the wrong part":                {"1,A", "2,B", "1,A 2,C", "B>C ", false},
		"the wrong part of a lost one":  {"1,A", "2,B", "1,A,,Missing 2,C", "B>C ", false},
		"a swap within the host":        {"1,A", "2,B", "1,B 2,A", "", false},
		"only a removal":                {"1,A", "2,B", "1,A,,Missing 1,B", "", false},
		"new addresses":                 {"1,A", "2,B", "1,A,,Missing 5,C 6,B", "A>C ", true},
		"one of two faulty parts":       {"1,A 2,B", "", "1,C 2,B", "A>C ", true},
		"no driver yet":                 {"1,A", "", "1,A,,Unreadable", "", false},
		"a serial becomes readable":     {"1,,u", "", "1,A,u", "", false},
		"the identity becomes readable": {"1", "", "1,A", "", false},
		"another becomes readable":      {"1,A", "2", "1,A,,Missing 2,B", "", false},
		"only UUIDs":                    {"1,,u", "", "1,,v", "u>v ", true},
		"a GPU after a hung driver":     {"", "1,A", "1,C", "A>C ", true},
	} {
		t.Run(name, func(t *testing.T) {
			e := &fettlev1alpha1.Evidence{
				FaultyParts: Of(gpus(tc.faulty)), OtherParts: Of(gpus(tc.others)), Faults: []fettlev1alpha1.HostCheck{{Condition: fettlev1alpha1.ConditionGPUReady}},
			}
			changes := Changes(e, gpus(tc.now), nil, metav1.Time{})
			var got strings.Builder
			for _, c := range changes {
				fmt.Fprintf(&got, "%s>%s ", c.Old, c.New)
			}
			if got.String() != tc.want || Replaced(e, changes) != tc.replaced {
				t.Errorf("got %q, replaced %t; want %q, %t", &got, Replaced(e, changes), tc.want, tc.replaced)
			}
		})
	}
}

func TestOnlyANewHostEndsAFaultThatNamesNoPart(t *testing.T) {
	for name, tc := range map[string]struct {
		before, now string
		replaced    bool
	}{
		"all GPUs are new":         {"1,A 2,B", "1,C 2,D", true},
		"at other addresses":       {"1,A 2,B", "5,C 6,D", true},
		"one GPU is new":           {"1,A 2,B", "1,C 2,B", false},
		"the GPUs have only moved": {"1,A 2,B", "1,B 2,A", false},
		"one GPU is not read yet":  {"1,A 2,B", "1,C 2,B,,Unreadable", false},
		"the host has had no GPUs": {"", "1,C", false},
		"the GPUs had no identity": {"1 2", "1,C 2,D", false},
	} {
		e := &fettlev1alpha1.Evidence{OtherParts: Of(gpus(tc.before)), Faults: []fettlev1alpha1.HostCheck{{Reason: "HardwareError"}}}
		if got := Replaced(e, Changes(e, gpus(tc.now), nil, metav1.Time{})); got != tc.replaced {
			t.Errorf("%s: replaced is %t", name, got)
		}
	}
}

func TestSubjectNamesTheMissingPart(t *testing.T) {
	if got := Named(gpus("1,B 1,A,,Missing 2,C"), []string{"1", "Fan 3", "/var"}); len(got) != 1 || got[0].Serial != "A" {
		t.Errorf("got %+v, want only A", got)
	}
}

func TestAnotherLocationIsNoNewPart(t *testing.T) {
	hardware := gpus("1,A")
	hardware.Location = fettlev1alpha1.HostLocation{Clique: "u.2", Chassis: "C71"}
	var e fettlev1alpha1.Evidence
	Collect(&e, hardware, nil)
	hardware.Location = fettlev1alpha1.HostLocation{Clique: "u.3", Chassis: "C72"}
	if changes := Changes(&e, hardware, nil, metav1.Time{}); len(changes) > 0 || e.Location.Clique != "u.2" {
		t.Errorf("got the changes %v since %+v", changes, e.Location)
	}
}
