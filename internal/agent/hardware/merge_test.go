package hardware

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

// Each scan lists parts as ADDRESS=SERIAL or ADDRESS=SERIAL/UUID.
func TestPartsAreFollowedThroughScans(t *testing.T) {
	for _, tc := range []struct {
		name  string
		scans []string
		want  string
	}{
		{"a part vanishes", []string{"1=a 2=b", "1=a", "1=a"}, "1=a 2=b(Missing)"},
		{"it returns", []string{"1=a 2=b", "1=a", "1=a 2=b"}, "1=a 2=b"},
		{"it is replaced", []string{"1=a 2=b", "1=a", "1=a 2=c"}, "1=a 2=c"},
		{"one of two is replaced", []string{"1=a 2=b", "", "2=c"}, "1=a(Missing) 2=c"},
		{"the replacement is in another slot", []string{"1=a 2=b", "1=a", "1=a 3=", "1=a 3=c"}, "1=a 3=c"},
		{"an unidentified part replaces nothing", []string{"1=a", "3="}, "1=a(Missing) 3="},
		{"a replacement inherits no serial", []string{"1=a/u", "1=/v"}, "1=v"},
		{"the serial becomes unreadable", []string{"1=a/u", "1=/u"}, "1=a"},
		{"a hypervisor gives another card the same GUID", []string{"1=a/u", "1=b/u"}, "1=b"},
		{"the driver is unloaded", []string{"1=a", "1="}, "1=a(Unreadable)"},
		{"two parts swap slots", []string{"1=a 2=b", "1=b 2=a"}, "1=b 2=a"},
		{"addresses shift", []string{"1=a 2=b 3=c", "1=b 2=c"}, "1=b 1=a(Missing) 2=c"},
		{"they shift before the driver loads", []string{"1=a 2=b 3=c", "1= 2=", "1=b 2=c"}, "1=b 1=a(Missing) 2=c"},
		{"they shift to new addresses", []string{"1=a 4=b", "3=", "3=b"}, "1=a(Missing) 3=b"},
		{"they stay shifted for another boot", []string{"1=a 2=b", "1=b", "1="}, "1=b(Unreadable) 1=a(Missing)"},
		{"they shift back for the replacement", []string{"1=a 2=b", "1=b", "1=c 2=b"}, "1=c 2=b"},
		{"the wrong part is replaced while they are shifted", []string{"1=a 2=b", "1=b", "1=c"}, "1=c 1=a(Missing)"},
		{"one function of a card vanishes", []string{"1=a 2=a 3=a", "2=a 3=a"}, "1=a(Missing) 2=a 3=a"},
		{"a part without identifiers vanishes", []string{"1= 2=", "2="}, "1=(Missing) 2="},
		{"a part without identifiers moves", []string{"1=", "2="}, "2="},
	} {
		var s state
		for _, scan := range tc.scans {
			var found []part
			for word := range strings.FieldsSeq(scan) {
				p := part{Kind: kindGPU, PCIID: "10de:2330"}
				p.Address, word, _ = strings.Cut(word, "=")
				p.Serial, p.UUID, _ = strings.Cut(word, "/")
				found = append(found, p)
			}
			s = s.next(found, "")
		}
		var got []string
		for _, p := range s.Parts {
			got = append(got, strings.TrimSuffix(fmt.Sprintf("%s=%s(%s)", p.Address, cmp.Or(p.Serial, p.UUID), p.State), "()"))
		}
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%s: got %s, want %s", tc.name, got, tc.want)
		}
	}
}

func TestTornDownCardGivesUpANameThatAnotherHasTaken(t *testing.T) {
	card := func(serial, name string) (p part) {
		p.Address = serial
		p.Serial = serial
		p.Name = name
		return p
	}
	known := []part{card("a", "mlx5_0"), card("b", "mlx5_1")}
	for other, want := range map[string]string{"mlx5_1": "mlx5_0", "mlx5_0": ""} {
		if got, _ := merge(known, []part{card("a", ""), card("b", other)}); got[0].Name != want || got[1].Name != other {
			t.Errorf("got %+v", got)
		}
	}
}
