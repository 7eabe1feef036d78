package probes

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Bytes is a size in bytes. It is written as a whole number with an optional binary unit: 512Mi, 20Gi.
type Bytes uint64

var units = []struct {
	suffix string
	bytes  uint64
}{{"Ki", 1 << 10}, {"Mi", 1 << 20}, {"Gi", 1 << 30}, {"Ti", 1 << 40}}

// UnmarshalText parses a size such as 4096 or 20Gi.
func (b *Bytes) UnmarshalText(text []byte) error {
	number, unit := string(text), uint64(1)
	for _, u := range units {
		if rest, found := strings.CutSuffix(number, u.suffix); found {
			number, unit = rest, u.bytes
			break
		}
	}
	n, err := strconv.ParseUint(number, 10, 64)
	if err != nil || n > math.MaxInt64/unit {
		return errors.New("is not a valid size")
	}
	*b = Bytes(n * unit)
	return nil
}

// Allowed describes the values that UnmarshalText accepts.
func (Bytes) Allowed() string {
	return "an integer number of bytes, optionally with the unit Ki, Mi, Gi or Ti, e.g. 20Gi"
}

// String formats the size with the largest unit that divides it evenly.
func (b Bytes) String() string {
	for _, u := range slices.Backward(units) {
		if b != 0 && uint64(b)%u.bytes == 0 {
			return strconv.FormatUint(uint64(b)/u.bytes, 10) + u.suffix
		}
	}
	return strconv.FormatUint(uint64(b), 10)
}
