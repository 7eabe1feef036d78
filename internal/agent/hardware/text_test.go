package hardware

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/text"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

func TestPlaceholderSerialsAreUnknown(t *testing.T) {
	for _, serial := range []string{
		"", "   \n", "To Be Filled By O.E.M.", "To be filled by O.E.M. ", "Default string", "System Serial Number", "Chassis Serial Number",
		"Not Specified", "Not Applicable", "N/A", "[N/A]", "None", "0", "0000000000000", "0123456789", "1234567890", "123456789012", "XXXXXXXX",
		"......", "\xff\xff\xff", "0xFFFFFFFF", "0000:0000:0000:0000", "SerNum0", "0123456789ABCDEF",
	} {
		if got := identity.CleanID(serial); got != "" {
			t.Errorf("%q is the serial %q", serial, got)
		}
	}
	for _, serial := range []string{
		"J7QX4Z3", "1654922006536", "0000000000017", "1234567X90", "NA12345", "S123456X3A01", "VMware-42 1a 7c 5e 0b 9d 33 f1-8a 27 6c 40 de 15 b2 09",
	} {
		if got := identity.CleanID(serial + " \x00\n"); got != serial {
			t.Errorf("%q became %q", serial, got)
		}
	}
}

func TestCutVPDGivesNoWrongSerial(t *testing.T) {
	card := fakenvml.ConnectX(1)
	for end := range len(card.VPD()) {
		if got := parseVPD([]byte(card.VPD()[:end])).serial; got != "" && got != card.Serial {
			t.Errorf("%d bytes: got %q", end, got)
		}
	}
}

func FuzzVPD(f *testing.F) {
	f.Add([]byte(fakenvml.ConnectX(1).VPD()))
	f.Add([]byte(fakenvml.Card{Description: strings.Repeat("long ", 99), PartNumber: "a\tb\nc\xff", Serial: "\x1b[2J\u202e7"}.VPD()))
	f.Fuzz(func(t *testing.T, data []byte) {
		v := parseVPD(data)
		for _, value := range []string{v.model, v.partNumber, v.serial} {
			if len(value) > identity.MaxText || text.Escape(value) != value || strings.ContainsAny(value, "\t\n") {
				t.Errorf("got %q", value)
			}
		}
	})
}
