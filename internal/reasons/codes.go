package reasons

import (
	"strconv"
	"strings"
)

// XidCheck is the check whose faults have codes.
const XidCheck = "gpu-xid"

// XidCode returns the name under which a silence selects an error of a GPU, such as Xid119, or of an NVSwitch, such as SXid12028.
func XidCode(ofSwitch bool, number int) string {
	if ofSwitch {
		return "SXid" + strconv.Itoa(number)
	}
	return "Xid" + strconv.Itoa(number)
}

// ParseCode returns the name of a code as people write it, such as "xid 119" or "119". It returns "" for other text.
func ParseCode(text string) string {
	text = strings.ToLower(text)
	digits, ofSwitch := strings.CutPrefix(text, "sxid")
	number, err := strconv.ParseUint(strings.TrimLeft(strings.TrimPrefix(digits, "xid"), " :=_-"), 10, 31)
	if err != nil {
		return ""
	}
	return XidCode(ofSwitch, int(number))
}

// IsCode reports whether a name is that of a code.
func IsCode(name string) bool { return name != "" && ParseCode(name) == name }
