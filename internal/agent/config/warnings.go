package config

import (
	"fmt"

	"github.com/fettle-dev/fettle/internal/labelsets"
)

// Warnings describes settings that are valid but probably unintended. They are not errors, because an agent that
// does not start reports no faults.
func (c Config) Warnings() (all []string) {
	warn := func(key string, amount Quantity) {
		if amount != "" && amount.Value() < 1<<20 {
			all = append(all, fmt.Sprintf("work.defaults.%s is %s, which is less than 1 MiB; write Mi for mebibytes, because m means thousandths of a byte", key, amount))
		}
	}
	warn("memoryRequest", c.Work.Defaults.MemoryRequest)
	warn("memoryLimit", c.Work.Defaults.MemoryLimit)
	overlays := c.OverlaySelection.Overlays
	for i, later := range overlays {
		for _, earlier := range overlays[:i] {
			if warning := later.describeHidingBy(earlier); warning != "" {
				all = append(all, warning)
				break
			}
		}
	}
	return all
}

// describeHidingBy returns a warning if an earlier overlay can take nodes from o, or "". An exception for some of o's own nodes is
// intended.
func (o NodeOverlay) describeHidingBy(earlier NodeOverlay) string {
	own := o.NodeSelector.parse()
	first := earlier.NodeSelector.parse()
	switch {
	case !labelsets.Overlap(first, own):
		return ""
	case labelsets.Covers(first, own):
		return fmt.Sprintf("overlay %q is never active, because overlay %q comes first and matches all of its nodes; "+
			"merge them, or put the narrower one first and give it the settings of both", o.Name, earlier.Name)
	case labelsets.Covers(own, first):
		return ""
	}
	return fmt.Sprintf("overlay %q has no effect on nodes that also match overlay %q, because only the first match is active; "+
		"make the selectors exclude each other, or put the exception first, with the nodeSelector %q and the settings of both",
		o.Name, earlier.Name, earlier.NodeSelector+","+o.NodeSelector)
}
