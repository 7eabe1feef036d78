package xid

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/kmsg/pattern"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// event is a parsed driver message about a device.
type event struct {
	*header
	// text is the part of the message after the code.
	text string
}

// header is the part of a message up to and including its code. It is immutable, so that the messages of a burst can
// share it.
type header struct {
	isSwitch bool
	// address is the device's PCI address in sysfs format.
	address string
	code    int
	// length is the length of the header in the message, in bytes.
	length int
}

const (
	codeFellOffBus     = 79
	codeRecoveryAction = 154
)

// endTexts prefilter the messages that may clear a fault: a message must contain one of them.
var endTexts = []string{"): 154", "NVRM: loading NVIDIA UNIX", ": [10de:"}

// texts returns the prefilter for a rule: a message must contain one of these substrings. The code follows the address.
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
	if !r.Switch && (len(r.Codes) == 0 || slices.Contains(r.Codes, codeFellOffBus)) {
		texts = append(texts, "fallen off the bus", "fell off the bus")
	}
	return texts
}

const pciAddress = `([0-9A-Fa-f]+:[0-9A-Fa-f]+:[0-9A-Fa-f]+(?:\.[0-7])?)`

// Message formats.
var (
	withCode = []*pattern.Parser[*header]{
		// The oldest drivers omit "PCI:", and drivers before 2019 omit the PCI function. A partitioned GPU adds the
		// instance.
		headerForm(false, `^NVRM: Xid \((?:PCI:)?`+pciAddress+`(?: [^)]*)?\): (\d+)`),
		headerForm(true, `^nvidia-nvswitch\d+: SXid \(PCI:`+pciAddress+`\): (\d+)`),
	}
	// Messages without a code: "NVRM: GPU 0000:05:00.0: GPU has fallen off the bus." and "NVRM: The NVIDIA GPU
	// 0000:05:00.0 … fell off …". The latter is one message of three lines.
	fellOffBus = pattern.New(`(?s)^NVRM: (?:The NVIDIA )?GPU (?:at )?(?:PCI:)?`+pciAddress+`.*?f[ea]ll(?:en)? off the bus`,
		func(_ *regexp.Regexp, m []string) (*header, bool) {
			return newHeader(false, m[0], m[1], strconv.Itoa(codeFellOffBus))
		})
	// A newly enumerated PCI device does not inherit the faults of the previous device at that address.
	foundOnBus = pattern.New(`^pci `+pciAddress+`: \[10de:`, func(_ *regexp.Regexp, m []string) (string, bool) {
		at, err := nvidia.ParseAddress(m[1])
		return at, err == nil
	})
)

func headerForm(isSwitch bool, source string) *pattern.Parser[*header] {
	return pattern.New(source, func(_ *regexp.Regexp, m []string) (*header, bool) { return newHeader(isSwitch, m[0], m[1], m[2]) })
}

// parse parses a driver message about a device.
func parse(text string) (event, bool) {
	if !strings.HasPrefix(text, "NVRM: ") && !strings.HasPrefix(text, "nvidia-nvswitch") {
		return event{}, false
	}
	for _, f := range withCode {
		if h, ok := f.Parse(text); ok {
			return h.toEvent(text[h.length:]), true
		}
	}
	h, ok := fellOffBus.Parse(text)
	return event{header: h}, ok
}

// codeOf returns the code of a message that parse accepts.
func codeOf(text string) int {
	e, _ := parse(text)
	return e.code
}

func newHeader(isSwitch bool, prefix, address, code string) (*header, bool) {
	n, err := strconv.Atoi(code)
	if !strings.Contains(address, ".") {
		address += ".0"
	}
	at, addressErr := nvidia.ParseAddress(address)
	if err != nil || addressErr != nil {
		return nil, false
	}
	return &header{isSwitch: isSwitch, address: at, code: n, length: len(prefix)}, true
}

// recoveryActions maps the number of a recovery action to the name that policy.yaml has for it. The driver's names
// differ between versions. 6 is a bus reset, and 7 a system reboot.
var recoveryActions = map[string]string{
	"1": "(GPU Reset Required)", "2": "(Node Reboot Required)", "3": "(Drain P2P)", "4": "(Drain and Reset)",
	"6": "(GPU Reset Required)", "7": "(Node Reboot Required)",
}

// toEvent combines the header with the text that follows the code.
func (h *header) toEvent(text string) event {
	if h.isSwitch {
		return event{h, text + missingMark(h.code, text)}
	}
	if h.code == codeRecoveryAction {
		if before, now, found := strings.Cut(text, " to 0x"); found && strings.Contains(before, "changed from") {
			text = now // only the new recovery action matters
			number, _, _ := strings.Cut(now, " ")
			if name := recoveryActions[number]; !strings.Contains(now, name) {
				text += " " + name
			}
		}
	}
	return event{h, text}
}

// requestedAction returns the new recovery action of an Xid 154 message, or nil.
func (e event) requestedAction() *protocol.Recovery {
	if e.isSwitch || e.code != codeRecoveryAction {
		return nil
	}
	number, _, _ := strings.Cut(e.text, " ")
	if action, err := strconv.ParseUint(number, 16, 16); err == nil {
		return new(protocol.Recovery(action))
	}
	return nil
}

// needsNoRecovery reports whether an Xid 154 message sets the recovery action to None.
func (e event) needsNoRecovery() bool { return strings.Contains(e.text, "(None)") }

// parseReinit recognises a message that a device was enumerated again, and returns its address. For a driver reload,
// which affects all devices, the address is empty.
func parseReinit(text string) (address string, ok bool) {
	if strings.HasPrefix(text, "NVRM: loading NVIDIA UNIX") {
		return "", true
	}
	return foundOnBus.Parse(text)
}
