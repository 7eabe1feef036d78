package xid

import "testing"

func TestAMessageIsNotTakenForTheOneBeforeIt(t *testing.T) {
	for _, tc := range []struct {
		text string
		want event
	}{
		{"NVRM: Xid (PCI:0000:05:00): 13, a", event{address: "0000:05:00.0", code: 13, text: ", a"}},
		{"NVRM: Xid (PCI:0000:05:00): 13, b", event{address: "0000:05:00.0", code: 13, text: ", b"}},
		{"NVRM: Xid (PCI:0000:05:00): 137, b", event{address: "0000:05:00.0", code: 137, text: ", b"}},
		{"NVRM: Xid (PCI:0000:06:00): 137, b", event{address: "0000:06:00.0", code: 137, text: ", b"}},
	} {
		if got, ok := parse(tc.text); !ok || got != tc.want {
			t.Errorf("%s: %+v, %t", tc.text, got, ok)
		}
	}
}
