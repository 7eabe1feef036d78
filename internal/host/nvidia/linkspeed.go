package nvidia

import (
	"path"
	"slices"
	"strings"
)

// generations has the transfer rate of each PCIe generation in GT/s, without trailing zeros.
var generations = []string{"2.5", "5", "8", "16", "32", "64", "128"}

// LinkGeneration is like LinkWidth for the speed, which it returns as PCIe generations. An idle GPU lowers its speed.
func (m *System) LinkGeneration(address string) Link {
	return m.weakestLink(address, m.generationAt)
}

func (m *System) generationAt(at string) (current, possible int) {
	generation := func(file string) int {
		text, _ := m.readTrimmed(file) // virtual devices have no link
		rate, _, _ := strings.Cut(text, " ")
		return slices.Index(generations, strings.TrimSuffix(rate, ".0")) + 1
	}
	current = generation(at + "/current_link_speed")
	possible = generation(at + "/max_link_speed")
	if current == 0 || current >= possible {
		return current, current
	}
	// Cards often run in slower slots, so an unknown slot is taken to be one.
	return current, max(current, min(possible, generation(path.Dir(at)+"/max_link_speed")))
}
