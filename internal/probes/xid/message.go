package xid

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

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

// head is a message up to its code, and what that says.
type head struct {
	words string
	event
}

// lastHead spares the patterns in a storm, where one device says the same thousands of times a second.
var lastHead atomic.Pointer[head]

// parse reads a message of the driver's about a device.
func parse(text string) (event, bool) {
	if h := lastHead.Load(); h != nil {
		if rest, same := strings.CutPrefix(text, h.words); same && strings.HasPrefix(rest, ",") {
			return h.with(rest), true
		}
	}
	for _, form := range []*regexp.Regexp{forms().xid, forms().sxid} {
		if m := form.FindStringSubmatch(text); m != nil {
			e, ok := made(form == forms().sxid, m[1], m[2])
			if !ok {
				return event{}, false
			}
			lastHead.Store(&head{m[0], e})
			return e.with(text[len(m[0]):]), true
		}
	}
	if m := forms().fell.FindStringSubmatch(text); m != nil {
		return made(false, m[1], strconv.Itoa(fellOff))
	}
	return event{}, false
}

func made(ofSwitch bool, address, code string) (event, bool) {
	n, err := strconv.Atoi(code)
	if !strings.Contains(address, ".") {
		address += ".0"
	}
	at, failed := nvidia.ParseAddress(address)
	if err != nil || failed != nil {
		return event{}, false
	}
	return event{ofSwitch: ofSwitch, address: at, code: n}, true
}

// with gives the event with the text that follows its code.
func (e event) with(text string) event {
	e.text = text
	if e.code != recoveryAction {
		return e
	}
	if before, now, found := strings.Cut(text, " to 0x"); found && strings.Contains(before, "changed from") {
		e.text = now // what the driver wanted before does not matter
	}
	return e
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
