package config

import "fmt"

// Warnings describes settings that are valid but probably unintended. They are not errors, because an agent must keep
// starting with a file that an earlier release accepted.
func (c Config) Warnings() (all []string) {
	warn := func(key string, amount Quantity) {
		if amount != "" && amount.Value() < 1<<20 {
			all = append(all, fmt.Sprintf("work.defaults.%s is %s, which is less than 1 MiB; write Mi for mebibytes, because m means thousandths of a byte", key, amount))
		}
	}
	warn("memoryRequest", c.Work.Defaults.MemoryRequest)
	warn("memoryLimit", c.Work.Defaults.MemoryLimit)
	return all
}
