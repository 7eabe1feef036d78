package nvidia

import (
	"strings"
	"testing"
)

func TestParseAddress(t *testing.T) {
	for text, want := range map[string]string{
		"0000:17:00.0": "0000:17:00.0", "00000000:17:00.0": "0000:17:00.0", "17:00.0": "0000:17:00.0", "0001:1F:1d.7": "0001:1f:1d.7", "10000:e1:00.0": "10000:e1:00.0",
	} {
		if got, err := ParseAddress(text); err != nil || got != want {
			t.Errorf("%s: got %q, error %v", text, got, err)
		}
	}
	for _, bad := range []string{"", "17", "0000:17:00", "0000:17:20.0", "0000:17:00.8", "0000:117:00.0", "0000:17:00.0 ", "-1:17:00.0", "0x0:17:00.0", "0000:17:00.00", "g:17:00.0", "100000000:17:00.0"} {
		if got, err := ParseAddress(bad); err == nil {
			t.Errorf("%q: got %s, want an error", bad, got)
		}
	}
}

func FuzzParseAddress(f *testing.F) {
	f.Add("0000:17:00.0")
	f.Add("+1:17:00.0")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ParseAddress(text)
		if err != nil {
			return
		}
		if again, err := ParseAddress(got); err != nil || again != got || !strings.HasSuffix(strings.ToLower(text), strings.TrimLeft(got, "0:")) {
			t.Errorf("%q parses to %q, which parses to %q, error %v", text, got, again, err)
		}
	})
}

func TestParseDriverVersion(t *testing.T) {
	for text, want := range map[string]string{
		"NVRM version: NVIDIA UNIX x86_64 Kernel Module  535.161.08  Sat Feb 17 22:55:48 UTC 2024\nGCC version:  gcc version 11.4.0":                    "535.161.08",
		"NVRM version: NVIDIA UNIX Open Kernel Module for x86_64  550.54.15  Release Build  (dvs-builder@U16-I3-B10-4-3)  Tue Mar  5 22:23:08 UTC 2024": "550.54.15",
		"NVRM version: NVIDIA UNIX x86_64 Kernel Module  418.87  Thu Aug  8 15:35:46 CDT 2019":                                                          "418.87",
		"something else": "",
	} {
		if got := parseDriverVersion(text); got != want {
			t.Errorf("%q: got %q", text, got)
		}
	}
}

func TestParseInformation(t *testing.T) {
	const h100 = "Model: \t\t NVIDIA H100 80GB HBM3\nIRQ:   \t\t 18\nGPU UUID: \t GPU-1\nVideo BIOS: \t 96.00.61.00.01\nBus Type: \t PCIe\nDMA Size: \t 52 bits\nBus Location: \t 0000:1b:00.0\nDevice Minor: \t 3\nGPU Firmware: \t 535.161.08\nGPU Excluded:\t No\n"
	if g, err := parseInformation(h100); err != nil || *g != (GPUInfo{Minor: 3}) {
		t.Errorf("got %+v, error %v", g, err)
	}
	if g, err := parseInformation("Bus Location: \t 0000:1b:00.0\nGPU Excluded:\t Yes\n"); err != nil || !g.Excluded || g.Minor != -1 {
		t.Errorf("got %+v, error %v", g, err)
	}
	for _, bad := range []string{"", "Device Minor: \t\n", "Device Minor: -3\n", "Device Minor: 99999999999999999999\n"} {
		if g, err := parseInformation(bad); err == nil {
			t.Errorf("%q: got %+v, want an error", bad, g)
		}
	}
}

func FuzzParseInformation(f *testing.F) {
	f.Add("Device Minor: \t 3\nGPU Excluded:\t No\n")
	f.Fuzz(func(t *testing.T, text string) {
		if g, err := parseInformation(text); err == nil && g.Minor < 0 && !g.Excluded {
			t.Errorf("%+v", g)
		}
	})
}

func TestParseSharedMode(t *testing.T) {
	for config, want := range map[string]bool{
		"FABRIC_MODE=1": true,
		"LOG_LEVEL=4\r\n FABRIC_MODE = 2 # vGPU\r\n": true,
		"FABRIC_MODE=1\nFABRIC_MODE_RESTART=0\n":     true,
		"FABRIC_MODE=0\nFABRIC_MODE_RESTART=1\n":     false,
		"# FABRIC_MODE=1\n":                          false,
		"FABRIC_MODE=10\n":                           false,
		"":                                           false,
	} {
		if got := parseSharedMode(config); got != want {
			t.Errorf("%q: got %t", config, got)
		}
	}
}

func FuzzParseSharedMode(f *testing.F) {
	f.Add("# mode\nFABRIC_MODE=1")
	f.Fuzz(func(t *testing.T, config string) {
		if parseSharedMode(config+"\nFABRIC_MODE=0") || !parseSharedMode(config+"\nFABRIC_MODE=1") {
			t.Errorf("the setting after %q does not apply", config)
		}
	})
}
