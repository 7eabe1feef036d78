package interrupts

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Command is one command of an interrupt, run on the host.
type Command struct {
	// Name is the base name of the command's flag and log files.
	Name string
	Argv []string
	// Service is the full name of the unit that must be up afterwards, or empty.
	Service string
	// Pattern is set instead of Service if the command restarts all units that match it. Validation rejects patterns,
	// but stored work may have them.
	Pattern string
	// Tolerated lists the exit codes other than 0 that count as success.
	Tolerated []int
}

// RepairCommands returns the commands that restart units which may have failed, in order. They do not reload systemd: the node
// still runs pods, and a reload can remove their access to GPUs.
func RepairCommands(units []string) []Command {
	var all []Command
	for i, c := range Commands("service", units)[1:] {
		c.Argv = []string{"systemctl", "restart", "--", units[i]}
		// This clears the start limit. It exits with 1 for a unit that is not loaded, which has no limit to clear.
		reset := Command{Name: fmt.Sprintf("service_reset_%d", i+1), Argv: []string{"systemctl", "reset-failed", "--", units[i]}, Tolerated: []int{1}}
		all = append(all, reset, c)
	}
	return all
}

// Commands returns the commands of an interrupt that restarts services, in order. A reboot has none, because it is
// requested from logind.
func Commands(kind string, services []string) []Command {
	switch kind {
	case "service":
		all := []Command{{Name: "service_restart_0", Argv: []string{"systemctl", "daemon-reload"}}}
		for i, service := range services {
			c := Command{Name: fmt.Sprintf("service_restart_%d", i+1), Argv: []string{"systemctl", "restart", service}, Service: unitOf(service)}
			if strings.ContainsAny(service, "*?[") {
				c.Pattern = service
			}
			all = append(all, c)
		}
		return all
	case "restartAllServices":
		return []Command{{Name: "restart_all_services_0", Argv: []string{"service", "procps", "force-reload"}}}
	}
	return nil
}

// The valid characters and suffixes of unit names, from systemd.unit(5).
var (
	unitName  = regexp.MustCompile(`^[A-Za-z0-9:_.\\-][A-Za-z0-9:_.\\@-]*$`)
	unitTypes = []string{".service", ".socket", ".device", ".mount", ".automount", ".swap", ".target", ".path", ".timer", ".slice", ".scope"}
)

// unitOf returns the full name of a unit whose suffix may be omitted, as with systemctl. It returns "" for other
// systemctl arguments, such as patterns, because systemd cannot be queried for their state.
func unitOf(service string) string {
	switch {
	case !unitName.MatchString(service):
		return ""
	case slices.Contains(unitTypes, path.Ext(service)):
		return service
	}
	return service + ".service"
}
