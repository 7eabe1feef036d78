package recording

import (
	"strings"
	"testing"
)

func TestAddressesKeepTheirKind(t *testing.T) {
	const zero = "00000000000000000000000000000000"
	for text, want := range map[string]string{
		"0000:0000:0000:0000:0000:0000:0000:0000":              "0000:0000:0000:0000:0000:0000:0000:0000",
		"fe80:0000:0000:0000:0000:0000:0000:0000":              "fe80:0000:0000:0000:0000:0000:0000:0000",
		"fe80:0000:0000:0000:a288:c2ff:fee7:5b01":              "fe80:0000:0000:0000:0000:0000:0000:0001",
		"0000:0000:0000:0000:0000:ffff:0a14:1e28 10.20.30.40":  "0000:0000:0000:0000:0000:ffff:f000:0001 240.0.0.1",
		"0000:0000:0000:0000:0000:ffff:a9fe:1e28":              "0000:0000:0000:0000:0000:ffff:a9fe:0001",
		"fd12:3456:0000:0000:0000:0000:0000:0007 fd12:3456::7": "2001:0db8:0000:0000:0000:0000:0000:0001 2001:db8::1",

		"Iface\tDestination\tGateway\nenxb8cef6a1b2c3\t00000000\t011E140A\t0003\t0\t0\t100\t00000000\n": "Iface Destination Gateway enxanon-serial1 00000000 010000F0 0003 0 0 100 00000000",
		"Iface\tDestination\tGateway\neth0\t001E140A\t00000000\t0001\t0\t0\t0\t00FFFFFF\n":              "Iface Destination Gateway eth0 010000F0 00000000 0001 0 0 0 00FFFFFF",

		zero + " 00 " + zero + " 00 fe80000000000000a288c2fffee75b01 00000400 eth0\n": zero + " 00 " + zero + " 00 fe800000000000000000000000000001 00000400 eth0",

		"/sys/class/net/bond0/lower_enxb8cef6a1b2c3": "/sys/class/net/bond0/lower_enxanon-serial1",
		"rocexa088c20300e75b01/1":                    "rocexanon-serial1/1",
	} {
		a := newAnonymizer()
		if got := strings.Join(strings.Fields(a.replace(a.learn(text))), " "); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
