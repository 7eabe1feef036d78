package recording

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// gidLength is the length of an IPv6 address with all its digits, which is how sysfs shows a GID.
const gidLength = 39

// standIn returns a numbered address of the same kind, because checks distinguish the kinds.
func (a *anonymizer) standIn(address netip.Addr) netip.Addr {
	prefix := "2001:db8::"
	switch {
	case address.Is4In6():
		return netip.AddrFrom16(a.standIn(address.Unmap()).As16())
	case address.IsLoopback(), address.IsUnspecified(), address == netip.MustParseAddr("fe80::"): // the last is an unused GID
		return address
	case address.Is4() && address.IsLinkLocalUnicast():
		prefix = "169.254.0.0"
	case address.Is4():
		prefix = "240.0.0.0"
	case address.IsLinkLocalUnicast():
		prefix = "fe80::"
	case address.IsMulticast():
		prefix = "ff02::"
	}
	raw := netip.MustParseAddr(prefix).AsSlice()
	last := raw[len(raw)-4:]
	binary.BigEndian.PutUint32(last, binary.BigEndian.Uint32(last)+a.numberOf(address.String()))
	replaced, _ := netip.AddrFromSlice(raw)
	return replaced
}

// replaceAddress replaces an IP address. It returns any other word unchanged, and leaves GIDs to replaceHex.
func (a *anonymizer) replaceAddress(word string) string {
	address, err := netip.ParseAddr(word)
	if err != nil || len(word) == gidLength {
		return word
	}
	return a.standIn(address).String()
}

// replaceRoutes replaces the identifiers in /proc/net/route or ipv6_route. It keeps masks, metrics and flags.
func (a *anonymizer) replaceRoutes(table string) string {
	var out strings.Builder
	for line := range strings.Lines(table) {
		columns := strings.Fields(line)
		for i, column := range columns {
			raw, err := hex.DecodeString(column)
			switch {
			case err == nil && len(raw) == 16:
				columns[i] = hex.EncodeToString(a.standIn(netip.AddrFrom16([16]byte(raw))).AsSlice())
			case err == nil && len(raw) == 4 && (i == 1 || i == 2): // the destination and the gateway
				slices.Reverse(raw) // all supported CPUs are little-endian
				columns[i] = fmt.Sprintf("%08X", binary.LittleEndian.Uint32(a.standIn(netip.AddrFrom4([4]byte(raw))).AsSlice()))
			default:
				columns[i] = a.replaceInText(column)
			}
		}
		out.WriteString(strings.Join(columns, "\t") + "\n")
	}
	return out.String()
}
