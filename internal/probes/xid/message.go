package xid

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/fettle-dev/fettle/internal/nvidia"
)

// event is what the driver said of a device.
type event struct {
	ofSwitch bool
	// address of the device, as sysfs writes it.
	address string
	code    int
	// text after the code.
	text string
}

const (
	fellOff        = 79
	recoveryAction = 154
)

// endTexts are those of which a message must have one to be looked at for the end of a fault.
var endTexts = []string{"): 154", "NVRM: loading NVIDIA UNIX", ": [10de:"}

// texts are those of which a message must have one to be looked at for a rule: the code comes behind the address.
func (r Rule) texts() []string {
	var texts []string
	for _, code := range r.Codes {
		texts = append(texts, "): "+strconv.Itoa(code))
	}
	switch {
	case len(r.Codes) == 0 && r.Switch:
		texts = append(texts, ": SXid (PCI:")
	case len(r.Codes) == 0:
		texts = append(texts, "NVRM: Xid (")
	}
	if !r.Switch && (len(r.Codes) == 0 || slices.Contains(r.Codes, fellOff)) {
		texts = append(texts, "fallen off the bus", "fell off the bus")
	}
	return texts
}

// forms are those of messages. They are compiled at the first, which most machines never have.
var forms = sync.OnceValue(func() (f struct{ xid, sxid, fell, found *regexp.Regexp }) {
	const address = `([0-9A-Fa-f]+:[0-9A-Fa-f]+:[0-9A-Fa-f]+(?:\.[0-7])?)`
	// The bus was not named at first, nor the function until drivers of 2019; a GPU that is partitioned names the instance.
	f.xid = regexp.MustCompile(`^NVRM: Xid \((?:PCI:)?` + address + `(?: [^)]*)?\): (\d+)`)
	f.sxid = regexp.MustCompile(`^nvidia-nvswitch\d+: SXid \(PCI:` + address + `\): (\d+)`)
	// Without a code: "NVRM: GPU 0000:05:00.0: GPU has fallen off the bus.", "NVRM: The NVIDIA GPU 0000:05:00.0 … fell off …".
	// The latter is one message of three lines.
	f.fell = regexp.MustCompile(`(?s)^NVRM: (?:The NVIDIA )?GPU (?:at )?(?:PCI:)?` + address + `.*f[ea]ll(?:en)? off the bus`)
	// A device that the kernel finds on the bus is not the one that was there before.
	f.found = regexp.MustCompile(`^pci ` + address + `: \[10de:`)
	return f
})

// parse reads a message of the driver's about a device.
func parse(text string) (event, bool) {
	if m := forms().xid.FindStringSubmatch(text); m != nil {
		return made(false, m[1], m[2], text[len(m[0]):])
	}
	if m := forms().sxid.FindStringSubmatch(text); m != nil {
		return made(true, m[1], m[2], text[len(m[0]):])
	}
	if m := forms().fell.FindStringSubmatch(text); m != nil {
		return made(false, m[1], strconv.Itoa(fellOff), "")
	}
	return event{}, false
}

func made(ofSwitch bool, address, code, text string) (event, bool) {
	n, err := strconv.Atoi(code)
	if !strings.Contains(address, ".") {
		address += ".0"
	}
	at, failed := nvidia.ParseAddress(address)
	if err != nil || failed != nil {
		return event{}, false
	}
	if before, now, found := strings.Cut(text, " to 0x"); found && n == recoveryAction && strings.Contains(before, "changed from") {
		text = now // what the driver wanted before does not matter
	}
	return event{ofSwitch: ofSwitch, address: at, code: n, text: text}, true
}

// ended says that faults are past: of which device, of all with an empty address.
func ended(text string) (address string, ok bool) {
	if strings.HasPrefix(text, "NVRM: loading NVIDIA UNIX") {
		return "", true
	}
	if m := forms().found.FindStringSubmatch(text); m != nil {
		at, err := nvidia.ParseAddress(m[1])
		return at, err == nil
	}
	if e, is := parse(text); is && e.code == recoveryAction && strings.Contains(e.text, "(None)") {
		return e.address, true
	}
	return "", false
}
