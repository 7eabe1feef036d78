package nvidia

import (
	"path"
	"strings"
)

// fabricConfigs are the locations of the fabric manager's configuration, relative to a driver root.
var fabricConfigs = []string{
	"etc/nvidia/fabricmanager.cfg", "usr/share/nvidia/nvswitch/fabricmanager.cfg", "usr/local/share/nvidia/nvswitch/fabricmanager.cfg",
}

// SharesSwitches reports whether the fabric manager is configured to connect a GPU only while a partition with that GPU
// is active. The configuration in a driver's container takes precedence over the host's.
func (m *System) SharesSwitches() bool {
	for _, root := range m.hostDriverRoots() {
		for _, config := range fabricConfigs {
			if content, err := m.host.ReadFile(path.Join(root, config)); err == nil {
				return parseSharedMode(string(content))
			}
		}
	}
	return false
}

// parseSharedMode reports whether a configuration selects the shared NVSwitch mode (1) or the vGPU mode (2).
func parseSharedMode(config string) bool {
	var mode string
	for line := range strings.Lines(config) {
		setting, _, _ := strings.Cut(line, "#")
		if key, value, _ := strings.Cut(setting, "="); strings.TrimSpace(key) == "FABRIC_MODE" {
			mode = strings.TrimSpace(value)
		}
	}
	return mode == "1" || mode == "2"
}
