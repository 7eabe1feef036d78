package hardware

import (
	"encoding/binary"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/identity"
)

// vpd is a PCI device's Vital Product Data.
type vpd struct{ model, partNumber, serial string }

const (
	// A resource starts with a tag and a length of two bytes, and a field with a keyword and a length of one.
	vpdHeader      = 3
	vpdTagName     = 0x82
	vpdTagReadOnly = 0x90
)

// parseVPD returns the values that are complete. It ignores the writable section, which follows the read-only one.
func parseVPD(data []byte) (v vpd) {
	for len(data) >= vpdHeader {
		end := vpdHeader + int(binary.LittleEndian.Uint16(data[1:]))
		switch {
		case data[0] == vpdTagName && end <= len(data):
			v.model = productName(string(data[vpdHeader:end]))
			data = data[end:]
		case data[0] == vpdTagReadOnly:
			fields := data[vpdHeader:min(end, len(data))]
			v.partNumber = identity.Clean(vpdField(fields, "PN"))
			v.serial = identity.CleanID(vpdField(fields, "SN"))
			return v
		default:
			return v
		}
	}
	return v
}

// productName removes the list of features that follows the name of a card.
func productName(description string) string {
	if end := strings.IndexAny(description, ",;"); end >= 0 {
		description = description[:end]
	}
	return identity.Clean(description)
}

func vpdField(fields []byte, keyword string) string {
	for len(fields) >= vpdHeader {
		end := vpdHeader + int(fields[2])
		if end > len(fields) {
			break
		}
		if string(fields[:2]) == keyword {
			return string(fields[vpdHeader:end])
		}
		fields = fields[end:]
	}
	return ""
}
