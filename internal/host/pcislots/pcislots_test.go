package pcislots

import "testing"

func TestCardBehindItsOwnSwitchHasTheNearestSlot(t *testing.T) {
	slots := Names{"0000:10:00": "riser", "0000:12:00": "4"}
	if got := slots.Of("/sys/devices/pci0000:00/0000:10:00.0/0000:11:01.0/0000:12:00.0/0000:13:00.0/0000:14:00.1"); got != "4" {
		t.Errorf("got %q", got)
	}
}
